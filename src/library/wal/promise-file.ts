// The promise is stored in two checksummed copies, apart from the log (A6). One is written and synced, then the other.
// The copies also record which segments exist, so that a missing one is noticed, and how far the log is compacted, so
// that removed records are not taken for lost ones (A5).
import { assert } from "../../base/assert.js";
import { crc32 } from "../../base/crc32.js";
import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import { DataDirectoryError } from "./data-directory-error.js";
import type { Disk, DiskCallback, DiskFile } from "./disk.js";
import { InFlight } from "./in-flight.js";
import { readIntact } from "./unreadable.js";

export const PROMISE_NAMES = ["promise-a", "promise-b"] as const;
const MAGIC = 0x504e5953;
const FORMAT = 2;
/** Format 1 did not record compaction. Otherwise its fields are the same. */
const FORMAT_WITHOUT_COMPACTION = 1;
/** Used only while the replica grants leases, which a release that knows only format 2 would not keep to (R4). */
const FORMAT_WITH_LEASE = 3;
const BYTES = 512;

/** Where the log begins. These numbers never decrease. */
export interface Manifest {
  /** The first segment; 0 if there is none yet. */
  readonly lowest: number;
  /** The number of the last batch before segment `lowest`. */
  readonly sequence: number;
  /** The slots up to this one were removed from the log. They are chosen, and included in the machine's state. */
  readonly compactedUpTo: Slot;
}

export interface PromiseState extends Manifest {
  readonly promised: Ballot;
  /** All segments from `lowest` to `highest` exist. Both are 0 if there are none yet. */
  readonly highest: number;
  /** The longest lease that the replica grants. Missing if it grants none. */
  readonly leaseMs?: number;
}

export function encodePromise(state: PromiseState): Uint8Array {
  const bytes = new Uint8Array(BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint32(8, state.leaseMs ? FORMAT_WITH_LEASE : FORMAT, true);
  writeU53(view, 12, state.promised);
  view.setUint32(20, state.lowest, true);
  view.setUint32(24, state.highest, true);
  writeU53(view, 28, state.compactedUpTo);
  writeU53(view, 36, state.sequence);
  writeU53(view, 44, state.leaseMs ?? 0);
  view.setUint32(4, crc32(bytes, 0, 8), true);
  return bytes;
}

/** Returns null if the bytes are not intact. Throws `DataDirectoryError` if a newer version wrote them. */
export function decodePromise(bytes: Uint8Array, name: string): PromiseState | null {
  if (bytes.length !== BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, BYTES);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== crc32(bytes, 0, 8)) return null;
  const format = view.getUint32(8, true);
  if (format < FORMAT_WITHOUT_COMPACTION || format > FORMAT_WITH_LEASE) {
    throw new DataDirectoryError(
      `${name} has format ${format}, but this version supports ${FORMAT_WITH_LEASE}: start a version that supports it`,
    );
  }
  return {
    promised: readU53(view, 12),
    lowest: view.getUint32(20, true),
    highest: view.getUint32(24, true),
    // These bytes are zero in format 1.
    compactedUpTo: readU53(view, 28),
    sequence: readU53(view, 36),
    ...(format === FORMAT_WITH_LEASE && { leaseMs: readU53(view, 44) }),
  };
}

