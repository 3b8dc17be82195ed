// Compares two values by content, and says where they differ. Each object is visited once for each that it is compared
// with, so cycles end.
import { bytesEqual } from "../../base/bytes.js";
import { describeKey, isPlain } from "./plain.js";

type Fields = Record<string, unknown>;

const MISSING = Symbol("missing");

/** Returns up to `most` paths, such as `.users[0].name`. Maps and sets are compared in their order, objects are not. */
export function differingPaths(one: unknown, other: unknown, most = 10): string[] {
  const paths: string[] = [];
  const compared = new Map<object, Set<object>>();
  const pairs: [unknown, unknown, string][] = [[one, other, ""]];
  // No recursion, because a linked list may be long. The list grows meanwhile.
  for (const [a, b, path] of pairs) {
    if (paths.length >= most) break;
    if (!isObject(a) && Object.is(a, b)) continue;
    if (!isObject(a) || !isObject(b) || !isAlike(a, b)) {
      paths.push(path === "" ? "its root" : path);
      continue;
    }
    const partners = compared.get(a) ?? new Set();
    if (partners.has(b)) continue;
    compared.set(a, partners.add(b));
    const left = partsOf(a);
    const right = partsOf(b);
    for (const key of new Set([...Object.keys(left), ...Object.keys(right)])) {
      const [here, there] = [left, right].map((parts) => (Object.hasOwn(parts, key) ? parts[key] : MISSING));
      if (isObject(here) || !Object.is(here, there))
        pairs.push([here, there, path + (Array.isArray(left) ? `[${key}]` : describeKey(key))]);
    }
  }
  return paths;
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Whether only their parts can still differ. Instances of classes may have hidden state, so they always differ. */
function isAlike(a: object, b: object): boolean {
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Date) return Object.is(a.getTime(), (b as Date).getTime());
  if (ArrayBuffer.isView(a)) return bytesEqual(bytesOf(a), bytesOf(b as ArrayBufferView));
  if (Array.isArray(a)) return a.length === (b as unknown[]).length;
  return a instanceof Map || a instanceof Set ? a.size === (b as Set<unknown>).size : isPlain(a);
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

function partsOf(value: object): Fields {
  if (value instanceof Map || value instanceof Set) return [...value] as unknown as Fields;
  return ArrayBuffer.isView(value) ? {} : (value as Fields);
}
