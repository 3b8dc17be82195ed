// Writes files of zeros: new segments, and the reserve.
import type { DiskFile } from "./disk.js";
import { settled } from "./promise-file.js";

/** Written chunk by chunk. Must never be modified. */
const ZEROS = new Uint8Array(1024 * 1024);

/** Whether `bytes` is part of the shared buffer, and so known to be zero without looking. */
export function isOfZeros(bytes: Uint8Array): boolean {
  return bytes.buffer === ZEROS.buffer;
}

export interface ZeroOptions {
  /** Where to start writing, by default 0. */
  readonly from?: number;
  /** The file is a new segment, which is not used unless it is complete. */
  readonly isNewSegment?: boolean;
  readonly goesOn?: () => boolean;
}

/**
 * Syncs after every chunk, because one long sync would delay those of the log. Returns false if `goesOn` ended it
 * early.
 */
export async function writeZeros(file: DiskFile, bytes: number, options: ZeroOptions = {}): Promise<boolean> {
  const { from = 0, isNewSegment = false, goesOn = () => true } = options;
  const write = isNewSegment && file.prefill !== undefined ? file.prefill : file.write;
  const zeros = ZEROS.subarray(0, Math.min(ZEROS.length, bytes));
  for (let at = 0; at < bytes; at += zeros.length) {
    if (!goesOn()) return false;
    const chunk = zeros.subarray(0, Math.min(zeros.length, bytes - at));
    await settled((done) => write.call(file, from + at, chunk, done));
    await settled((done) => file.sync(done));
  }
  return true;
}
