// Writes a JavaScript value as bytes, one chunk at a time, so that no step takes longer if the state is larger. The
// same value gives the same bytes on every replica. A value that could not be read back unchanged is rejected, with its
// path.

import { tryWritingAscii } from "../../base/latin1.js";
import { StateNotWritable } from "./machine.js";
import { describeKey, describeKind, describeMapKey } from "./plain.js";
import {
  AGAIN,
  ARRAY,
  BIGINT,
  BUFFER,
  BYTES,
  DATE,
  DOUBLE,
  FALSE,
  FORMAT,
  HOLE,
  INTEGER,
  MAP,
  NEGATIVE,
  NULL,
  ONE_BYTE,
  PART_BYTES,
  PIECE_UNITS,
  SET,
  STRING,
  TRUE,
  TWO_BYTES,
  UNDEFINED,
} from "./state-format.js";
import { FOREIGN, flawOf, kindOf } from "./storable.js";

/** A chunk is complete when it has this many bytes. */
const CHUNK_BYTES = 1 << 16;
/** Objects that are nested more deeply than this are compared by identity, which is also necessary for cycles. */
const DEPTH = 1000;
/** A large `Map` is slow to grow, and cannot have more than 2^24 entries. */
const MAP_SIZE = 1 << 19;

/** A collection that is partly written. */
interface Frame {
  readonly value: object;
  readonly kind: number;
  readonly size: number;
  /** For objects. */
  readonly keys: readonly string[];
  /** For maps and sets. */
  readonly entries: Iterator<unknown> | null;
  /** How many entries have been started. */
  at: number;
  /** For maps: the entry whose value comes next. */
  entry: readonly [unknown, unknown] | null;
}

const NO_KEYS: readonly string[] = [];

/** Numbers objects in the order in which they are first seen. */
class Numbers {
  readonly #maps: Map<object, number>[];
  #size = 0;

  constructor() {
    this.#maps = [new Map()];
  }

  /** Returns the number of an object that was seen before. Otherwise gives it the next number and returns undefined. */
  take(value: object): number | undefined {
    for (const map of this.#maps) {
      const number = map.get(value);
      if (number !== undefined) return number;
    }
    let last = this.#maps[this.#maps.length - 1]!;
    if (last.size === MAP_SIZE) {
      last = new Map();
      this.#maps.push(last);
    }
    last.set(value, this.#size);
    this.#size += 1;
    return undefined;
  }
}

/** Thrown if the state has a cycle or is nested very deeply, and `keepsIdentity` is false. */
export class Cyclic extends Error {}

/** The buffer of a writer that is done, to be used again: making one takes longer than writing a small state. */
let spare: Uint8Array | null = null;
const double = new DataView(new ArrayBuffer(8));

export class StateWriter {
  readonly #root: unknown;
  readonly #numbers: Numbers | null;
  readonly #allowsBuffers: boolean;
  readonly #buffer: Uint8Array;
  readonly #stack: Frame[] = [];
  private filled = 0;
  #isBegun = false;
  /** The long string or bytes being written, if there is more to come. */
  #long: string | Uint8Array | null = null;
  #longAt = 0;

  /**
   * With `keepsIdentity`, an object that occurs twice is written once. Without it, it is written twice, which is
   * faster, but an object that contains itself throws `Cyclic`. Synod 0.2.0 cannot read a `Buffer`.
   */
  constructor(root: unknown, keepsIdentity: boolean, allowsBuffers = true) {
    this.#root = root;
    this.#allowsBuffers = allowsBuffers;
    this.#numbers = keepsIdentity ? new Numbers() : null;
    // One step may write a key and its value.
    this.#buffer = spare ?? new Uint8Array(CHUNK_BYTES + 2 * PART_BYTES);
    spare = null;
  }

  /** The next chunk, valid until the next call, or null at the end. Throws `StateNotWritable`. */
  next(): Uint8Array | null {
    this.filled = 0;
    if (!this.#isBegun) {
      this.#isBegun = true;
      this.#byte(FORMAT);
      this.#value(this.#root);
    }
    while (this.filled < CHUNK_BYTES) {
      if (this.#long !== null) this.#piece(this.#long);
      else if (this.#stack.length > 0) this.#step(this.#stack[this.#stack.length - 1]!);
      else break;
    }
    if (this.filled > 0) return this.#buffer.subarray(0, this.filled);
    spare = this.#buffer;
    return null;
  }

  /** Writes the next part of the innermost collection. */
  #step(frame: Frame): void {
    if (frame.entry !== null) {
      const [, value] = frame.entry;
      frame.entry = null;
      this.#value(value);
      return;
    }
    if (frame.at === frame.size) {
      this.#stack.pop();
      return;
    }
    const { at } = frame;
    frame.at += 1;
    switch (frame.kind) {
      case ARRAY: {
        const value = (frame.value as unknown[])[at];
        if (value === undefined && !(at in frame.value)) this.#byte(HOLE);
        else this.#value(value);
        return;
      }
      case MAP:
        frame.entry = frame.entries!.next().value as [unknown, unknown];
        this.#value(frame.entry[0]);
        return;
      case SET:
        this.#value(frame.entries!.next().value);
        return;
      default:
        this.#string(frame.keys[at]!);
        // If the key is long, the rest of it comes first.
        if (this.#long === null) this.#value((frame.value as Record<string, unknown>)[frame.keys[at]!]);
        else frame.entry = [null, (frame.value as Record<string, unknown>)[frame.keys[at]!]];
    }
  }

  #value(value: unknown): void {
    switch (typeof value) {
      case "string":
        this.#string(value);
        return;
      case "number":
        this.#number(value);
        return;
      case "boolean":
        this.#byte(value ? TRUE : FALSE);
        return;
      case "undefined":
        this.#byte(UNDEFINED);
        return;
      case "bigint":
        this.#byte(BIGINT);
        this.#string(String(value));
        return;
      case "object":
        if (value === null) this.#byte(NULL);
        else this.#object(value);
        return;
      default:
        this.#refuse(`is ${describeKind(value)}`);
    }
  }

  #number(value: number): void {
    if (Number.isSafeInteger(value) && !Object.is(value, -0)) {
      this.#byte(value < 0 ? NEGATIVE : INTEGER);
      this.#varint(Math.abs(value));
      return;
    }
    this.#byte(DOUBLE);
    this.#double(value);
  }

