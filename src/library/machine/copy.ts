// Copies the data that a state machine and its callers exchange, so that neither can change the other's. Rule: nothing
// is rejected; values that are not plain data, such as instances of classes with methods, are shared instead.
import { isPlain } from "./plain.js";
import { isPlainDate } from "./storable.js";

/** Longer arrays are assumed to have no named properties. */
const SEARCHED_ARRAY = 1000;

type Fields = Record<string, unknown>;
/** Typed arrays inherit their methods from this prototype. */
const TypedArray = Object.getPrototypeOf(Uint8Array.prototype) as { slice(this: ArrayBufferView): object };

/** `instead` may return an object to use, as it is, in place of a part. */
export function copyOf<T>(value: T, instead?: (part: object) => object | undefined): T {
  if (typeof value !== "object" || value === null) return value;
  try {
    return deepCopyOf(value, instead);
  } catch {
    // A getter has thrown: there is no data to copy.
    return value;
  }
}

function deepCopyOf<T extends object>(value: T, instead?: (part: object) => object | undefined): T {
  const copies = new Map<object, object>();
  const unfinished: [object, object][] = [];
  const copied = (part: unknown): unknown => {
    if (typeof part !== "object" || part === null) return part;
    const known = instead?.(part) ?? copies.get(part);
    if (known !== undefined) return known;
    const copy = shallowCopyOf(part);
    copies.set(part, copy);
    if (copy !== part) unfinished.push([part, copy]);
    return copy;
  };
  const copy = copied(value);
  // No recursion, because a linked list may be long.
  for (let next = unfinished.pop(); next !== undefined; next = unfinished.pop()) finish(...next, copied);
  return copy as T;
}

/** Returns the object itself if it is not plain data. */
function shallowCopyOf(value: object): object {
  if (Array.isArray(value)) {
    const copy = value.slice();
    return value.length > SEARCHED_ARRAY ? copy : Object.assign(copy, value);
  }
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Object.prototype) return { ...value };
  if (prototype === Map.prototype) return new Map();
  if (prototype === Set.prototype) return new Set();
  if (isPlainDate(value)) return new Date(value.getTime());
  if (ArrayBuffer.isView(value)) return value instanceof DataView ? value : TypedArray.slice.call(value);
  return isPlain(value) ? Object.assign(Object.create(prototype) as object, value) : value;
}

/** Replaces the parts of `copy` by copies. So far it shares them with `value`, or is empty. */
function finish(value: object, copy: object, copied: (part: unknown) => unknown): void {
  if (Array.isArray(copy) && copy.length > SEARCHED_ARRAY) {
    for (let i = 0; i < copy.length; i += 1) if (typeof copy[i] === "object") copy[i] = copied(copy[i]);
  } else if (copy instanceof Map) {
    for (const [key, part] of value as Map<unknown, unknown>) copy.set(copied(key), copied(part));
  } else if (copy instanceof Set) {
    for (const part of value as Set<unknown>) copy.add(copied(part));
  } else if (!ArrayBuffer.isView(copy) && !(copy instanceof Date)) {
    for (const key of Object.keys(copy)) {
      const part = (copy as Fields)[key];
      if (typeof part === "object") (copy as Fields)[key] = copied(part);
    }
  }
}

/** Copies the properties of an error and of its causes, but keeps the error objects themselves. */
export function copyOfThrown(thrown: unknown): unknown {
  if (!(thrown instanceof Error)) return copyOf(thrown);
  const seen = new Set<Error>();
  for (let error: unknown = thrown; error instanceof Error && !seen.has(error); error = error.cause) {
    seen.add(error);
    // `cause` is not enumerable.
    const keys = Object.hasOwn(error, "cause") ? [...Object.keys(error), "cause"] : Object.keys(error);
    for (const key of keys) copyField(error as unknown as Fields, key);
  }
  return thrown;
}

function copyField(fields: Fields, key: string): void {
  try {
    fields[key] = copyOf(fields[key]);
  } catch {
    // The property is read-only, so whoever catches the error cannot change it either.
  }
}
