// The bytes of objects and effects in the database, and the ids of results. They are a released format, in which
// fields have positions instead of names; no other file knows these positions.
import { stateBytes, stateBytesUpTo, stateIn } from "../../library/for-products/machines.js";

/** The limit for an object with its alarms, for a result that is kept, and for the argument of an effect. */
const MOST_BYTES = 1 << 20;

export interface Alarm {
  readonly command: string;
  /** When it is due, in milliseconds since 1970. */
  readonly at: number;
  /** How often it has thrown. */
  readonly failures: number;
  readonly argument: unknown;
}

export interface ObjectValue {
  /** The last migration that the state has, or 1. */
  readonly shape: number;
  /** By time. */
  readonly alarms: readonly Alarm[];
  readonly state: object;
}

export interface Effect {
  /** The id of the object whose command has asked for it. */
  readonly object: string;
  readonly name: string;
  /** How often it has thrown. */
  readonly failures: number;
  readonly argument: unknown;
}

type AlarmFields = readonly [command: string, at: number, failures: number, argument: unknown];
type ObjectFields = readonly [shape: number, state: object, ...alarms: AlarmFields[]];
type EffectFields = readonly [object: string, name: string, failures: number, argument: unknown];
type ResultIdFields = readonly [object: string, command: string, once: string];

/** Throws a `RangeError` if the value is too large. `what` begins its message. */
export function encodeLimited(value: unknown, what: string): Uint8Array {
  const bytes = stateBytesUpTo(value, MOST_BYTES);
  if (bytes !== null) return bytes;
  throw new RangeError(
    `${what} would be larger than the limit of 1 MiB: spread the data over several objects`,
  );
}

/** With `encodeLimited` as `encode`, it throws if the object is too large. */
export function encodeObject(
  { shape, state, alarms }: ObjectValue,
  encode: typeof encodeLimited = stateBytes,
): Uint8Array {
  return encode([shape, state, ...alarms.map(encodeAlarm)] satisfies ObjectFields, "the object");
}

function encodeAlarm({ command, at, failures, argument }: Alarm): AlarmFields {
  return [command, at, failures, argument];
}

export function decodeObject(record: Uint8Array): ObjectValue {
  const [shape, state, ...alarms] = stateIn(record) as ObjectFields;
  return { shape, state, alarms: alarms.map(decodeAlarm) };
}

function decodeAlarm([command, at, failures, argument]: AlarmFields): Alarm {
  return { command, at, failures, argument };
}

/** With `encodeLimited` as `encode`, it throws if the argument is too large. */
export function encodeEffect(
  { object, name, failures, argument }: Effect,
  encode: typeof encodeLimited = stateBytes,
): Uint8Array {
  return encode([object, name, failures, argument] satisfies EffectFields, `the argument of ${name}`);
}

export function decodeEffect(record: Uint8Array): Effect {
  const [object, name, failures, argument] = stateIn(record) as EffectFields;
  return { object, name, failures, argument };
}

/** Under which the result of a call with `once` is kept. */
export function resultIdOf(object: string, command: string, once: string): string {
  return JSON.stringify([object, command, once] satisfies ResultIdFields);
}

/** How the ids of the results of a type's objects begin. */
export function resultPrefixOf(type: string): string {
  return `["${type}/`;
}

/** The id of the object that was called. */
export function objectOfResult(resultId: string): string {
  const [object] = JSON.parse(resultId) as ResultIdFields;
  return object;
}
