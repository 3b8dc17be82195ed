// Checks the values that a program gives to a `jsonMachine`: its initial state and the arguments of commands. As in
// JSON, they are trees: an object that occurs twice arrives as two.
import { describeKey, describeKind } from "./plain.js";
import { ARRAY, BUFFER, BYTES, DATE, MAP, OBJECT, OBJECT_WITHOUT_PROTOTYPE, SET } from "./state-format.js";
import { emptyOf, kindOf, setField } from "./storable.js";

/** More values than the largest command can have. */
const MOST_REPEATED = 1 << 25;
/** Smaller parts are checked again, which is faster than remembering them. */
const REMEMBERED = 64;

type Fields = Record<string, unknown>;
type Dated = { getTime(): number; setTime(time: number): void };

/** An object around the checked value, and the key that leads to it from there. */
interface Outer {
  readonly value: object;
  key: string | number;
  readonly outer: Outer | null;
}

/**
 * Throws a `TypeError` that names the first value in `value` that is not JSON. Fields may be `undefined`. `root` is the
 * name of `value`, and `rule` ends the message.
 */
export function checkJson(value: unknown, root: string, rule: string): void {
  new Check(root, rule, false).value(value, null);
}

/** Like `checkJson`, but allows bigints, dates, maps, sets and bytes. Returns whether `value` has none of them. */
export function checkData(value: unknown, root: string): boolean {
  const check = new Check(
    root,
    "it can have only JSON, bigints, Date, Map, Set, Uint8Array and Buffer",
    true,
  );
  check.value(value, null);
  return check.isJson;
}

class Check {
  isJson = true;
  readonly #root: string;
  readonly #rule: string;
  readonly #allowsData: boolean;
  /** The sizes of large parts that have been checked. */
  #sizes: Map<object, number> | null = null;
  #repeated = 0;

  constructor(root: string, rule: string, allowsData: boolean) {
    this.#root = root;
    this.#rule = rule;
    this.#allowsData = allowsData;
  }

  /** Returns how many values it consists of. */
  value(value: unknown, outer: Outer | null): number {
    if (typeof value === "string" || typeof value === "boolean" || value === null) return 1;
    if (typeof value === "number") return Number.isFinite(value) ? 1 : this.#refuse(outer, `is ${value}`);
    if (typeof value === "object") return this.#object(value, outer);
    if (typeof value !== "bigint" || !this.#allowsData)
      this.#refuse(outer, `is ${value === undefined ? value : describeKind(value)}`);
    this.isJson = false;
    return 1;
  }

  #object(value: object, outer: Outer | null): number {
    const known = this.#sizes?.get(value);
    if (known !== undefined) {
      this.#repeated += known;
      if (this.#repeated <= MOST_REPEATED) return known;
      throw new TypeError(
        `${this.#root} would be too large, because an object is copied wherever it occurs: refer to objects by an id`,
      );
    }
    for (let each = outer; each !== null; each = each.outer) {
      if (each.value === value) this.#refuse(outer, "contains itself");
    }
    const size = 1 + this.#parts({ value, key: 0, outer });
    if (size >= REMEMBERED) {
      this.#sizes ??= new Map();
      this.#sizes.set(value, size);
    }
    return size;
  }

  #parts(inside: Outer): number {
    const { value, outer } = inside;
    const kind = Array.isArray(value) ? ARRAY : kindOf(value);
    let size = 0;
    if (kind === OBJECT || kind === OBJECT_WITHOUT_PROTOTYPE) {
      for (const key of Object.keys(value)) {
        inside.key = key;
        const part = (value as Fields)[key];
        if (part !== undefined) size += this.value(part, inside);
      }
      return size;
    }
    if (kind !== ARRAY) {
      if (!this.#allowsData || ![MAP, SET, DATE, BYTES, BUFFER].includes(kind))
        this.#refuse(outer, `is ${describeKind(value)}`);
      this.isJson = false;
      if (kind === BYTES || kind === BUFFER) return (value as Uint8Array).length / 2;
      if (kind === DATE)
        return Number.isNaN((value as Dated).getTime()) ? this.#refuse(outer, "is an invalid Date") : 0;
    }
    // The path into a collection is that into the list of its entries.
    const list = kind === ARRAY ? (value as unknown[]) : [...(value as Iterable<unknown>)];
    for (let i = 0; i < list.length; i += 1) {
      inside.key = i;
      size += this.value(list[i], inside);
    }
    return size;
  }

  #refuse(outer: Outer | null, what: string): never {
    throw new TypeError(`${this.#root}${pathOf(outer)} ${what}, but ${this.#rule}`);
  }
}

function pathOf(outer: Outer | null): string {
  if (outer === null) return "";
  const { key } = outer;
  return pathOf(outer.outer) + (typeof key === "number" ? `[${key}]` : describeKey(key));
}

/** Copies a value that `checkData` accepts. Like JSON, it leaves out fields that are `undefined`, and -0 becomes 0. */
export function treeOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value === 0 ? 0 : value;
  if (Array.isArray(value)) return Array.from(value, treeOf);
  const kind = kindOf(value);
  if (kind === MAP) return new Map(Array.from(value as Iterable<unknown>, treeOf) as [unknown, unknown][]);
  if (kind === SET) return new Set(Array.from(value as Iterable<unknown>, treeOf));
  const isBytes = kind === BYTES || kind === BUFFER;
  const copy = emptyOf(isBytes || kind === DATE ? kind : OBJECT, isBytes ? (value as Uint8Array).length : 0);
  if (isBytes) (copy as Uint8Array).set(value as Uint8Array);
  else if (kind === DATE) (copy as Dated).setTime((value as Dated).getTime());
  else
    for (const [key, part] of Object.entries(value))
      if (part !== undefined) setField(copy, key, treeOf(part));
  return copy;
}
