// With one shard, a caller gets errors and results with their own classes, which no record can carry. The leader logs a
// plain form, and what is needed to run the command again. The caller's node does that on a copy, with its own program,
// and uses what it gets if that agrees with the plain form (O4).
import { bytesEqual } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { StateNotWritable } from "../../../library/for-products/errors.js";
import {
  copyOf,
  FOREIGN,
  flawOf,
  kindOf,
  OBJECT,
  stateBytes,
  stateIn,
} from "../../../library/for-products/machines.js";
import { decodeObject, encodeObject } from "../../store/records.js";
import type { Rerun } from "../batch.js";
import { type CatalogEntry, shapeOf } from "../catalog.js";
import {
  decodeRefusal,
  type EncodedValue,
  encodeRefusal,
  encodeValue,
  memoryFor,
  refusalFields,
} from "../formats/value.js";
import { randomFrom } from "../seeds.js";
import type { Original } from "../tasks.js";
import { wishesFrom } from "./command-context.js";
import { type Done, type Invocation, invoke, NO_ALARMS } from "./commands.js";
import type { Program } from "./run.js";

/** It is part of one entry of the log. */
const MOST_RESULT_BYTES = 16 << 20;

/** Whether a record has all of it. */
export function isPlainData(value: unknown): boolean {
  if (typeof value !== "object") return typeof value !== "function" && typeof value !== "symbol";
  const parts = new Set<unknown>([value]);
  // The set grows meanwhile.
  for (const part of parts) {
    if (typeof part !== "object" || part === null) continue;
    const kind = kindOf(part);
    if (flawOf(part, kind) !== null) return false;
    if (kind === OBJECT && Object.getPrototypeOf(part) !== Object.prototype) return false;
    for (const inner of partsOf(part)) {
      if (typeof inner === "function" || typeof inner === "symbol") return false;
      if (typeof inner === "object") parts.add(inner);
    }
  }
  return true;
}

function partsOf(value: object): Iterable<unknown> {
  if (value instanceof Map) return [...value.keys(), ...value.values()];
  if (value instanceof Set) return value;
  return ArrayBuffer.isView(value) ? [] : Object.values(value);
}

/**
 * Instances of classes become what their `toJSON` returns, or objects with their fields, and functions are left out.
 */
function plainFormOf(value: unknown, copies = new Map<object, unknown>()): unknown {
  if (typeof value === "function" || typeof value === "symbol") return undefined;
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  // What contains itself is cut off there.
  copies.set(value, undefined);
  const plain = (part: unknown): unknown => plainFormOf(part, copies);
  const copy = shallowPlainForm(value, plain);
  copies.set(value, copy);
  return copy;
}

function shallowPlainForm(value: object, plain: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, plain);
  if (value instanceof Map) return new Map(Array.from(value, ([key, part]) => [plain(key), plain(part)]));
  if (value instanceof Set) return new Set(Array.from(value, plain));
  if (value instanceof Date) return new Date(value);
  if (value instanceof Error) return refusalFields(value);
  if (value instanceof Uint8Array && kindOf(value) !== FOREIGN) return value;
  if ("toJSON" in value && typeof value.toJSON === "function") return plain(value.toJSON());
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, plain(part)]));
}

/** Encodes the value, or its plain form if it has more than a record can hold. */
export function encodePlainly<Encoded>(value: unknown, encode: (plain: unknown) => Encoded): Encoded {
  try {
    return encode(value);
  } catch (error) {
    if (!(error instanceof TypeError && error.cause instanceof StateNotWritable)) throw error;
    return encode(plainFormOf(value));
  }
}

export function encodeAnswer(answer: unknown): EncodedValue {
  return encodePlainly(answer, (plain) => encodeValue(plain, "the answer to a query"));
}

export function encodePlainForm(result: unknown): EncodedValue {
  return encodeCallResult(plainFormOf(result));
}

export function encodeCallResult(result: unknown): EncodedValue {
  const encoded = encodeValue(result, "the result of a command");
  if (memoryFor(encoded) <= MOST_RESULT_BYTES) return encoded;
  throw new RangeError("the result of a command would be larger than the limit of 16 MiB: use a query");
}

/** The plain form does not show what an instance keeps to itself, such as a random id that is in the state too. */
export function sumOf({ record, wishes }: Done): number {
  return crc32(stateBytes([record, wishes.effects, wishes.messages]));
}

export function classNameOf(thrown: unknown): string | null {
  return thrown instanceof Error ? thrown.constructor.name : null;
}

/** `entry` and `record` are from before the command. Null if this program does something else than the leader's did. */
export function originalOf(
  program: Program,
  entry: CatalogEntry,
  invocation: Invocation,
  record: Uint8Array | null,
  { now, seed, className, sumAfter }: Rerun,
  outcome: EncodedValue,
): Original | null {
  const object = record && decodeObject(record);
  const state = object?.state ?? (stateIn(entry.initial) as object);
  const run = { program, now, random: randomFrom(seed ?? [0, 0, 0, 0]), isLogged: false };
  const isOutcome = (encoded: EncodedValue): boolean =>
    encoded instanceof Uint8Array && outcome instanceof Uint8Array
      ? bytesEqual(encoded, outcome)
      : encoded === outcome;
  try {
    const wishes = wishesFrom(object?.alarms ?? NO_ALARMS, 0);
    const result = invoke(run, invocation, state, wishes, (work) => work());
    const after = wishes.isRemoved
      ? null
      : encodeObject({ shape: shapeOf(entry), alarms: wishes.alarms, state });
    const isSame = sumOf({ record: after, wishes }) === sumAfter && isOutcome(encodePlainForm(result));
    return isSame ? { isRefusal: false, value: copyOf(result) } : null;
  } catch (thrown) {
    if (isOutcome(encodeRefusal(thrown))) return { isRefusal: true, value: thrown };
    if (className === null || classNameOf(thrown) !== className) return null;
    // Its message may have the time of day, or a random number.
    for (const [name, field] of Object.entries(decodeRefusal(outcome as Uint8Array)))
      if (Reflect.get(thrown as Error, name) !== field) Reflect.set(thrown as Error, name, field);
    return { isRefusal: true, value: thrown };
  }
}
