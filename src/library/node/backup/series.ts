// The scheduled backups of one cluster, in a place that other members, clusters and programs may use too. Rules: only
// verified backups that this cluster owns count towards `keep`, only what it owns is deleted, and with recipients no
// plain text gets there.

import { readdir, rm, stat, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { PlatformSignal } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import type { StateSnapshot } from "../../replica/status.js";
import { causeAndWayOut, fileErrorIn } from "../directory/file-errors.js";
import { randomHex } from "../random-hex.js";
import type { CredentialsProvider } from "../s3/credentials-option.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl } from "../s3/url.js";
import { copyOf, type Destination, type StoredBackup } from "./destination.js";
import { type Fill, NameTaken, withTemporaryFile, writeChecked } from "./local-files.js";
import { backupName, foundingSeriesOf } from "./names.js";
import { openDestination } from "./open-destination.js";
import {
  emptySeries,
  isElsewhere,
  isShared,
  type Ledger,
  oldestFirst,
  owns,
  wholeSeries,
  withClaim,
} from "./ownership.js";
import { begunEmptyText, newestOfOthers, olderOriginText } from "./predecessors.js";

/** What a backup leaves free on the disk of the data directory, so that the member can go on writing. */
const RESERVED_BYTES = 256 << 20;
/** Two members seldom have the turn at once, and hardly ever again and again. */
const CLAIM_TRIES = 3;
/** An older file may have been restored on purpose, so a restart warns of it only until there are more backups. */
const EARLY_BACKUPS = 3;

export interface BackupPlan {
  /** A path, or an `s3://` URL. */
  readonly directory: string;
  readonly intervalMs: number;
  readonly keep: number;
  /** Public keys of age. Without any, backups are not encrypted. */
  readonly recipients?: readonly string[];
  readonly credentials?: CredentialsProvider | undefined;
}

export interface BackupOwner {
  readonly clusterId: string;
  /** Of the first members. A cluster that is formed again after losing all its disks has the same id, but not these. */
  readonly diskIds: readonly string[];
  readonly replica: number;
  /** Empty if the program has storage of its own. */
  readonly dataDir: string;
  readonly ledger: Ledger;
}

/** The files of the server and of the library differ. */
export interface BackupFormat {
  piecesOf(snapshot: StateSnapshot): AsyncIterable<Uint8Array>;
  /** Rejects unless the file is intact. Resolves with facts for the log. */
  check(path: string, signal: PlatformSignal): Promise<object>;
}

type TakeSnapshot = () => Promise<StateSnapshot>;

export class BackupSeries {
  readonly #plan: BackupPlan;
  readonly #owner: BackupOwner;
  readonly #format: BackupFormat;
  readonly #warn: (text: string) => void;
  /** The series of 0.4.0 and earlier, which goes on after an upgrade. */
  readonly #foundingSeries: string;
  /** How the names of this member's temporary folders begin. Null: it writes straight to the directory. */
  readonly #staging: string | null;
  /** What the destination has warned of since it was last opened. */
  #warnings = new Set<string>();

  constructor(plan: BackupPlan, owner: BackupOwner, format: BackupFormat, warn: (text: string) => void) {
    this.#plan = plan;
    this.#owner = owner;
    this.#format = format;
    this.#warn = warn;
    this.#foundingSeries = foundingSeriesOf(owner);
    // A member cannot check what it has encrypted, and must not hold a snapshot open for a slow store.
    const isStaged = isUrl(plan.directory) || (plan.recipients ?? []).length > 0;
    this.#staging = isStaged ? `synod-backup-${this.#foundingSeries}-${owner.replica}-` : null;
  }

  /** Creates the directory, deletes what this member left unfinished, and returns the cluster's verified backups. */
  async open(signal: PlatformSignal): Promise<{ readonly at: number; readonly isOwn: boolean }[]> {
    if (this.#staging !== null) await clearTemporary(this.#staging).catch(blameTemporary);
    const to = await this.#open(signal);
    const listed = await to.list();
    const { ledger, replica } = this.#owner;
    const record = ledger.record();
    if (record !== undefined && isElsewhere(record.site, ledger.site())) return [];
    const owned = listed.filter((backup) => owns(record ?? wholeSeries(this.#foundingSeries), backup));
    const unfinished = owned.filter(({ isVerified }) => !isVerified);
    await this.#delete(to, unfinished);
    const verified = owned.filter(({ isVerified }) => isVerified);
    return verified.map((backup) => ({ at: backup.at, isOwn: backup.replica === replica }));
  }

  /** Saves and verifies a backup, and only then deletes the oldest. `at` is a whole second. */
  async save(at: number, snapshot: TakeSnapshot, signal: PlatformSignal): Promise<{ readonly path: string }> {
    const to = await this.#open(signal);
    const { replica } = this.#owner;
    const isEncrypted = (this.#plan.recipients ?? []).length > 0;
    const store = async (series: string): Promise<{ readonly path: string }> => {
      const name = backupName(at, isEncrypted, { series, replica });
      return { path: to.placeOf(name), ...(await this.#store(to, name, snapshot, signal)) };
    };
    const series = await this.#claim(to, at, false);
    // First too, so that keeping fewer makes room on a full disk. In a bucket, only failed uploads go: its newest
    // backup may be from 0.4.0, which has not marked those that it could not verify.
    await this.#prune(to, at, isUrl(this.#plan.directory) ? Number.POSITIVE_INFINITY : this.#plan.keep);
    const saved = await store(series).catch(async (error: unknown) => {
      // A copy of the cluster has the same schedule, so it may have picked the same second.
      if (!(error instanceof NameTaken && this.#owner.ledger.isKept())) throw error;
      return store(await this.#claim(to, at, true));
    });
    await this.#prune(to, at, this.#plan.keep);
    return saved;
  }

  /**
   * Warns if the cluster was restored from a file that is older than another cluster's backups here. Resolves with an
   * alarm if it began empty beside such backups, with null if there will never be one, and with undefined if it is too
   * early to tell.
   */
  async checkPredecessors(signal: PlatformSignal): Promise<string | null | undefined> {
    const { ledger } = this.#owner;
    const record = ledger.record();
    if (record === undefined) return undefined;
    const origin = record.number <= EARLY_BACKUPS ? ledger.origin?.() : undefined;
    if (record.firstAt === undefined && origin === undefined) return null;
    // Opening and saving give the destination's warnings.
    const to = await openDestination(this.#plan.directory, {
      signal,
      warn: () => {},
      credentials: this.#plan.credentials,
    });
    const upTo = record.firstAt === undefined ? Number.POSITIVE_INFINITY : record.firstAt - 1;
    const newest = newestOfOthers(await to.list(), record.series, upTo);
    if (newest === undefined) return null;
    if (origin === undefined) return begunEmptyText(to, newest);
    const text = await olderOriginText(to, newest, origin);
    if (text !== null) this.#warn(text);
    return null;
  }

  /** A warning that comes with every backup is given once. */
  #open(signal: PlatformSignal): Promise<Destination> {
    const earlier = this.#warnings;
    const current = new Set<string>();
    this.#warnings = current;
    const warn = (text: string): void => {
      if (!earlier.has(text) && !current.has(text)) this.#warn(text);
      current.add(text);
    };
    return openDestination(this.#plan.directory, { signal, warn, credentials: this.#plan.credentials });
  }

  /** Puts the name of the next backup into the cluster's log, and returns its series. */
  async #claim(to: Destination, at: number, isNameTaken: boolean): Promise<string> {
    const { ledger, replica } = this.#owner;
    for (let tried = 0; tried < CLAIM_TRIES; tried += 1) {
      // The record is read first. If it is still the same when it is replaced, it has every name that was listed.
      const record = ledger.record();
      const listed = await to.list();
      to.checkClock(at);
      if (!ledger.isKept()) return this.#foundingSeries;
      const site = ledger.site();
      const before = record ?? wholeSeries(this.#foundingSeries);
      const verified = listed.filter(({ isVerified }) => isVerified);
      const own = verified.filter((backup) => owns(before, backup));
      if (!isNameTaken && own.some((backup) => backup.at === at && backup.replica === replica))
        throw new Error("a backup has the name for this second already; check the clock");
      let reason: string | undefined;
      if (isNameTaken || isShared(before, verified))
        reason = "a copy of this cluster has saved a backup there too; give each cluster a place of its own";
      else if (record !== undefined && isElsewhere(record.site, site))
        reason =
          "the members have other addresses than at the last backup, so this may be a copy of the cluster";
      // A copy from before the first backup would find the founding series, so that is only for those who have used it.
      const isNew = reason !== undefined || (record === undefined && own.length === 0);
      const owned = withClaim(isNew ? emptySeries(randomHex(4)) : before, { at, replica }, listed);
      const firstAt = record === undefined && isNew && ledger.hasBegunEmpty?.() ? at : record?.firstAt;
      const isSaved = await ledger
        .save({
          ...owned,
          number: (record?.number ?? 0) + 1,
          site,
          ...(firstAt !== undefined && { firstAt }),
        })
        .catch(blameLog);
      if (!isSaved) continue;
      if (reason !== undefined) {
        this.#warn(
          `backups in ${this.#plan.directory} go on with ${owned.series} in their names, and this cluster no longer deletes those with ${before.series}: ${reason}. ` +
            "While both are there, a restore must name its backup",
        );
      }
      return owned.series;
    }
    throw new Error("other processes keep saving backups at the same time");
  }

  /** Resolves with facts for the log. */
  #store(to: Destination, name: string, snapshot: TakeSnapshot, signal: PlatformSignal): Promise<object> {
    if (this.#staging === null) return this.#write(to.placeOf(name), snapshot, signal);
    const { directory, recipients = [] } = this.#plan;
    const stage = async (file: string): Promise<object> => {
      const facts = await this.#write(file, snapshot, signal).catch(blameTemporary);
      if (!isUrl(directory)) checkRoom((await stat(file)).size - (await this.#room(directory)), false);
      await to.add(name, copyOf(file, recipients));
      return facts;
    };
    return withTemporaryFile(stage, this.#staging).catch((error: NodeJS.ErrnoException) =>
      error.syscall === "mkdtemp" ? blameTemporary(error) : Promise.reject(error),
    );
  }

  async #write(path: string, take: TakeSnapshot, signal: PlatformSignal): Promise<object> {
    const room = await this.#room(dirname(path));
    const fill: Fill = async (write) => {
      const snapshot = await take();
      for await (const piece of this.#format.piecesOf(snapshot)) {
        // Within the loop, because leaving it releases the snapshot.
        signal.throwIfAborted();
        checkRoom(snapshot.bytes - room, this.#staging !== null);
        await write(piece);
      }
    };
    return writeChecked(path, "refuse", fill, (part) => this.#format.check(part, signal));
  }

  async #prune(to: Destination, now: number, keep: number): Promise<void> {
    const owned = this.#owner.ledger.record() ?? wholeSeries(this.#foundingSeries);
    const listed = await to.list();
    const verified = listed.filter(({ isVerified }) => isVerified);
    // The older backups are the other cluster's too. The next claim leaves the series.
    if (isShared(owned, verified)) return;
    const own = oldestFirst(
      owned,
      listed.filter((backup) => owns(owned, backup)),
      now,
    );
    await this.#delete(to, [
      ...own.filter(({ isVerified }) => !isVerified),
      ...own.filter(({ isVerified }) => isVerified).slice(0, -keep),
    ]);
  }

  /** Spares what another member is working on. A file that cannot be deleted must not prevent backups. */
  async #delete(to: Destination, backups: readonly StoredBackup[]): Promise<void> {
    const causes = new Set<string>();
    for (const backup of backups) {
      try {
        const isFree = backup.isVerified || backup.replica === this.#owner.replica;
        if (isFree || (await to.isAbandoned(backup))) await to.delete(backup);
      } catch (error) {
        const { name: kind, code, message } = error as NodeJS.ErrnoException;
        if (kind === "AbortError") throw error;
        if (code !== "ENOENT") causes.add(message);
        // Each of the others would wait for the store just as long.
        if (error instanceof StoreError && error.isTransient) break;
      }
    }
    for (const cause of causes) this.#warn(`cannot delete an old backup: ${cause}`);
  }

  /** Unlimited on a disk of its own: filling that harms nobody, and some network file systems report no size. */
  async #room(folder: string): Promise<number> {
    const { dataDir } = this.#owner;
    if (dataDir === "" || (await stat(folder)).dev !== (await stat(dataDir)).dev)
      return Number.POSITIVE_INFINITY;
    const { bavail, bsize } = await statfs(folder);
    return bavail * bsize - RESERVED_BYTES;
  }
}

function checkRoom(missingBytes: number, isTemporary: boolean): void {
  if (missingBytes <= 0) return;
  const otherwise = isTemporary ? "or set TMPDIR" : "keep fewer backups, or move them";
  throw new Error(
    `it would leave too little disk space for the data directory; free ${Math.ceil(missingBytes / 2 ** 20)} MiB, ${otherwise} to another disk`,
  );
}

async function clearTemporary(prefix: string): Promise<void> {
  for (const name of await readdir(tmpdir()))
    if (name.startsWith(prefix)) await rm(join(tmpdir(), name), { recursive: true, force: true });
}

function blameLog(error: unknown): never {
  throw new Error(`its name could not be put into the cluster's log: ${messageOf(error)}`, { cause: error });
}

/** Otherwise a full disk would seem to be that of the destination. */
function blameTemporary(error: unknown): never {
  const ofFile = fileErrorIn(error);
  if (ofFile === null) throw error;
  throw new Error(
    `it needs a temporary copy in ${tmpdir()} (TMPDIR): ${causeAndWayOut(ofFile, tmpdir(), false)}`,
  );
}
