// Runs the call of a program: at most once for its ticket, and at most once for its `once`. A refusal is an outcome
// like any other.
import { limitedBytes, resultIdOf } from "../../store/records.js";
import type { Call, RoutedCall } from "../operations.js";
import { type Packed, pack, refusalRecord, resultRecord, unpack } from "../outcomes.js";
import { encodePlainly } from "./classes.js";
import { type Done, prepare, runCommand } from "./commands.js";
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

/** For a logged call without a ticket, whose caller's node runs the command itself. */
export const AS_THEY_ARE: Endings<unknown> = {
  repeated: (record) => unpack(record),
  returned: (result) => result,
  refused(thrown) {
    throw thrown;
  },
};

const packedResult = (result: unknown): Packed => pack(result, "the result of a command", limitedBytes);
const keptRecord = (result: unknown): Uint8Array => resultRecord(result, "the result of a call with once");

/** With shards, an outcome is only what can be sent to another node. */
export const PACKED: Endings<Packed> = {
  repeated: (record) => record.slice(),
  returned: (result) => encodePlainly(result, packedResult),
  refused: refusalRecord,
};

/** Synod 0.4.0 refuses a command whose result has a class, and its logs must give the same state. */
const PACKED_AS_LOGGED: Endings<Packed> = { ...PACKED, returned: packedResult };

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
    if (resultId !== null) keepResult(run, id, once, resultId, refusalRecord(error));
    return endings.refused(error);
  }
}

/** A logged call that may arrive several times, through any member. Also throws `Forgotten`. */
export function runRouted(run: Run, { ticket, call }: RoutedCall): Packed {
  return run.draft.sessions.once(ticket, run.now, () => runCall(run, call, PACKED_AS_LOGGED));
}
