// Hashes a state from its leaves up, so that a large part which occurs twice is read once. The hash is the same whether
// such a part is one object or two: a snapshot separates what a state shares with the program's constants.
import {
  ARRAY,
  BIGINT,
  BUFFER,
  BYTES,
  DATE,
  DOUBLE,
  FALSE,
  HOLE,
  MAP,
  NULL,
  SET,
  STRING,
  TRUE,
  UNDEFINED,
} from "./state-format.js";
import { flawOf, kindOf } from "./storable.js";

/** Work is counted in values. This much takes about a millisecond. */
const STEP_WORK = 1 << 13;
/** So many units of a string, or bytes, count as one value. */
const UNITS = 16;
/** Longer strings are hashed in pieces. */
const PIECE = 1024;
/** Smaller parts are read again, which is faster than remembering them. */
const REMEMBERED_WORK = 64;

const double = new DataView(new ArrayBuffer(8));
const NO_KEYS: readonly string[] = [];

/** Two 32-bit sums over words of four bytes, the first as in MurmurHash3. */
export class Hash {
  low = 0;
  high = 0;

  add(word: number): void {
    const mixed = Math.imul(word, 0xcc9e2d51);
    const low = this.low ^ Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593);
    this.low = (Math.imul((low << 13) | (low >>> 19), 5) + 0xe6546b64) | 0;
    const high = Math.imul(this.high ^ word, 0x85ebca6b);
    this.high = high ^ (high >>> 15);
  }

  addBytes(bytes: Uint8Array): void {
    const { buffer, byteOffset, length } = bytes;
    const view = new DataView(buffer, byteOffset, length);
    const words = length - (length % 4);
    this.high ^= length;
    for (let at = 0; at < words; at += 4) this.add(view.getInt32(at, true));
    for (let at = words; at < length; at += 1) {
      this.low = Math.imul(this.low ^ bytes[at]!, 0x01000193);
      this.high = Math.imul(this.high + bytes[at]!, 0x85ebca6b) ^ (this.high >>> 13);
    }
  }

  /** It has 53 bits. */
  get value(): number {
    return ((this.high >>> 0) % 2 ** 21) * 2 ** 32 + (this.low >>> 0);
  }
}

/** An object or a long string, and the hash of what has been read of it. */
class Part extends Hash {
  readonly source: object | string;
  readonly kind: number;
  readonly keys: readonly string[];
  readonly entries: Iterator<unknown> | null;
  /** In an object or a map, keys and values count separately. */
  readonly length: number;
  at = 0;
  /** In a map: the entry that is being read. */
  entry: readonly unknown[] = NO_KEYS;
  /** What it would take to read it again. */
  work = 1;
  /** The same if no part were remembered. */
  treeWork = 1;

  constructor(source: object | string, kind: number) {
    super();
    const isSequence = kind === ARRAY || kind === STRING || kind === BYTES || kind === BUFFER;
    const collection = kind === MAP || kind === SET ? (source as Set<unknown>) : null;
    this.source = source;
    this.kind = kind;
    this.keys = isSequence || collection !== null ? NO_KEYS : Object.keys(source);
    this.entries = collection?.[Symbol.iterator]() ?? null;
    const size = isSequence ? (source as string).length : (collection?.size ?? this.keys.length);
    this.length = isSequence || kind === SET ? size : 2 * size;
    this.add(kind);
    this.add(size);
  }
}

export interface StateHash {
  readonly hash: Hash;
  /** How many values were read. */
  readonly work: number;
  /** How many there are if each part counts as often as it occurs. */
  readonly treeWork: number;
}

/** Returns null if the state has a cycle or cannot be saved. */
export function* hashState(state: unknown): Generator<void, StateHash | null> {
  const walk = new Walk(state);
  for (let until = STEP_WORK; walk.step();) {
    if (walk.work < until) continue;
    until = walk.work + STEP_WORK;
    yield;
  }
  return walk.hasFailed ? null : { hash: walk.whole, work: walk.work, treeWork: walk.whole.treeWork };
}

class Walk {
  readonly whole: Part;
  work = 0;
  hasFailed = false;
  /** No recursion, because a linked list may be long. */
  readonly #stack: Part[];
  readonly #known = new Map<unknown, Part>();

