// Runs the call of a program: at most once for its ticket, and at most once for its `once`. A refusal is an outcome
// like any other.
import { Overloaded } from "../../../library/for-products/errors.js";
import { encodeLimited, resultIdOf } from "../../store/records.js";
import { type EncodedValue, encodeRefusal, encodeResult, encodeValue } from "../formats/value.js";
import type { Call } from "../operations.js";
import { TookTooLong } from "../time-limit.js";
import { encodePlainly } from "./classes.js";
import { type Done, prepare, runCommand } from "./commands.js";
import { isCurbedNow } from "./limits.js";
import { keepResult, keptResult } from "./pins.js";
import { isInterruption, NotRun, type Run } from "./run.js";

/** What a caller makes of the ways in which a call can end. */
export interface Endings<T> {
  /** An earlier call with the same `once` had this outcome. */
  repeated(record: Uint8Array): T;
  /** If it throws, the command is refused. */
  returned(result: unknown, done: Done): T;
  refused(thrown: unknown): T;
}

export const encodeLimitedResult = (result: unknown): EncodedValue =>
  encodeValue(result, "the result of a command", encodeLimited);
const keptRecord = (result: unknown): Uint8Array => encodeResult(result, "the result of a call with once");

/** With shards, an outcome is only what can be sent to another node. */
export const ENCODED: Endings<EncodedValue> = {
  repeated: (record) => record.slice(),
  returned: (result) => encodePlainly(result, encodeLimitedResult),
  refused: encodeRefusal,
};

/** Throws `NotRun`, and interruptions. */
export function runCall<T>(run: Run, { id, command, once, argument }: Call, endings: Endings<T>): T {
  const resultId = once === "" ? null : resultIdOf(id, command, once);
  const first = resultId === null ? null : keptResult(run, resultId);
  if (first !== null) return endings.repeated(first);
  prepare(run, id, command);
  try {
    return runCommand(run, { id, command, argument }, (result, done) => {
      const ending = endings.returned(result, done);
      if (resultId !== null)
        keepResult(
          run,
          id,
          once,
          resultId,
          run.isLogged ? keptRecord(result) : encodePlainly(result, keptRecord),
        );
      return ending;
    });
  } catch (error) {
    if (isInterruption(error) || error instanceof NotRun) throw error;
    // The refusal would be kept for all later calls with this `once`, and one timeout proves nothing (O12).
    if (resultId !== null && error instanceof TookTooLong && !isCurbedNow(run, id, command))
      throw new NotRun(
        new Overloaded(
          `${command} has hit the time limit, perhaps because its machine was paused: try again`,
        ),
      );
    if (resultId !== null) keepResult(run, id, once, resultId, encodeRefusal(error));
    return endings.refused(error);
  }
}
