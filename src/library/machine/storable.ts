// Which objects a state can hold: those that are the same after a snapshot. Their kinds are the tags of the format.
import { describeKind, isPlain, isPlainArray } from "./plain.js";
import { ARRAY, BUFFER, BYTES, DATE, MAP, OBJECT, OBJECT_WITHOUT_PROTOTYPE, SET } from "./state-format.js";

/** The kind of everything that a state cannot hold. */
export const FOREIGN = -1;

/** Longer arrays are not searched for named properties, because that would take too long. */
const SEARCHED_ARRAY = 1000;
/** immer freezes a collection by hiding these methods behind properties. */
const CHANGING_METHODS = ["set", "add", "clear", "delete"];

interface Platform {
  readonly Buffer?: { readonly prototype: object; alloc(length: number): Uint8Array };
}
const buffers = (globalThis as Platform).Buffer;

export function kindOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return FOREIGN;
  if (Array.isArray(value)) return isPlainArray(value) ? ARRAY : FOREIGN;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return OBJECT;
  if (prototype === null) return OBJECT_WITHOUT_PROTOTYPE;
  if (prototype === Map.prototype) return MAP;
  if (prototype === Set.prototype) return SET;
  if (prototype === Uint8Array.prototype) return BYTES;
  if (prototype === buffers?.prototype) return BUFFER;
  if (isPlainDate(value)) return DATE;
  return isPlain(value) ? OBJECT : FOREIGN;
}

/** Fake timers replace `Date` with a subclass, and a state holds dates from before, during and after that. */
export function isPlainDate(value: object): value is Date {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Date.prototype) return true;
  if (prototype === null || Object.prototype.toString.call(value) !== "[object Date]") return false;
  return Object.hasOwn(prototype, "setUTCMilliseconds") || Object.hasOwn(prototype.constructor, "isFake");
}

/** What a snapshot would lose of `value`, not counting its parts, such as "is a function". Null if nothing. */
export function flawOf(value: unknown, kind: number): string | null {
  switch (kind) {
    case FOREIGN:
      return `is ${describeKind(value)}`;
    case OBJECT:
    case OBJECT_WITHOUT_PROTOTYPE:
      return Object.getOwnPropertySymbols(value).length > 0 ? "has a symbol as a key" : null;
    case ARRAY: {
      // For example, the result of `match`. Names come after the indexes.
      const keys = (value as unknown[]).length > SEARCHED_ARRAY ? [] : Object.keys(value as object);
      if (keys.length === 0 || isIndex(keys[keys.length - 1]!)) return null;
      return named("an array", keys.find((key) => !isIndex(key))!);
    }
    case MAP:
    case SET:
    case DATE:
      for (const key of Object.keys(value as object)) {
        if (CHANGING_METHODS.includes(key) && Object.isFrozen(value)) continue;
        return named(kind === MAP ? "a Map" : kind === SET ? "a Set" : "a Date", key);
      }
  }
  return null;
}

function named(what: string, key: string): string {
  return `is ${what} with a property named ${JSON.stringify(key)}`;
}

/** Whether an array treats `key` as the place of an element. */
export function isIndex(key: string): boolean {
  const index = Number(key) >>> 0;
  return String(index) === key && index !== 2 ** 32 - 1;
}

/** An object of this kind without content. `length` is for bytes and arrays. */
export function emptyOf(kind: number, length = 0): object {
  switch (kind) {
    case ARRAY:
      return length === 0 ? [] : new Array<unknown>(length);
    case OBJECT_WITHOUT_PROTOTYPE:
      return Object.create(null) as object;
    case MAP:
      return new Map();
    case SET:
      return new Set();
    case DATE:
      return new Date(0);
    case BYTES:
      return new Uint8Array(length);
    case BUFFER:
      return buffers?.alloc(length) ?? new Uint8Array(length);
    default:
      return {};
  }
}

/** Like an assignment, but "__proto__" is a key like any other. */
export function setField(fields: object, key: string, value: unknown): void {
  if (key !== "__proto__") (fields as Record<string, unknown>)[key] = value;
  else Object.defineProperty(fields, key, { value, writable: true, enumerable: true, configurable: true });
}
