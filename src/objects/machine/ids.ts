// The id of an object is its type, a slash and its key.
import { EMPTY_DIGEST, mixByte } from "../../base/digest.js";
import { shown } from "../../library/for-products/files.js";

const MOST_KEY_BYTES = 1024;

export function idOf(type: string, key: string): string {
  return `${type}/${key}`;
}

/** A new string would have to be hashed again for each lookup of the type. */
let lastType = "";

export function typeIn(id: string): string {
  if (id[lastType.length] !== "/" || !id.startsWith(lastType)) lastType = id.slice(0, id.indexOf("/"));
  return lastType;
}

export function keyIn(id: string): string {
  return id.slice(id.indexOf("/") + 1);
}

/** A stored format: FNV-1a over the UTF-16 units, mixed once more so that similar keys spread evenly. */
export function shardOf(id: string, shards: number): number {
  let hash = EMPTY_DIGEST;
  for (let i = 0; i < id.length; i += 1) hash = mixByte(hash, id.charCodeAt(i));
  return Math.floor(((Math.imul(hash ^ (hash >>> 16), 0x9e3779b1) >>> 0) * shards) / 2 ** 32);
}

/** For messages: `cart "ada"`. */
export function describeId(id: string): string {
  return `${typeIn(id)} ${JSON.stringify(keyIn(id))}`;
}

/** Throws unless `text` is the same after a round trip through SQLite, and short enough. `what` names it. */
export function checkKey(text: unknown, what: string): asserts text is string {
  if (typeof text !== "string" || text === "")
    throw new TypeError(`${what} must be a string that is not empty, not ${shown(text)}`);
  if (3 * text.length > MOST_KEY_BYTES && Buffer.byteLength(text) > MOST_KEY_BYTES)
    throw new RangeError(
      `${what} has ${Buffer.byteLength(text)} bytes, but the limit is ${MOST_KEY_BYTES}: use a hash of it`,
    );
  if (/[\0\p{Surrogate}]/u.test(text))
    throw new TypeError(
      `${what} must not have a NUL character or half a surrogate pair, as in ${shown(text)}`,
    );
}
