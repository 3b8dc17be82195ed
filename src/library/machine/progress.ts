// What a machine with named commands keeps beside the state of its program. In a snapshot it comes first, after a byte
// that tells it from the state of a machine with `apply`.
import { concatBytes } from "../../base/bytes.js";

export interface Progress {
  /** The time of the last command: the next one cannot have an earlier time. */
  readonly now: number;
  /** Of the last leader that has begun: commands with a lower ballot have no effect. */
  readonly ballot: number;
  /** The version in force. */
  readonly version: number;
}

export const NO_PROGRESS: Progress = { now: 0, ballot: 0, version: 1 };

/** Neither JSON text nor the state of a machine with `apply` starts with it. */
const PROGRESS = 2;
const PROGRESS_BYTES = 25;

export function encodeProgress({ now, ballot, version }: Progress): Uint8Array {
  const bytes = new Uint8Array(PROGRESS_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = PROGRESS;
  for (const [i, number] of [now, ballot, version].entries()) view.setFloat64(1 + 8 * i, number);
  return bytes;
}

/** Takes it from the start of a snapshot. Without it, the snapshot is that of a machine with `apply`. */
export async function takeProgress(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly progress: Progress; readonly rest: AsyncIterable<Uint8Array> }> {
  const source = chunks[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < PROGRESS_BYTES) {
    const { done, value } = await source.next();
    if (done === true) break;
    start = concatBytes([start, value]);
  }
  const hasProgress = start[0] === PROGRESS && start.length >= PROGRESS_BYTES;
  async function* rest(): AsyncGenerator<Uint8Array> {
    yield hasProgress ? start.subarray(PROGRESS_BYTES) : start;
    for (let next = await source.next(); next.done !== true; next = await source.next()) yield next.value;
  }
  if (!hasProgress) return { progress: NO_PROGRESS, rest: rest() };
  const view = new DataView(start.buffer, start.byteOffset, PROGRESS_BYTES);
  const [now, ballot, version] = [1, 9, 17].map((at) => view.getFloat64(at)) as [number, number, number];
  return { progress: { now, ballot, version }, rest: rest() };
}
