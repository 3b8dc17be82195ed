// Reads what `StateWriter` has written, however it is split into chunks. Each chunk is processed before the next one is
// taken.
import { latin1OfBytes } from "../../base/latin1.js";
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
  OBJECT,
  OBJECT_WITHOUT_PROTOTYPE,
  PART_BYTES,
  PIECE_UNITS,
  SET,
  STRING,
  TRUE,
  TWO_BYTES,
  UNDEFINED,
} from "./state-format.js";
import { emptyOf, setField } from "./storable.js";

/** How many units are passed to `String.fromCharCode` at once. */
const UNITS_AT_ONCE = 4096;
/** Represents an array element that was never set. */
const NOT_SET = Symbol("not set");

const NO_BYTES = new Uint8Array(0);
/** Making a view of a short state takes longer than reading it. */
const double = new DataView(new ArrayBuffer(8));

/** A collection that is partly read. */
interface Frame {
  readonly kind: number;
  readonly value: object;
  /** How many keys and values are still to come. */
  left: number;
  hasKey: boolean;
  key: unknown;
}

export class StateReader {
  /** The bytes from `at` to `#end` have arrived but have not been read yet. */
  #buffer: Uint8Array;
  private at = 0;
  #end: number;
  readonly #objects: object[] = [];
  readonly #stack: Frame[] = [];
  #isBegun = false;
  #isWhole = false;
  #root: unknown = undefined;
  /** The string or bytes being read: the kind, the content so far, and how many units are missing. */
  private longKind = 0;
  #text = "";
  #bytes: Uint8Array;
  private longLeft = 0;

  /** With `whole`, which is read where it is, nothing can be added. */
  constructor(whole?: Uint8Array) {
    this.#buffer = whole ?? new Uint8Array(4 * PART_BYTES);
    this.#end = whole?.length ?? 0;
    this.#bytes = NO_BYTES;
  }

  add(chunk: Uint8Array): void {
    for (let from = 0; from < chunk.length;) {
      if (this.#end + PART_BYTES > this.#buffer.length) {
        this.#buffer.copyWithin(0, this.at, this.#end);
        this.#end -= this.at;
        this.at = 0;
      }
      const piece = chunk.subarray(from, from + this.#buffer.length - this.#end);
      this.#buffer.set(piece, this.#end);
      this.#end += piece.length;
      from += piece.length;
      this.#read(PART_BYTES);
    }
  }

  /** Call this after the last chunk. Returns the state. */
  finish(): unknown {
    this.#read(1);
    if (!this.#isWhole || this.at !== this.#end) throw unreadable();
    return this.#root;
  }

  /** Reads as long as at least `least` bytes are available. */
  #read(least: number): void {
    while (this.#end - this.at >= least && !this.#isWhole) {
      if (!this.#isBegun) {
        if (this.#byte() !== FORMAT) throw unreadable();
        this.#isBegun = true;
      } else if (this.longKind !== 0) this.#piece();
      else this.#value(this.#byte());
    }
    if (this.at > this.#end) throw unreadable();
  }

  #value(tag: number): void {
    switch (tag) {
      case UNDEFINED:
        this.#take(undefined);
        break;
      case NULL:
        this.#take(null);
        break;
      case FALSE:
        this.#take(false);
        break;
      case TRUE:
        this.#take(true);
        break;
      case INTEGER:
        this.#take(this.#varint());
        break;
      case NEGATIVE:
        this.#take(-this.#varint());
        break;
      case DOUBLE:
        this.#take(this.#double());
        break;
      case HOLE:
        this.#take(NOT_SET);
        break;
      case DATE:
        this.#take(this.#known(new Date(this.#double())));
        break;
      case AGAIN:
        this.#take(this.#objects[this.#varint()]);
        break;
      case BIGINT:
        if (this.#byte() !== STRING) throw unreadable();
        this.#begin(BIGINT);
        break;
      case STRING:
      case BYTES:
      case BUFFER:
        this.#begin(tag);
        break;
      case ARRAY:
      case OBJECT:
      case OBJECT_WITHOUT_PROTOTYPE:
      case MAP:
      case SET:
        this.#open(tag, emptyOf(tag));
        break;
      default:
        throw unreadable();
    }
  }

  #known<T extends object>(value: T): T {
    this.#objects.push(value);
    return value;
  }

  #open(kind: number, value: object): void {
    const size = this.#varint();
    const left = kind === ARRAY || kind === SET ? size : 2 * size;
    this.#known(value);
    if (left === 0) this.#take(value);
    else this.#stack.push({ kind, value, left, hasKey: false, key: null });
  }

  /**
   * Adds a value to the collection it belongs to. If that completes the collection, it is added to the outer one, and
   * so on.
   */
  #take(value: unknown): void {
    let part = value;
    for (;;) {
      const frame = this.#stack[this.#stack.length - 1];
      if (frame === undefined) {
        this.#root = part;
        this.#isWhole = true;
        return;
      }
      put(frame, part);
      frame.left -= 1;
      if (frame.left > 0) return;
      this.#stack.pop();
      part = frame.value;
    }
  }

