// etcd's convention for key ranges: without an end, the range is the single key; an end of one zero byte means all keys
// from the start on; any other end is the first key after the range.
import { latin1OfBytes } from "../../../base/latin1.js";

export interface Bounds {
  readonly start: string;
  /** The first key after the range; null for a single key, and for a range without an end. */
  readonly end: string | null;
  readonly isSingle: boolean;
}

export function boundsOf(key: Uint8Array, rangeEnd: Uint8Array): Bounds {
  const start = latin1OfBytes(key);
  if (rangeEnd.length === 0) return { start, end: null, isSingle: true };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { start, end: null, isSingle: false };
  return { start, end: latin1OfBytes(rangeEnd), isSingle: false };
}

export function overlap(a: Bounds, b: Bounds): boolean {
  const [first, { start }] = a.start <= b.start ? [a, b] : [b, a];
  return first.isSingle ? first.start === start : first.end === null || start < first.end;
}
