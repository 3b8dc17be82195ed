// The error for a call of a command that the leader's release does not have, as during a rollback.
import { Unavailable } from "../../library/for-products/errors.js";

export function missingCommand(type: string, command: string): Unavailable {
  const error = new Unavailable(`the leader's program has no command ${command} of ${type}`);
  return Object.assign(error, { missingCommand: command });
}

/** Whether the same call may succeed in a moment. A missing command takes a deploy, so the caller is told at once. */
export function mayPass(error: unknown): error is Unavailable {
  return error instanceof Unavailable && !("missingCommand" in error);
}
