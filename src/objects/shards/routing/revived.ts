// Gives an error from another node or thread its class again, if it is one that every program has.
import {
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
} from "../../../library/replica/calls/errors.js";
import { ObjectFailed } from "../../machine/object-failed.js";

const CLASSES = new Map<string, { readonly prototype: object }>(
  Object.entries({
    CommandTooLarge,
    NoSpace,
    OutcomeUnknown,
    Overloaded,
    ObjectFailed,
    TypeError,
    RangeError,
  }),
);

export function revived(error: Error): Error {
  return Object.setPrototypeOf(error, (CLASSES.get(error.name) ?? Error).prototype);
}