  #double(value: number): void {
    if (Number.isNaN(value)) {
      // Many bit patterns mean NaN, and an engine may write any of them.
      double.setUint32(0, 0x7ff80000);
      double.setUint32(4, 0);
    } else double.setFloat64(0, value);
    for (let i = 0; i < 8; i += 1) this.#byte(double.getUint8(i));
  }

  #object(value: object): void {
    if (this.#numbers !== null) {
      const number = this.#numbers.take(value);
      if (number !== undefined) {
        this.#byte(AGAIN);
        this.#varint(number);
        return;
      }
    } else {
      for (const { value: outer } of this.#stack) if (outer === value) throw new Cyclic();
      if (this.#stack.length > DEPTH) throw new Cyclic();
    }
    const kind = kindOf(value);
    const flaw = flawOf(value, kind === BUFFER && !this.#allowsBuffers ? FOREIGN : kind);
    if (flaw !== null) this.#refuse(flaw);
    if (kind === ARRAY) this.#open(kind, value, (value as unknown[]).length, NO_KEYS, null);
    else if (kind === MAP || kind === SET) {
      const collection = value as Set<unknown>;
      this.#open(kind, value, collection.size, NO_KEYS, collection[Symbol.iterator]());
    } else if (kind === DATE) {
      this.#byte(kind);
      this.#double((value as Date).getTime());
    } else if (kind === BYTES || kind === BUFFER) {
      this.#byte(kind);
      this.#begin(value as Uint8Array);
    } else {
      const keys = Object.keys(value);
      this.#open(kind, value, keys.length, keys, null);
    }
  }

  #open(
    kind: number,
    value: object,
    size: number,
    keys: readonly string[],
    entries: Iterator<unknown> | null,
  ): void {
    this.#byte(kind);
    this.#varint(size);
    this.#stack.push({ value, kind, size, keys, entries, at: 0, entry: null });
  }

  #string(text: string): void {
    this.#byte(STRING);
    this.#begin(text);
  }

  #begin(long: string | Uint8Array): void {
    this.#varint(long.length);
    this.#longAt = 0;
    if (long.length > 0) this.#piece(long);
  }

  #piece(long: string | Uint8Array): void {
    const from = this.#longAt;
    const to = Math.min(from + PIECE_UNITS, long.length);
    if (typeof long === "string") this.#units(long, from, to);
    else {
      this.#buffer.set(long.subarray(from, to), this.filled);
      this.filled += to - from;
    }
    this.#longAt = to;
    this.#long = to < long.length ? long : null;
  }

  #units(text: string, from: number, to: number): void {
    const start = this.filled;
    const buffer = this.#buffer;
    let at = start + 1;
    buffer[start] = ONE_BYTE;
    if (to - from === text.length && tryWritingAscii(buffer, at, text)) {
      this.filled = at + text.length;
      return;
    }
    for (let i = from; i < to; i += 1) {
      const unit = text.charCodeAt(i);
      if (unit > 0xff) {
        this.#wideUnits(text, from, to);
        return;
      }
      buffer[at] = unit;
      at += 1;
    }
    this.filled = at;
  }

  #wideUnits(text: string, from: number, to: number): void {
    this.#byte(TWO_BYTES);
    for (let i = from; i < to; i += 1) {
      const unit = text.charCodeAt(i);
      this.#byte(unit >> 8);
      this.#byte(unit & 0xff);
    }
  }

  #byte(byte: number): void {
    this.#buffer[this.filled] = byte;
    this.filled += 1;
  }

  #varint(value: number): void {
    let rest = value;
    while (rest >= 0x80) {
      this.#byte((rest % 0x80) | 0x80);
      rest = Math.floor(rest / 0x80);
    }
    this.#byte(rest);
  }

  #refuse(what: string): never {
    throw new StateNotWritable(`${this.#path()} ${what}`);
  }

  /** The path of the value being written, as it would look in `apply`. */
  #path(): string {
    let path = "state";
    for (const { kind, keys, at, value, entry } of this.#stack) {
      if (kind === ARRAY) path += `[${at - 1}]`;
      else if (kind === SET) path = `a value of ${path}`;
      else if (kind === MAP) {
        const key = [...(value as Map<unknown, unknown>).keys()][at - 1];
        path = entry !== null ? `a key of ${path}` : `${path}.get(${describeMapKey(key)})`;
      } else {
        path += describeKey(keys[at - 1]!);
      }
    }
    return path;
  }
}