  #begin(kind: number): void {
    this.longKind = kind;
    this.longLeft = this.#varint();
    this.#text = "";
    if (kind === BYTES || kind === BUFFER)
      this.#bytes = this.#known(emptyOf(kind, this.longLeft) as Uint8Array);
    if (this.longLeft === 0) this.#endLong();
    // The first piece directly follows the length.
    else this.#piece();
  }

  #piece(): void {
    const units = Math.min(PIECE_UNITS, this.longLeft);
    if (this.longKind === BYTES || this.longKind === BUFFER) {
      this.#bytes.set(this.#buffer.subarray(this.at, this.at + units), this.#bytes.length - this.longLeft);
      this.at += units;
    } else this.#text += this.#units(this.#byte() === TWO_BYTES, units);
    this.longLeft -= units;
    if (this.longLeft === 0) this.#endLong();
  }

  #endLong(): void {
    const kind = this.longKind;
    this.longKind = 0;
    if (kind === BYTES || kind === BUFFER) this.#take(this.#bytes);
    else this.#take(kind === BIGINT ? BigInt(this.#text) : this.#text);
  }

  #units(areWide: boolean, count: number): string {
    const from = this.at;
    this.at += areWide ? 2 * count : count;
    return areWide ? this.#wideUnits(from, count) : latin1OfBytes(this.#buffer, from, this.at);
  }

  #wideUnits(from: number, count: number): string {
    let text = "";
    for (let at = 0; at < count; at += UNITS_AT_ONCE) {
      const units = new Array<number>(Math.min(UNITS_AT_ONCE, count - at));
      for (let i = 0; i < units.length; i += 1) {
        const position = from + 2 * (at + i);
        units[i] = ((this.#buffer[position] ?? 0) << 8) | (this.#buffer[position + 1] ?? 0);
      }
      text += String.fromCharCode.apply(null, units);
    }
    return text;
  }

  #byte(): number {
    if (this.at >= this.#end) throw unreadable();
    this.at += 1;
    return this.#buffer[this.at - 1]!;
  }

  #varint(): number {
    let value = 0;
    for (let unit = 1; ; unit *= 0x80) {
      const byte = this.#byte();
      value += (byte % 0x80) * unit;
      if (byte < 0x80) return value;
    }
  }

  #double(): number {
    for (let i = 0; i < 8; i += 1) double.setUint8(i, this.#byte());
    return double.getFloat64(0);
  }
}

function put(frame: Frame, part: unknown): void {
  switch (frame.kind) {
    case ARRAY: {
      const array = frame.value as unknown[];
      if (part === NOT_SET) array.length += 1;
      else array.push(part);
      return;
    }
    case SET:
      (frame.value as Set<unknown>).add(part);
      return;
  }
  if (!frame.hasKey) {
    frame.hasKey = true;
    frame.key = part;
    return;
  }
  frame.hasKey = false;
  if (frame.kind === MAP) (frame.value as Map<unknown, unknown>).set(frame.key, part);
  else setField(frame.value, frame.key as string, part);
}

function unreadable(): Error {
  return new Error("this is not a state that a JSON machine has written");
}
