// Turns the arguments of `function` and `aggregate` into functions for the engine.
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { Aggregate, Scalar } from "../../engine/user-functions.js";
import {
  booleanOption,
  checkText,
  fitsInteger,
  functionOption,
  optionsOf,
  shownOf,
  storedOf,
} from "./values.js";

type Options = Readonly<Record<string, unknown>>;

const MAX_PARAMETERS = 100;
const MAX_NAME_BYTES = 255;

export function scalarOf(name: unknown, given: unknown, call: unknown, hasSafeIntegers: boolean): Scalar {
  checkText(name);
  if (typeof call !== "function") throw new TypeError("Expected last argument to be a function");
  const options = optionsOf(given ?? {});
  const shown = argumentsFor(options, hasSafeIntegers);
  return {
    ...signatureOf(name, options, call.length),
    call: (values) => resultOf(name, call(...shown(values))),
  };
}

export function aggregateOf(name: unknown, given: unknown, hasSafeIntegers: boolean): Aggregate {
  checkText(name);
  const options = optionsOf(given);
  const step = functionOption(options, "step");
  if (step === null) throw new TypeError('Missing required option "step"');
  const inverse = functionOption(options, "inverse");
  const result = functionOption(options, "result");
  const start = "start" in options ? options.start : null;
  const shown = argumentsFor(options, hasSafeIntegers);
  const folding =
    (fold: typeof step): Aggregate["step"] =>
    (total, values) => {
      const next = fold(total, ...shown(values));
      return next === undefined ? total : next;
    };
  return {
    ...signatureOf(name, options, Math.max(step.length, inverse?.length ?? 0, 1) - 1),
    start: () => (typeof start === "function" ? start() : start),
    step: folding(step),
    inverse: inverse && folding(inverse),
    result: (total) => resultOf(name, result === null ? total : result(total)),
  };
}

function signatureOf(name: string, options: Options, declared: number): Omit<Scalar, "call"> {
  if (name === "") throw new TypeError("User-defined function name cannot be an empty string");
  if (Buffer.byteLength(name) > MAX_NAME_BYTES || name.includes("\0"))
    throw new RangeError(`a function name can have up to ${MAX_NAME_BYTES} bytes, and must not contain NUL`);
  booleanOption(options, "directOnly");
  const parameters = booleanOption(options, "varargs") ? -1 : declared;
  if (!Number.isInteger(parameters) || parameters < -1 || parameters > MAX_PARAMETERS)
    throw new RangeError(`User-defined functions cannot have more than ${MAX_PARAMETERS} arguments`);
  return {
    name: name.replace(/[A-Z]/g, (letter) => letter.toLowerCase()),
    parameters,
    isDeterministic: booleanOption(options, "deterministic"),
  };
}

function argumentsFor(options: Options, byDefault: boolean): (values: StoredValue[]) => unknown[] {
  const hasSafeIntegers = booleanOption(options, "safeIntegers", byDefault);
  return (values) => values.map((value) => shownOf(value, hasSafeIntegers));
}

function resultOf(name: string, result: unknown): StoredValue {
  const stored = storedOf(result);
  if (stored === undefined) throw new TypeError(`User-defined function ${name}() returned an invalid value`);
  if (typeof stored === "bigint" && !fitsInteger(stored))
    throw new RangeError(`User-defined function ${name}() returned a bigint that was too big`);
  return stored;
}
