// What a machine with named commands keeps beside the state of its program. In a snapshot it comes first, after a byte
// that tells it from the state of a machine with `apply`.
import { assert } from "../../base/assert.js";
import { concatBytes } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { Manifest } from "./manifest.js";

export interface Progress {
  /** The time of the last command: the next one cannot have an earlier time. */
  readonly now: number;
  /** Of the last leader that has begun: commands with a lower ballot have no effect. */
  readonly ballot: number;
  /** The version in force. */
  readonly version: number;
  /**
   * The first state of the latest version that has recorded one; no bytes if it was too large, or after a migration.
   * Null as long as members may run Synod 0.2.0, so whatever that would execute or read differently waits for this.
   */
  readonly first: { readonly version: number; readonly bytes: Uint8Array } | null;
  /** Null until all members run Synod 0.5.0 or later, and as long as `first` is. */
  readonly manifest: Manifest | null;
}

export const NO_PROGRESS: Progress = { now: 0, ballot: 0, version: 1, first: null, manifest: null };

/** The time of a state that was made outside of any cluster, until its first command or migration. */
export const IMPORTED_AT = 1;

/** For such a state, which has the shape of `version`. No first state may replace it, but one is still recorded. */
export function importedProgress(version: number): Progress {
  return { ...NO_PROGRESS, now: IMPORTED_AT, version, first: { version: 0, bytes: new Uint8Array(0) } };
}

/** Neither JSON text nor the state of a machine with `apply` starts with it. */
const PROGRESS = 2;
const PROGRESS_BYTES = 25;
/** The same, followed by the version and the length of the first state, and its bytes. */
const WITH_FIRST = 3;
const WITH_FIRST_BYTES = 41;
/** The same, with the length of the manifest after that of the first state, and the manifest as JSON at the end. */
const WITH_MANIFEST = 4;
const WITH_MANIFEST_BYTES = 49;

export function encodeProgress({ now, ballot, version, first, manifest }: Progress): Uint8Array {
  if (first === null) {
    assert(manifest === null, "a manifest is recorded after the first state");
    return headOf(PROGRESS, [now, ballot, version]);
  }
  const numbers = [now, ballot, version, first.version, first.bytes.length];
  if (manifest === null) return concatBytes([headOf(WITH_FIRST, numbers), first.bytes]);
  const json = encodeUtf8(JSON.stringify(manifest));
  return concatBytes([headOf(WITH_MANIFEST, [...numbers, json.length]), first.bytes, json]);
}

function headOf(kind: number, numbers: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(1 + 8 * numbers.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = kind;
  for (const [i, number] of numbers.entries()) view.setFloat64(1 + 8 * i, number);
  return bytes;
}

/** The inverse of `encodeProgress`. No bytes are no progress. */
export function decodeProgress(bytes: Uint8Array): Progress {
  if (bytes.length === 0) return NO_PROGRESS;
  if (bytes.length !== lengthOf(bytes))
    throw new TypeError("not the progress of a machine with named commands");
  const numbers = { now: numberIn(bytes, 0), ballot: numberIn(bytes, 1), version: numberIn(bytes, 2) };
  if (bytes[0] === PROGRESS) return { ...numbers, first: null, manifest: null };
  const firstStart = bytes[0] === WITH_FIRST ? WITH_FIRST_BYTES : WITH_MANIFEST_BYTES;
  const firstEnd = firstStart + numberIn(bytes, 4);
  return {
    ...numbers,
    first: { version: numberIn(bytes, 3), bytes: bytes.slice(firstStart, firstEnd) },
    manifest: bytes[0] === WITH_FIRST ? null : (JSON.parse(decodeUtf8(bytes, firstEnd)!) as Manifest),
  };
}

function numberIn({ buffer, byteOffset, length }: Uint8Array, index: number): number {
  return new DataView(buffer, byteOffset, length).getFloat64(1 + 8 * index);
}

/** Of the progress that `start` begins with; 0 if it does not. */
function lengthOf(start: Uint8Array): number {
  if (start[0] === PROGRESS) return PROGRESS_BYTES;
  if (start[0] === WITH_FIRST && start.length >= WITH_FIRST_BYTES)
    return WITH_FIRST_BYTES + numberIn(start, 4);
  if (start[0] === WITH_MANIFEST && start.length >= WITH_MANIFEST_BYTES)
    return WITH_MANIFEST_BYTES + numberIn(start, 4) + numberIn(start, 5);
  return 0;
}

/** Takes its bytes from the start of a snapshot. Without any, the snapshot is that of a machine with `apply`. */
export async function takeProgress(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly progress: Uint8Array; readonly rest: AsyncIterable<Uint8Array> }> {
  const source = chunks[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < Math.max(WITH_MANIFEST_BYTES, lengthOf(start))) {
    const { done, value } = await source.next();
    if (done === true) break;
    start = concatBytes([start, value]);
  }
  const length = start.length < lengthOf(start) ? 0 : lengthOf(start);
  async function* rest(): AsyncGenerator<Uint8Array> {
    yield start.subarray(length);
    for (let next = await source.next(); next.done !== true; next = await source.next()) yield next.value;
  }
  return { progress: start.subarray(0, length), rest: rest() };
}