function writeU53(view: DataView, at: number, value: number): void {
  assert(
    Number.isSafeInteger(value) && value >= 0,
    "the numbers stored with a promise are safe integers from 0",
  );
  view.setUint32(at, value % 2 ** 32, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}

function readU53(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}

/** Combines both copies; null stands for an unreadable one. */
export function newestOf(copies: readonly (PromiseState | null)[]): PromiseState {
  let promised = 0;
  let newest: PromiseState = { promised, lowest: 0, highest: 0, compactedUpTo: 0, sequence: 0 };
  for (const copy of copies) {
    if (copy === null) continue;
    promised = Math.max(promised, copy.promised);
    // Take these fields from a single copy, because a batch number is meaningless without its segment.
    if (hasOlderManifest(newest, copy)) newest = copy;
  }
  const leaseMs = longestLease(copies);
  return { ...newest, promised, ...(leaseMs > 0 && { leaseMs }) };
}

function longestLease(copies: readonly (PromiseState | null)[]): number {
  return Math.max(0, ...copies.map((copy) => copy?.leaseMs ?? 0));
}

function hasOlderManifest(one: PromiseState, other: PromiseState): boolean {
  return one.lowest < other.lowest || one.highest < other.highest || one.compactedUpTo < other.compactedUpTo;
}

/** Whether a copy is unreadable or older than `known`. */
export function isBehind(copy: PromiseState | null, known: PromiseState): boolean {
  if (copy === null || (copy.leaseMs ?? 0) < (known.leaseMs ?? 0)) return true;
  return copy.promised < known.promised || hasOlderManifest(copy, known);
}

/** Reads both copies; null for one that is missing or unreadable. Changes nothing. */
export async function readPromises(disk: Disk, files: readonly string[]): Promise<(PromiseState | null)[]> {
  const copies: (PromiseState | null)[] = [];
  for (const name of PROMISE_NAMES) {
    const bytes = files.includes(name) ? await readIntact(disk, name) : null;
    copies.push(bytes === null ? null : decodePromise(bytes, name));
  }
  return copies;
}

export class PromiseFiles {
  readonly #files: readonly DiskFile[];
  readonly #inFlight: InFlight;
  /** Goes into every write from now on. */
  leaseMs: number;
  #writtenLeaseMs: number;

  private constructor(files: readonly DiskFile[], leaseMs: number) {
    this.leaseMs = leaseMs;
    this.#writtenLeaseMs = leaseMs;
    this.#files = files;
    this.#inFlight = new InFlight();
  }

  /**
   * Opens both copies, and creates those that are missing or unreadable. Each write starts with the copy at index
   * `first`. `copies` is what was read from them; without it, both count as readable.
   */
  static async open(
    disk: Disk,
    names: readonly string[],
    first: number,
    copies: readonly (PromiseState | null)[] | null = null,
  ): Promise<PromiseFiles> {
    const files: DiskFile[] = [];
    let made = 0;
    for (const at of [first, 1 - first]) {
      const name = PROMISE_NAMES[at]!;
      const isThere = names.includes(name);
      const isBad = isThere && copies !== null && copies[at] === null;
      // Replace the file instead of overwriting it: to write part of a block, a file system may have to read the block
      // first, which would fail.
      if (isBad) await disk.remove(name);
      if (!isThere || isBad) made += 1;
      files.push(await disk.open(name, !isThere || isBad));
    }
    // Its name must be durable before the other copy, the only good one, is overwritten.
    if (made === 1) await disk.syncDirectory();
    // A process that was killed may not have synced this copy, and it is the good one while the first is written.
    await settled((done) => files[1]!.sync(done));
    return new PromiseFiles(files, longestLease(copies ?? []));
  }

  /** Whether `leaseMs` is not in both copies yet. */
  get isLeaseDue(): boolean {
    return this.leaseMs !== this.#writtenLeaseMs;
  }

  /** Writes and syncs one copy, then the other. Calls `whenDone` after that, or at the first failure. */
  write(state: Omit<PromiseState, "leaseMs">, whenDone: DiskCallback): void {
    const { leaseMs } = this;
    const bytes = encodePromise({ ...state, leaseMs });
    const done = this.#inFlight.step((error: Error | null) => {
      this.#writtenLeaseMs = leaseMs;
      whenDone(error);
    });
    writeSynced(this.#files[0]!, 0, bytes, (error) => {
      if (error !== null) done(error);
      else writeSynced(this.#files[1]!, 0, bytes, done);
    });
  }

  async close(): Promise<void> {
    await this.#inFlight.ended();
    for (const file of this.#files) await file.close();
  }
}

export function writeSynced(file: DiskFile, position: number, bytes: Uint8Array, done: DiskCallback): void {
  file.write(position, bytes, (error) => {
    if (error !== null) done(error);
    else file.sync(done);
  });
}

/** Runs a disk operation and returns a promise for it, for opening and closing. */
export function settled(step: (done: DiskCallback) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    step((error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}
