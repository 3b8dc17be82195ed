// Errors between threads. A structured clone would lose their class and `code`, and can fail on what a program throws.
import { decodeRefusal, encodeRefusal } from "../../machine/formats/value.js";
import { revived } from "../../machine/revived.js";

/** Causes can form a cycle. */
const MOST_CAUSES = 4;

export interface SentError {
  readonly record: Uint8Array;
  readonly stack: string | undefined;
  /** Those of `shareErrors`, by which `instanceof` recognizes Synod's classes. */
  readonly marks: readonly string[];
  readonly cause: SentError | undefined;
}

export function encodeError(thrown: unknown, causes = MOST_CAUSES): SentError {
  const { stack, cause } = Object(thrown) as Error;
  const marks: string[] = [];
  for (let owner = Object(thrown); owner !== null; owner = Object.getPrototypeOf(owner))
    marks.push(...Object.getOwnPropertySymbols(owner).flatMap((mark) => Symbol.keyFor(mark) ?? []));
  return {
    record: encodeRefusal(thrown),
    stack: typeof stack === "string" ? stack : undefined,
    marks: marks.filter((mark) => mark.startsWith("synod.")),
    cause: cause === undefined || causes === 0 ? undefined : encodeError(cause, causes - 1),
  };
}

export function decodeError({ record, stack, marks, cause }: SentError): Error {
  const error = revived(decodeRefusal(record));
  for (const mark of marks) Object.defineProperty(error, Symbol.for(mark), { value: true });
  return Object.assign(error, { stack }, cause && { cause: decodeError(cause) });
}

/** Converts the `error` of an event or of a line of the log, if it has one. */
export function withError<Fields extends object>(fields: Fields, convert: (error: never) => unknown): Fields {
  return "error" in fields && fields.error !== undefined
    ? { ...fields, error: convert(fields.error as never) }
    : fields;
}
