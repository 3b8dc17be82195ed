// The keys that a command applies to: a single key, a range, all keys with a prefix, or all from some key on.
import { prefixEnd } from "../../../client/store/key-spans.js";
import { UsageError } from "../../failures.js";
import { bytesOfText } from "../../format/utf8.js";

export interface KeyFlags {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
}

export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty: a single key. One zero byte: all keys from the start on. */
  readonly rangeEnd: Uint8Array;
}

const ZERO = Uint8Array.of(0);
const EMPTY = new Uint8Array(0);

export function keyRange(key: string, rangeEnd: string | undefined, flags: KeyFlags): KeyRange {
  if (flags.prefix && flags.fromKey) {
    throw new UsageError("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  const isOpen = flags.prefix === true || flags.fromKey === true;
  if (rangeEnd !== undefined) {
    if (!isOpen) return { key: bytesOfText(key), rangeEnd: bytesOfText(rangeEnd) };
    throw new UsageError(
      "too many arguments, only accept one argument when `--prefix` or `--from-key` is set",
    );
  }
  const bytes = bytesOfText(key);
  if (!isOpen) return { key: bytes, rangeEnd: EMPTY };
  if (bytes.length === 0) return { key: ZERO, rangeEnd: ZERO };
  return { key: bytes, rangeEnd: flags.prefix ? prefixEnd(bytes) : ZERO };
}