  constructor(state: unknown) {
    this.whole = new Part([state], ARRAY);
    this.#stack = [this.whole];
  }

  /** Reads one value. Returns false at the end. */
  step(): boolean {
    const stack = this.#stack;
    const part = stack[stack.length - 1]!;
    if (part.at < part.length) {
      this.#next(part);
      return !this.hasFailed;
    }
    if (part === this.whole) return false;
    stack.pop();
    const isRemembered = part.work >= REMEMBERED_WORK && part.kind !== STRING;
    if (isRemembered) this.#known.set(part.source, part);
    include(stack[stack.length - 1]!, part, isRemembered ? 0 : part.work);
    return true;
  }

  #count(part: Part, work: number): void {
    this.work += work;
    part.work += work;
    part.treeWork += work;
  }

  #next(part: Part): void {
    const { source, at } = part;
    part.at += 1;
    this.#count(part, 1);
    switch (part.kind) {
      case ARRAY: {
        const value = (source as unknown[])[at];
        if (value === undefined && !(at in (source as object))) part.add(HOLE);
        else this.#value(part, value);
        return;
      }
      case SET:
        this.#value(part, part.entries!.next().value);
        return;
      case MAP:
        if (at % 2 === 0) part.entry = part.entries!.next().value as unknown[];
        this.#value(part, part.entry[at % 2]);
        return;
      case STRING:
      case BYTES:
      case BUFFER:
        part.at = Math.min(at + PIECE, part.length);
        if (typeof source === "string") this.#units(part, source, at, part.at);
        else {
          part.addBytes((source as Uint8Array).subarray(at, part.at));
          this.#count(part, (part.at - at) / UNITS);
        }
        return;
      default: {
        const key = part.keys[at >>> 1]!;
        this.#value(part, at % 2 === 0 ? key : (source as Record<string, unknown>)[key]);
      }
    }
  }

  #value(part: Part, value: unknown): void {
    if (typeof value === "string") {
      if (value.length > PIECE) this.#stack.push(new Part(value, STRING));
      else {
        part.add(STRING + (value.length << 8));
        this.#units(part, value, 0, value.length);
      }
    } else if (typeof value === "number") addNumber(part, DOUBLE, value);
    else if (typeof value === "boolean") part.add(value ? TRUE : FALSE);
    else if (value === undefined || value === null) part.add(value === null ? NULL : UNDEFINED);
    else if (typeof value === "bigint") {
      part.add(BIGINT);
      this.#value(part, value.toString(16));
    } else this.#object(part, value);
  }

  #units(part: Part, text: string, from: number, to: number): void {
    for (let i = from; i < to; i += 2) {
      part.add(text.charCodeAt(i) | (i + 1 < to ? text.charCodeAt(i + 1) << 16 : 0));
    }
    this.#count(part, (to - from) / UNITS);
  }

  #object(outer: Part, value: object): void {
    const known = this.#known.get(value);
    if (known !== undefined) {
      include(outer, known, 0);
      return;
    }
    const stack = this.#stack;
    const kind = kindOf(value);
    // In a cycle the path repeats, and soon leads back to the part at the last power of two (Brent's method).
    const isCycle = stack[(1 << (31 - Math.clz32(stack.length))) - 1]!.source === value;
    if (isCycle || flawOf(value, kind) !== null) this.hasFailed = true;
    else if (kind === DATE) addNumber(outer, DATE, (value as { getTime(): number }).getTime());
    else stack.push(new Part(value, kind));
  }
}

function include(outer: Part, inner: Part, work: number): void {
  outer.add(inner.kind + (1 << 30));
  outer.add(inner.low);
  outer.add(inner.high);
  outer.work += work;
  outer.treeWork += inner.treeWork;
}

function addNumber(hash: Hash, tag: number, value: number): void {
  double.setFloat64(0, value);
  // Many bit patterns mean NaN, and an engine may write any of them.
  const isNumber = !Number.isNaN(value);
  hash.add(tag);
  hash.add(isNumber ? double.getInt32(0) : -1);
  hash.add(isNumber ? double.getInt32(4) : -1);
}
