// Errors between threads. A structured clone would lose their class and `code`, and can fail on what a program throws.
import { isError, messageOf } from "../../base/thrown.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import {
  MachineMismatch,
  NotLeading,
  StateClosed,
  StateCorrupt,
  StateNotWritable,
} from "../machine/machine.js";
import { ListenError } from "../node/network/listen-error.js";
import {
  Closed,
  CommandRefused,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../replica/calls/errors.js";
import { MemberError, MemberRemoved } from "../replica/members/member-error.js";
import { BadBackup } from "../replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../wal/data-directory-error.js";

/** Causes can form a cycle. */
const MOST_CAUSES = 4;

/** By the `name` of their errors. */
export type ErrorClasses = Readonly<Record<string, { readonly prototype: object }>>;

const CLASSES: ErrorClasses = {
  BadBackup,
  CertificateError,
  Closed,
  CommandRefused,
  CommandTooLarge,
  DataDirectoryError,
  ListenError,
  MachineMismatch,
  MemberError,
  MemberRemoved,
  NoSpace,
  NotLeading,
  OutcomeUnknown,
  Overloaded,
  RangeError,
  StateClosed,
  StateCorrupt,
  StateNotWritable,
  TypeError,
  Unavailable,
};

export interface SentError {
  readonly name: string;
  readonly message: string;
  /** Its own properties that are texts, numbers or booleans, such as `code`. */
  readonly fields: Readonly<Record<string, unknown>>;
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
    name: isError(thrown) && typeof thrown.name === "string" ? thrown.name : "Error",
    message: messageOf(thrown),
    fields: plainFieldsOf(thrown),
    stack: typeof stack === "string" ? stack : undefined,
    marks: marks.filter((mark) => mark.startsWith("synod.")),
    cause: cause === undefined || causes === 0 ? undefined : encodeError(cause, causes - 1),
  };
}

/** It calls no getter, which could throw. */
function plainFieldsOf(thrown: unknown): SentError["fields"] {
  if (typeof thrown !== "object" || thrown === null) return {};
  const entries = Object.keys(thrown).map((key) => [
    key,
    Object.getOwnPropertyDescriptor(thrown, key)?.value,
  ]);
  return Object.fromEntries(
    entries.filter(([, value]) => ["string", "number", "boolean"].includes(typeof value)),
  );
}

/** `ofProduct` has the classes that the library does not know. */
export function decodeError(sent: SentError, ofProduct: ErrorClasses = {}): Error {
  const { name, message, fields, stack, marks, cause } = sent;
  const error = new Error(message, cause && { cause: decodeError(cause, ofProduct) });
  const classes = { ...CLASSES, ...ofProduct };
  if (Object.hasOwn(classes, name)) Object.setPrototypeOf(error, classes[name]!.prototype);
  if (error.name !== name) error.name = name;
  for (const mark of marks) Object.defineProperty(error, Symbol.for(mark), { value: true });
  return Object.assign(error, fields, { stack });
}

/** Converts the `error` of an event or of a line of the log, if it has one. */
export function withError<Fields extends object>(fields: Fields, convert: (error: never) => unknown): Fields {
  return "error" in fields && fields.error !== undefined
    ? { ...fields, error: convert(fields.error as never) }
    : fields;
}
