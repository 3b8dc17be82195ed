// Converts arguments, options and values as better-sqlite3 does. Programs match its messages, so they are the same.
import type { StoredValue } from "../../../sql/queries/stored-value.js";

const NOT_BINDABLE = "SQLite3 can only bind numbers, strings, bigints, buffers, and null";

export function checkText(first: unknown): asserts first is string {
  if (typeof first !== "string") throw new TypeError("Expected first argument to be a string");
}

export function switchOf(isOn: unknown = true): boolean {
  if (typeof isOn !== "boolean") throw new TypeError("Expected first argument to be a boolean");
  return isOn;
}

export function optionsOf(second: unknown): Readonly<Record<string, unknown>> {
  if (typeof second !== "object" || second === null)
    throw new TypeError("Expected second argument to be an options object");
  return second as Record<string, unknown>;
}

export function booleanOption(
  options: Readonly<Record<string, unknown>>,
  name: string,
  byDefault = false,
): boolean {
  const value = options[name] ?? byDefault;
  if (typeof value !== "boolean") throw new TypeError(`Expected the "${name}" option to be a boolean`);
  return value;
}

export function functionOption(
  options: Readonly<Record<string, unknown>>,
  name: string,
): ((...values: unknown[]) => unknown) | null {
  const value = options[name] ?? null;
  if (value !== null && typeof value !== "function")
    throw new TypeError(`Expected the "${name}" option to be a function`);
  return value as ((...values: unknown[]) => unknown) | null;
}

export function fitsInteger(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

/** Undefined if SQLite has no such value. A number is always a float, until a column's type converts it. */
export function storedOf(value: unknown): StoredValue | undefined {
  if (typeof value === "number" || typeof value === "string" || typeof value === "bigint") return value;
  if (value === null || value === undefined) return null;
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : undefined;
}

export function shownOf(value: StoredValue, hasSafeIntegers: boolean): unknown {
  if (typeof value === "bigint") return hasSafeIntegers ? value : Number(value);
  return typeof value === "object" && value !== null
    ? Buffer.from(value.buffer, value.byteOffset, value.length)
    : value;
}

function boundOf(value: unknown): StoredValue {
  const stored = storedOf(value);
  if (stored === undefined) throw new TypeError(NOT_BINDABLE);
  if (typeof stored === "bigint" && !fitsInteger(stored))
    throw new RangeError("The bound string, buffer, or bigint is too big");
  return stored;
}

/** Also true for an object of another realm, as under Jest. */
function isPlain(value: unknown): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** The parameters of one statement. */
export class Binder {
  readonly #count: number;
  /** The indexes of those without a name. */
  readonly #positional: number[] = [];
  readonly #named: { readonly key: string; readonly index: number }[] = [];

  /** `names` is as in `Parameters`. */
  constructor(names: readonly (string | null)[]) {
    this.#count = names.length;
    for (const [index, name] of names.entries()) {
      if (name === null) this.#positional.push(index);
      else this.#named.push({ key: name.slice(1), index });
    }
  }

  valuesOf(given: readonly unknown[]): StoredValue[] {
    const values = new Array<StoredValue>(this.#count);
    let used = 0;
    let hasObject = false;
    for (const argument of given) {
      if (Array.isArray(argument)) for (const value of argument) used = this.#setNext(values, used, value);
      else if (
        (typeof argument !== "object" && typeof argument !== "function") ||
        argument === null ||
        ArrayBuffer.isView(argument)
      )
        used = this.#setNext(values, used, argument);
      else if (!isPlain(argument))
        throw new TypeError(
          this.#named.length > 0 ? "Named parameters can only be passed within plain objects" : NOT_BINDABLE,
        );
      else {
        if (hasObject) throw new TypeError("You cannot specify named parameters in two different objects");
        hasObject = true;
        this.#setNamed(values, argument as Record<string, unknown>);
      }
    }
    if (this.#named.length > 0 && !hasObject) throw new TypeError("Missing named parameters");
    if (used < this.#positional.length) throw new RangeError("Too few parameter values were provided");
    return values;
  }

  /** Returns how many positional parameters have their values then. */
  #setNext(values: StoredValue[], used: number, value: unknown): number {
    const bound = boundOf(value);
    if (used === this.#positional.length) throw new RangeError("Too many parameter values were provided");
    values[this.#positional[used]!] = bound;
    return used + 1;
  }

  #setNamed(values: StoredValue[], object: Readonly<Record<string, unknown>>): void {
    for (const { key, index } of this.#named) {
      if (!Object.hasOwn(object, key)) throw new RangeError(`Missing named parameter "${key}"`);
      values[index] = boundOf(object[key]);
    }
  }
}
