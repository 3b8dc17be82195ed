// The identity of a data directory: which replica it belongs to, and the genesis of its cluster (G2). Both files are
// replaced atomically: temporary file, sync, rename, directory sync. If the directory is refused, nothing on disk
// changes.

import { bytesEqual } from "../../base/bytes.js";
import { crc32 } from "../../base/crc32.js";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import type { RandomHex } from "../../base/random.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { decodeGenesis, GENESIS_FORMAT, type Genesis, genesisFormatOf } from "../../paxos/cluster/genesis.js";
import { versionInForce } from "../../paxos/cluster/roster.js";
import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import { say } from "../faults/sentence.js";
import { MAX_EARLIER_RUNS, type Run, releaseOf } from "../wire/handshake.js";
import { DataDirectoryError, directoryError, IF_LOST, releaseTooOld } from "./data-directory-error.js";
import type { Disk } from "./disk.js";
import { RESERVE_NAMES } from "./disk-space.js";
import { isMemberFile } from "./member-files.js";
import { checkLog, createLog, IDENTITY_NAME, isLogBlank } from "./open-log.js";
import { type Claim, type KnownCluster, type Owner, ownershipRefusal } from "./ownership.js";
import { PROMISE_NAMES, settled, writeSynced } from "./promise-file.js";
import { readIntact } from "./unreadable.js";

export { DataDirectoryError } from "./data-directory-error.js";

/** With `version`. Version 0.1.0 refuses it. */
const FORMAT = 2;
/** As version 0.1.0 wrote it. It stays so until the directory may contain something that 0.1.0 would misread. */
const FIRST_FORMAT = 1;
export const GENESIS_NAME = "genesis";
const NEW_SUFFIX = ".new";
/** Written by `node/directory/directory-lock.ts`. */
export const LOCK_NAME = "lock";

/** The owner of a directory whose member has not found its cluster yet. */
export const UNASSIGNED = { clusterId: "0".repeat(16), replica: 0 } as const;

export interface IdentityFile extends Claim {
  readonly format: number;
  /** 32 random hex digits, chosen when the directory is created. */
  readonly diskId: string;
  /** How often this directory has been started. */
  readonly incarnation: number;
  /** The last starts, oldest first. Saved with their count, so that no crash leaves one out. Missing before 0.7.0. */
  readonly runs?: readonly Run[];
  /** The backup with whose state the directory was created; missing if it was created empty. */
  readonly restored?: RestoredFrom;
  /** The directory may contain what came with this protocol version. Missing: version 0.1.0 can read all of it. */
  readonly version?: number;
  /** The first release that supports `version`. Older releases name it when they refuse the directory. */
  readonly release?: string;
  /** The replica has no state (W1). */
  readonly isWitness?: boolean;
  readonly given?: GivenSettings;
  /** 0: no genesis had been saved when this was written. */
  readonly genesisCrc: number;
}

/** What the server's settings for the first start said last. If they still say so, that is no news. */
export interface GivenSettings {
  readonly peerUrl?: string | undefined;
  readonly token?: string | undefined;
}

export interface RestoredFrom {
  readonly slot: Slot;
  /** Identifies the restored state: 64 hex digits. Unless it was `bumped`, the checksum of the backup. */
  readonly sum: string;
  /** The path or URL of the backup. Missing before release 0.6.0. */
  readonly place?: string | undefined;
  /** By how much the server's revision was raised, and the checksum of the backup. Only for people. */
  readonly bumped?: { readonly by: number; readonly sum: string };
  /** Ballots of the new cluster are higher than this one. Missing: any may be used. */
  readonly above?: Ballot;
}

export interface DataDirectoryOptions extends Owner {
  /** Draws the random number of this start, if peers may get to see it (G2). */
  readonly drawRun?: () => number;
  /** Called once, when the directory is new. */
  readonly randomHex: RandomHex;
  /** The newest protocol version that this program knows. Default: `PROTOCOL_VERSION`. */
  readonly knownVersion?: number | undefined;
}

