// The scheduled backups of one cluster, in a place that other members, clusters and programs may use too. Rules: only
// verified backups that this cluster owns count towards `keep`, and only what it owns is deleted.

import type { PlatformSignal } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl } from "../s3/url.js";
import type { ArchivePlace } from "./archive/chain-writer.js";
import { deleteOrphanedPieces } from "./archive/cleaning.js";
import type { Destination, StoredBackup } from "./destination.js";
import { NameTaken } from "./local-files.js";
import type { BackupMedium } from "./medium.js";
import { backupName, foundingSeriesOf } from "./names.js";
import type { Owned } from "./ownership.js";
import {
  emptySeries,
  isElsewhere,
  isShared,
  oldestFirst,
  owns,
  wholeSeries,
  withClaim,
} from "./ownership.js";
import type { BackupOwner, BackupPlan, OnStored, TakeSnapshot } from "./plan.js";
import { begunEmptyText, newestOfOthers, olderOriginText } from "./predecessors.js";

/** Two members seldom have the turn at once, and hardly ever again and again. */
const CLAIM_TRIES = 3;
/** An older file may have been restored on purpose, so a restart warns of it only until there are more backups. */
const EARLY_BACKUPS = 3;

export class BackupSeries {
  readonly #plan: BackupPlan;
  readonly #owner: BackupOwner;
  readonly #medium: BackupMedium;
  readonly #warn: (text: string) => void;
  /** The series of 0.4.0 and earlier, which goes on after an upgrade. */
  readonly #foundingSeries: string;
  /** What the destination has warned of since it was last opened. */
  #warnings = new Set<string>();

  constructor(plan: BackupPlan, owner: BackupOwner, medium: BackupMedium, warn: (text: string) => void) {
    this.#plan = plan;
    this.#owner = owner;
    this.#medium = medium;
    this.#warn = warn;
    this.#foundingSeries = foundingSeriesOf(owner);
  }

  /** Creates the directory, deletes what this member left unfinished, and returns the cluster's verified backups. */
  async open(signal: PlatformSignal): Promise<{ readonly at: number; readonly isOwn: boolean }[]> {
    await this.#medium.tidy();
    const to = await this.#open(signal);
    const { replica } = this.#owner;
    const owned = this.#ownAmong(await to.list());
    const unfinished = owned.filter(({ isVerified }) => !isVerified);
    await this.#delete(to, unfinished);
    const verified = owned.filter(({ isVerified }) => isVerified);
    return verified.map((backup) => ({ at: backup.at, isOwn: backup.replica === replica }));
  }

  async openArchive(signal: PlatformSignal): Promise<ArchivePlace> {
    // Saving a backup gives the destination's warnings.
    const to = await this.#medium.open({ signal, warn: () => {} });
    const verified = this.#ownAmong(await to.list()).filter(({ isVerified }) => isVerified);
    return {
      backups: oldestFirst(this.#owned, verified, Number.POSITIVE_INFINITY),
      backupTimes: this.#owned.claims.map(({ at }) => at),
      pieces: to.pieces,
      isEncrypted: this.#isEncrypted,
      seal: (plain) => this.#medium.seal(plain),
    };
  }

  get #owned(): Owned {
    return this.#owner.ledger.record() ?? wholeSeries(this.#foundingSeries);
  }

  get #isEncrypted(): boolean {
    return (this.#plan.recipients ?? []).length > 0;
  }

  /** A cluster that finds itself at other addresses may be a copy, and owns nothing. */
  #ownAmong(listed: readonly StoredBackup[]): StoredBackup[] {
    const { ledger } = this.#owner;
    const record = ledger.record();
    if (record !== undefined && isElsewhere(record.site, ledger.site())) return [];
    return listed.filter((backup) => owns(this.#owned, backup));
  }

  /** Saves and verifies a backup, and only then deletes the oldest. `at` is a whole second. */
  async save(
    at: number,
    snapshot: TakeSnapshot,
    signal: PlatformSignal,
    onStored?: OnStored,
  ): Promise<{ readonly path: string }> {
    const to = await this.#open(signal);
    const { replica } = this.#owner;
    let slot = 0;
    const take: TakeSnapshot = async () => {
      const taken = await snapshot();
      slot = taken.slot;
      return taken;
    };
    const store = async (series: string): Promise<{ readonly path: string }> => {
      const name = backupName(at, this.#isEncrypted, { series, replica });
      const facts = await this.#medium.store(to, name, take, signal);
      await onStored?.(name, slot);
      return { path: to.placeOf(name), ...facts };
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
    const to = await this.#medium.open({ signal, warn: () => {} });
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
    return this.#medium.open({ signal, warn });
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
      const owned = withClaim(
        isNew ? emptySeries(this.#medium.randomHex(4)) : before,
        { at, replica },
        listed,
      );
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

  async #prune(to: Destination, now: number, keep: number): Promise<void> {
    const owned = this.#owned;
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
    if (!Number.isFinite(keep)) return;
    // Also without an archive, which may have been turned off since.
    await deleteOrphanedPieces(to, owned, now).catch((error: Error) => {
      if (error.name === "AbortError") throw error;
      this.#warn(`cannot delete the archived log of an old backup: ${error.message}`);
    });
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
}

function blameLog(error: unknown): never {
  throw new Error(`its name could not be put into the cluster's log: ${messageOf(error)}`, { cause: error });
}
