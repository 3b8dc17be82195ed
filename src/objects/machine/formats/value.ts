// Arguments, results and refusals, encoded to be kept for a repetition or sent to another node. Refusals are kept too:
// otherwise a delayed first attempt could succeed after the caller was told that the second was refused.
import { messageOf } from "../../../base/thrown.js";
import { StateNotWritable } from "../../../library/for-products/errors.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import { encodeLimited } from "../../store/records.js";

const MOST_TEXT = 4096;
/** About what a waiting call takes in memory, apart from its argument. */
const CALL_BYTES = 1024;

/** A released format. */
type Outcome = readonly [isRefusal: false, result: unknown] | readonly [isRefusal: true, error: object];

/** A record, or else a simple value, which stands for itself and needs no encoding. */
export type EncodedValue = Uint8Array | string | number | boolean | null | undefined;

/** Throws if the result cannot be kept. `what` begins the message. */
export function encodeResult(result: unknown, what: string, encode = encodeLimited): Uint8Array {
  try {
    return encode([false, result] satisfies Outcome, what);
  } catch (cause) {
    if (!(cause instanceof StateNotWritable)) throw cause;
    throw new TypeError(`${what} may contain only what a state may: no functions or classes`, { cause });
  }
}

/** Throws like `encodeResult`, but has no limit by default. */
export function encodeValue(
  value: unknown,
  what: string,
  encode: typeof encodeLimited = stateBytes,
): EncodedValue {
  if (value === undefined || value === null || typeof value === "number" || typeof value === "boolean")
    return value;
  return typeof value === "string" && value.length <= MOST_TEXT
    ? value
    : encodeResult(value, `with shards, ${what}`, encode);
}

/** Estimates how many bytes a waiting call with this argument or outcome takes. */
export function memoryFor(encoded: EncodedValue): number {
  return CALL_BYTES + (typeof encoded === "string" || encoded instanceof Uint8Array ? encoded.length : 0);
}

export function encodeRefusal(thrown: unknown): Uint8Array {
  return stateBytes([true, refusalFields(thrown)] satisfies Outcome);
}

/** An error as data: its message, its name, and the fields that are not objects, such as `code`. */
export interface ErrorFields {
  readonly message: string;
  readonly [field: string]: string | number | boolean | undefined;
}

/** Never throws. */
export function refusalFields(thrown: unknown): ErrorFields {
  const error: Record<string, unknown> = {};
  if (thrown instanceof Error) error.name = thrown.name;
  if (typeof thrown === "object" && thrown !== null)
    for (const key of Object.keys(thrown)) error[key] = Object.getOwnPropertyDescriptor(thrown, key)?.value;
  error.message = messageOf(thrown);
  for (const [key, value] of Object.entries(error)) {
    if (typeof value === "string") error[key] = value.slice(0, MOST_TEXT);
    else if (typeof value !== "number" && typeof value !== "boolean") delete error[key];
  }
  return error as ErrorFields;
}

/** Returns the result, or throws what `wrap` makes of the refusal. */
export function decodeValue(encoded: EncodedValue, wrap?: (refusal: Error) => Error): unknown {
  if (!(encoded instanceof Uint8Array)) return encoded;
  const [isRefusal, value] = stateIn(encoded) as Outcome;
  if (!isRefusal) return value;
  const refusal = Object.assign(new Error(), value);
  throw wrap?.(refusal) ?? refusal;
}

export function isRefusal(record: Uint8Array): boolean {
  return (stateIn(record) as Outcome)[0];
}

/** The inverse of `encodeRefusal`. */
export function decodeRefusal(record: Uint8Array): Error {
  const [, fields] = stateIn(record) as Outcome;
  return Object.assign(new Error(), fields);
}
