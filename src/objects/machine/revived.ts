// Gives an error from another node or thread its class again, if it is one that every program has.
import {
  CommandRefused,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../library/for-products/errors.js";
import { ObjectFailed } from "./object-failed.js";

const CLASSES = new Map<string, { readonly prototype: object }>(
  Object.entries({
    CommandTooLarge,
    NoSpace,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
    ObjectFailed,
    TypeError,
    RangeError,
  }),
);

export function revived(error: Error): Error {
  return Object.setPrototypeOf(error, (CLASSES.get(error.name) ?? Error).prototype);
}

/** The error for a caller whose command threw `refusal` elsewhere. */
export function refused(refusal: Error): CommandRefused {
  return new CommandRefused(refusal.message, { cause: revived(refusal) });
}