export class DataDirectory {
  readonly #disk: Disk;
  #identity: IdentityFile;
  #genesis: Uint8Array | null;
  /** The files are replaced one after the other. */
  #last: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, identity: IdentityFile, genesis: Uint8Array | null) {
    this.#disk = disk;
    this.#identity = identity;
    this.#genesis = genesis;
  }

  get identity(): IdentityFile {
    return this.#identity;
  }

  /** Releases that do not know this protocol version refuse the directory. 0: none does. */
  get version(): number {
    return this.#identity.version ?? 0;
  }

  /** The genesis given to `saveGenesis`; null if there is none yet. */
  get genesis(): Uint8Array | null {
    return this.#genesis;
  }

  /**
   * Opens the directory, or sets up an empty one. This start is counted durably before the promise resolves. Rejects
   * with `DataDirectoryError` for another cluster, another replica, a newer format, or missing files. `found` saves
   * reading it again, if the caller has checked its log too.
   */
  static async open(
    disk: Disk,
    options: DataDirectoryOptions,
    found?: StoredIdentity,
  ): Promise<DataDirectory> {
    const stored = found ?? (await readStored(disk, options.knownVersion));
    const { identity: old, genesis } = stored;
    assertOwner(stored, options);
    if (found === undefined && old !== null) await checkLog(disk);
    // The genesis may have been renamed by a process that died before that was durable, and the identity is about to
    // say that it exists.
    if (genesis !== null && old?.genesisCrc === 0) await disk.syncDirectory();
    // The log comes first, because a directory that has an identity but no log has lost its log.
    if (old === null) await createLog(disk);
    const { cluster, drawRun } = options;
    const incarnation = (old?.incarnation ?? 0) + 1;
    const earlier = old?.runs?.slice(-MAX_EARLIER_RUNS) ?? [];
    const isWitness = isWitnessIn(stored, options);
    const file: IdentityFile = {
      ...markOf(old === null ? versionInForce(null) : (old.version ?? 0)),
      // Once a cluster has formed, its id stays the same even if members move. Before that, wrong addresses can be
      // corrected.
      clusterId: old !== null && genesis !== null ? old.clusterId : options.clusterId,
      replica: options.replica,
      diskId: old?.diskId ?? options.randomHex(16),
      incarnation,
      ...(drawRun === undefined ? {} : { runs: [...earlier, { incarnation, run: drawRun() }] }),
      ...(old?.restored === undefined ? {} : { restored: old.restored }),
      ...(isWitness ? { isWitness } : {}),
      ...(cluster === undefined ? {} : { cluster: { token: cluster.token, members: cluster.members } }),
      ...(old?.given === undefined ? {} : { given: old.given }),
      genesisCrc: genesis === null ? 0 : crc32(genesis),
    };
    await replaceFile(disk, IDENTITY_NAME, encodeIdentity(file));
    return new DataDirectory(disk, file, genesis);
  }

  /** Saves the genesis durably. A directory never gets another one. */
  saveGenesis(bytes: Uint8Array): Promise<void> {
    return this.#serialized(async () => {
      if (this.#genesis !== null) {
        if (bytesEqual(this.#genesis, bytes)) return;
        throw new DataDirectoryError(
          "this data directory belongs to another cluster: correct the path, or the settings",
        );
      }
      const kept = bytes.slice();
      await replaceFile(this.#disk, GENESIS_NAME, sealed(kept));
      await this.#replaceIdentity({ ...this.#identity, genesisCrc: crc32(kept) });
      this.#genesis = kept;
    });
  }

  /**
   * From now on, releases that do not know `version` refuse the directory. Wait for this before writing something that
   * they would misread.
   */
  raise(version: number): Promise<void> {
    return this.#serialized(async () => {
      if (version > this.version) await this.#replaceIdentity({ ...this.#identity, ...markOf(version) });
    });
  }

  /** Saves who belongs to the cluster, because the settings of the next start may not know, and what `given` has. */
  saveMembers(members: KnownCluster["members"], given?: GivenSettings): Promise<void> {
    return this.#serialized(async () => {
      const { cluster, given: old } = this.#identity;
      if (cluster === undefined) return;
      const noted = given && { peerUrl: given.peerUrl ?? old?.peerUrl, token: given.token ?? old?.token };
      const next = { ...this.#identity, cluster: { ...cluster, members }, ...(noted && { given: noted }) };
      if (JSON.stringify(next) !== JSON.stringify(this.#identity)) await this.#replaceIdentity(next);
    });
  }

  async #replaceIdentity(identity: IdentityFile): Promise<void> {
    await replaceFile(this.#disk, IDENTITY_NAME, encodeIdentity(identity));
    this.#identity = identity;
  }

  /** Rewrites either file if it is damaged or missing, and returns the names of those rewritten. */
  repair(): Promise<string[]> {
    return this.#serialized(async () => {
      // While the cluster is forming, the files may contain more than this object knows.
      if (this.#genesis === null) return [];
      const files = {
        [GENESIS_NAME]: sealed(this.#genesis),
        [IDENTITY_NAME]: encodeIdentity(this.#identity),
      };
      const repaired: string[] = [];
      for (const [name, bytes] of Object.entries(files)) {
        const isThere = (await this.#disk.list()).includes(name);
        const found = isThere ? await readIntact(this.#disk, name) : null;
        if (found !== null && bytesEqual(found, bytes)) continue;
        await replaceFile(this.#disk, name, bytes);
        repaired.push(name);
      }
      return repaired;
    });
  }

  /** Resolves when nothing is being written. */
  async idle(): Promise<void> {
    await this.#last;
  }

  #serialized<T>(replace: () => Promise<T>): Promise<T> {
    const done = this.#last.then(replace);
    this.#last = done.catch(() => {});
    return done;
  }
}

/**
 * Sets up an empty disk that starts with the state after `restored.slot`. All of it is durable when the promise
 * resolves; the identity is written last. The directory counts as never started, and it has never voted.
 */
export async function makeRestored(
  disk: Disk,
  options: Pick<IdentityFile, "clusterId" | "replica" | "diskId" | "cluster"> & {
    readonly restored: RestoredFrom;
  },
  knownVersion: number = PROTOCOL_VERSION,
): Promise<void> {
  await createLog(disk, options.restored.slot);
  // The state may contain whatever this release knows.
  const identity = { ...markOf(knownVersion), ...options, incarnation: 0, genesisCrc: 0 };
  await replaceFile(disk, IDENTITY_NAME, encodeIdentity(identity));
}

/** Who a directory belongs to from now on. */
export interface NewOwner extends Pick<IdentityFile, "clusterId" | "replica"> {
  readonly cluster: KnownCluster;
  readonly genesis: Uint8Array;
  readonly isWitness?: boolean;
}

/**
 * Gives the directory to another replica. Only for the directory `old` of a replica that has never taken part. If the
 * process dies meanwhile, the directory still belongs to the old one, or to the new one with everything it needs.
 */
export async function handOver(disk: Disk, old: IdentityFile, to: NewOwner): Promise<StoredIdentity> {
  const { clusterId, replica, genesis, isWitness = false } = to;
  const cluster = { token: to.cluster.token, members: to.cluster.members };
  // An identity that names a genesis is refused with another one.
  await replaceFile(disk, IDENTITY_NAME, encodeIdentity({ ...old, genesisCrc: 0 }));
  await replaceFile(disk, GENESIS_NAME, sealed(genesis));
  const { isWitness: _, ...kept } = old;
  const role = isWitness ? { isWitness } : {};
  const file = { ...kept, ...role, clusterId, replica, cluster, genesisCrc: crc32(genesis) };
  await replaceFile(disk, IDENTITY_NAME, encodeIdentity(file));
  return { identity: file, genesis };
}

/** Reads the identity file; null if there is none. Throws `DataDirectoryError`, also if this release is too old. */
export async function readIdentity(
  disk: Disk,
  knownVersion: number = PROTOCOL_VERSION,
): Promise<IdentityFile | null> {
  const files = await disk.list();
  if (!files.includes(IDENTITY_NAME)) return null;
  const file = decodeIdentity(await readIntact(disk, IDENTITY_NAME));
  if ((file.version ?? 0) > knownVersion) throw releaseTooOld(file.release ?? releaseOf(file.version!));
  return file;
}

function markOf(version: number): Pick<IdentityFile, "format" | "version" | "release"> {
  return version === 0 ? { format: FIRST_FORMAT } : { format: FORMAT, version, release: releaseOf(version) };
}

export interface StoredIdentity {
  /** Null if the directory is new. */
  readonly identity: IdentityFile | null;
  /** Null until its cluster is formed. */
  readonly genesis: Uint8Array | null;
}

/** Throws `DataDirectoryError` if either file is damaged or lost. */
export async function readStored(disk: Disk, knownVersion?: number): Promise<StoredIdentity> {
  const files = await disk.list();
  const identity = await readIdentity(disk, knownVersion);
  if (identity === null) await checkNew(disk, files);
  return { identity, genesis: await readGenesis(disk, files, identity?.genesisCrc ?? 0) };
}

/** Throws `DataDirectoryError` if the directory belongs to another replica. */
export function assertOwner({ identity, genesis }: StoredIdentity, owner: Owner): void {
  if (identity === null || (identity.replica === UNASSIGNED.replica && genesis === null)) return;
  const refusal = ownershipRefusal(identity, genesis, owner);
  if (refusal !== null) throw directoryError(refusal);
}

/** Like the cluster id, this can be corrected until the cluster has formed. */
export function isWitnessIn({ identity, genesis }: StoredIdentity, { cluster, replica }: Owner): boolean {
  return genesis === null ? cluster?.witness === replica : identity?.isWitness === true;
}

/** Decodes an intact genesis. Throws `DataDirectoryError` if it cannot be used. */
export function checkGenesis(bytes: Uint8Array): Genesis {
  const genesis = decodeGenesis(bytes);
  if (genesis !== null) return genesis;
  const format = genesisFormatOf(bytes);
  if (format !== null && format > GENESIS_FORMAT) throw unknownFormat(GENESIS_NAME, format, GENESIS_FORMAT);
  throw directoryError(say`the file "${GENESIS_NAME}" is not valid: restore it (${IF_LOST})`);
}

/**
 * A directory without an identity must not contain any files of a member, except those left by a first start that was
 * interrupted.
 */
export async function checkNew(disk: Disk, files: readonly string[]): Promise<void> {
  const leftovers: readonly string[] = [
    ...PROMISE_NAMES,
    ...RESERVE_NAMES,
    LOCK_NAME,
    IDENTITY_NAME + NEW_SUFFIX,
  ];
  const others = files.filter((name) => isMemberFile(name) && !leftovers.includes(name));
  if (others.length === 0 && (await isLogBlank(disk))) return;
  throw identityMissing(others.length > 0 ? others : PROMISE_NAMES);
}

/** The error for a directory that contains files of a member, `found`, but does not say which member. */
export function identityMissing(found: readonly string[]): DataDirectoryError {
  return directoryError(
    `this data directory contains ${found.slice(0, 3).join(", ")}, but the file "${IDENTITY_NAME}" is missing: restore it `,
    say`(${IF_LOST}); to start a new cluster, use other data directories`,
  );
}

/** `crc` is the checksum from the identity. Throws `DataDirectoryError`. */
export async function readGenesis(
  disk: Disk,
  files: readonly string[],
  crc: number,
): Promise<Uint8Array | null> {
  if (!files.includes(GENESIS_NAME)) {
    if (crc === 0) return null;
    throw fileLost(GENESIS_NAME, "missing");
  }
  const all = await readIntact(disk, GENESIS_NAME);
  const bytes = all === null ? null : unsealed(all);
  if (bytes !== null && (crc === 0 || crc === crc32(bytes))) return bytes;
  throw fileLost(GENESIS_NAME, "damaged");
}

/** The file has either its old content or `bytes`, whenever the process dies. */
export async function replaceFile(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const temporary = name + NEW_SUFFIX;
  if ((await disk.list()).includes(temporary)) await disk.remove(temporary);
  const file = await disk.open(temporary, true);
  try {
    await settled((done) => writeSynced(file, 0, bytes, done));
  } finally {
    await file.close();
  }
  await disk.rename(temporary, name);
  await disk.syncDirectory();
}

/** The bytes followed by their checksum. */
export function sealed(bytes: Uint8Array): Uint8Array {
  const all = new Uint8Array(bytes.length + 4);
  all.set(bytes);
  new DataView(all.buffer).setUint32(bytes.length, crc32(bytes), true);
  return all;
}

/** Null if the checksum is wrong. */
export function unsealed(all: Uint8Array): Uint8Array | null {
  const bytes = all.slice(0, -4);
  return bytesEqual(sealed(bytes), all) ? bytes : null;
}

/** A line of JSON and a line with its checksum in hex. It is ASCII, so people can read it too. */
function encodeIdentity(file: IdentityFile): Uint8Array {
  const line = JSON.stringify(file).replace(/[^ -~]/g, escaped);
  return encodeUtf8(`${line}\n${crc32(encodeUtf8(line)).toString(16)}\n`);
}

function escaped(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** `bytes` is null if the file is unreadable. */
function decodeIdentity(bytes: Uint8Array | null): IdentityFile {
  const [line = "", crc = ""] = (bytes === null ? "" : (decodeUtf8(bytes) ?? "")).split("\n");
  if (bytes === null || crc32(bytes, 0, 0, line.length).toString(16) !== crc)
    throw fileLost(IDENTITY_NAME, "damaged");
  const file = JSON.parse(line) as IdentityFile;
  if (file.format === FORMAT || file.format === FIRST_FORMAT) return file;
  throw unknownFormat(IDENTITY_NAME, file.format, FORMAT);
}

function fileLost(name: string, how: "missing" | "damaged"): DataDirectoryError {
  return directoryError(say`the file "${name}" of this data directory is ${how}: restore it (${IF_LOST})`);
}

function unknownFormat(name: string, format: number, supported: number): DataDirectoryError {
  return new DataDirectoryError(
    `the file "${name}" has format ${format}, but this version supports ${supported}: start a version that supports it`,
  );
}
