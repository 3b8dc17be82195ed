// Finds a value for an error message, and says how a command would reach it.
import { describeKey, describeMapKey } from "../plain.js";
import { ARRAY, MAP, OBJECT, OBJECT_WITHOUT_PROTOTYPE, SET } from "../state-format.js";
import { kindOf } from "../storable.js";

/** A refusal must not take long, however large the state is. */
const MOST_VALUES = 50_000;

/** The shortest path from `root`, which is called `name`; null if it is not found soon. */
export function pathTo(value: unknown, root: unknown, name: string): string | null {
  const paths = new Map([[root, name]]);
  let left = MOST_VALUES;
  // The map grows meanwhile.
  for (const [holder, path] of paths) {
    if (paths.has(value)) break;
    for (const [part, pathOfPart] of partsOf(holder, path)) {
      if (part === value) return pathOfPart;
      if (typeof part === "object" && !paths.has(part)) paths.set(part, pathOfPart);
      left -= 1;
      if (left === 0) return null;
    }
  }
  return paths.get(value) ?? null;
}

function* partsOf(holder: unknown, path: string): Generator<[unknown, string]> {
  const kind = kindOf(holder);
  if (kind === ARRAY) {
    for (const [i, part] of (holder as unknown[]).entries()) yield [part, `${path}[${i}]`];
  } else if (kind === SET) {
    for (const part of holder as Set<unknown>) yield [part, `a value of ${path}`];
  } else if (kind === MAP) {
    for (const [key, part] of holder as Map<unknown, unknown>) {
      yield [key, `a key of ${path}`];
      yield [part, `${path}.get(${describeMapKey(key)})`];
    }
  } else if (kind === OBJECT || kind === OBJECT_WITHOUT_PROTOTYPE) {
    const fields = holder as Record<string, unknown>;
    for (const key of Reflect.ownKeys(fields)) {
      if (typeof key === "string")
        yield [Object.getOwnPropertyDescriptor(fields, key)?.value, path + describeKey(key)];
    }
  }
}
