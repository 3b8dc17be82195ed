// Converts keys and ranges to the form in which they are sent: bytes that include the prefix of the namespace.
import { concatBytes } from "../../base/bytes.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { InvalidArgument } from "../api/errors.js";
import type { Bytes, Keys } from "../api/keys.js";

/** A range as in etcd. An empty `rangeEnd` means only `key`; one zero byte means that there is no end. */
export interface KeySpan {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const NONE = new Uint8Array(0);
const ZERO = Uint8Array.of(0);
const LONE_SURROGATE = /\p{Surrogate}/u;

/** `what` is the name used in errors, such as "the value". */
export function bytesOf(value: Bytes, what: string): Uint8Array {
  if (typeof value === "string") {
    if (!LONE_SURROGATE.test(value)) return encodeUtf8(value);
    throw new InvalidArgument(`${what} is not valid Unicode; use a Uint8Array for binary data`);
  }
  if (value instanceof Uint8Array) return value;
  const kind = value === null ? "null" : typeof value;
  throw new InvalidArgument(
    `${what} must be a string or a Uint8Array, not ${kind}; use String() or JSON.stringify()`,
  );
}

export function keyOf(key: Bytes, namespace: Uint8Array): Uint8Array {
  const bytes = bytesOf(key, "the key");
  if (bytes.length === 0) throw new InvalidArgument('the key is empty; for all keys, use { prefix: "" }');
  return namespace.length === 0 ? bytes : concatBytes([namespace, bytes]);
}

export function spanOf(keys: Keys, namespace: Uint8Array): KeySpan {
  if (typeof keys === "string" || keys instanceof Uint8Array)
    return { key: keyOf(keys, namespace), rangeEnd: NONE };
  const within = (bytes: Uint8Array): Uint8Array => concatBytes([namespace, bytes]);
  if (keys?.prefix !== undefined) {
    const prefix = within(bytesOf(keys.prefix, "the prefix"));
    return { key: prefix.length === 0 ? ZERO : prefix, rangeEnd: prefixEnd(prefix) };
  }
  if (keys?.from === undefined) {
    throw new InvalidArgument("keys must be a string, a Uint8Array, { prefix } or { from, to }");
  }
  const from = within(bytesOf(keys.from, "from"));
  const key = from.length === 0 ? ZERO : from;
  if (keys.to === undefined) return { key, rangeEnd: prefixEnd(namespace) };
  const to = bytesOf(keys.to, "to");
  if (to.length === 0) throw new InvalidArgument("to is empty; leave it out for a range without an end");
  return { key, rangeEnd: within(to) };
}

/** The first key after all keys with this prefix. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === 0xff) last -= 1;
  if (last < 0) return ZERO;
  const end = prefix.slice(0, last + 1);
  end[last] = end[last]! + 1;
  return end;
}
