// The content of an object as a flat list, whatever its kind, so that it can be compared and put into another object.
import { ARRAY, BUFFER, BYTES, DATE, MAP, OBJECT, OBJECT_WITHOUT_PROTOTYPE, SET } from "../state-format.js";
import { flawOf, setField } from "../storable.js";

/** Keys and values alternate. A date has its time, and bytes have a copy of themselves. */
export type Content = readonly unknown[];

type Fields = Record<string, unknown>;
type Dated = { getTime(): number; setTime(time: number): void };

/** In the content of an array: an element that was never set. */
export const NOT_SET: unique symbol = Symbol("not set");
/** Each takes time in every snapshot, so a command cannot make more at once. */
export const MOST_HOLES = 1 << 20;
export const SPARSE = "is an array with too many elements that were never set: use a Map";

const { __lookupGetter__: getterOf } = Object.prototype as unknown as {
  __lookupGetter__(this: object, key: string): unknown;
};

export function isBytes(kind: number): boolean {
  return kind === BYTES || kind === BUFFER;
}

export function contentOf(value: unknown, kind: number): Content {
  const content: unknown[] = [];
  if (kind === OBJECT || kind === OBJECT_WITHOUT_PROTOTYPE) {
    const keys = Object.keys(value as object);
    for (let i = 0; i < keys.length; i += 1) content.push(keys[i], (value as Fields)[keys[i]!]);
  } else if (kind === ARRAY) {
    const list = value as unknown[];
    for (let i = 0, holes = 0; i < list.length && holes <= MOST_HOLES; i += 1) {
      const isSet = list[i] !== undefined || i in list;
      if (!isSet) holes += 1;
      content.push(isSet ? list[i] : NOT_SET);
    }
  } else if (kind === MAP) for (const [key, part] of value as Map<unknown, unknown>) content.push(key, part);
  else if (kind === SET) for (const part of value as Set<unknown>) content.push(part);
  else if (kind === DATE) content.push((value as Dated).getTime());
  // Bytes whose memory has been transferred cannot be read.
  else if (isBytes(kind))
    content.push(new Uint8Array((value as Uint8Array).length === 0 ? [] : (value as Uint8Array)));
  return content;
}

/** What a copy of `value` with this content would lack, such as "has a getter". Null if nothing. */
export function lossOf(value: unknown, kind: number, content: Content): string | null {
  if (kind === ARRAY && content.length < (value as unknown[]).length) return SPARSE;
  if (kind !== OBJECT && kind !== OBJECT_WITHOUT_PROTOTYPE) return flawOf(value, kind);
  for (let i = 0; i < content.length; i += 2) {
    if (getterOf.call(value as object, content[i] as string) !== undefined)
      return `has a getter named ${JSON.stringify(content[i])}`;
  }
  if (2 * Reflect.ownKeys(value as object).length === content.length) return null;
  return flawOf(value, kind) ?? "has a property that is not enumerable";
}

/** Bytes never count as the same: writing them again is faster than comparing them. */
export function isSame(one: Content, other: Content): boolean {
  if (one.length !== other.length) return false;
  for (let i = 0; i < one.length; i += 1) if (!Object.is(one[i], other[i])) return false;
  return true;
}

/** `target` must be empty, unless it is a date or bytes. */
export function fill(target: object, kind: number, content: Content): void {
  if (kind === ARRAY) {
    const list = target as unknown[];
    list.length = content.length;
    for (let i = 0; i < content.length; i += 1) if (content[i] !== NOT_SET) list[i] = content[i];
  } else if (kind === MAP) {
    for (let i = 0; i < content.length; i += 2) Map.prototype.set.call(target, content[i], content[i + 1]);
  } else if (kind === SET) for (const part of content) Set.prototype.add.call(target, part);
  else if (kind === DATE) (target as Dated).setTime(content[0] as number);
  else if (isBytes(kind)) (target as Uint8Array).set(content[0] as Uint8Array);
  else for (let i = 0; i < content.length; i += 2) setField(target, content[i] as string, content[i + 1]);
}

/** Gives an object of the program an earlier content, as far as it allows that. */
export function refill(target: object, kind: number, content: Content): void {
  if (kind === MAP || kind === SET) (kind === MAP ? Map : Set).prototype.clear.call(target);
  else if (isBytes(kind)) {
    const { length } = target as Uint8Array;
    if (length === 0 || length !== (content[0] as Uint8Array).length) return;
  } else if (kind !== DATE) {
    if (!Object.isExtensible(target)) return;
    const isEmptied =
      kind === ARRAY
        ? Reflect.set(target, "length", 0)
        : Object.keys(target).every((key) => Reflect.deleteProperty(target, key));
    if (!isEmptied) return;
  }
  fill(target, kind, content);
}
