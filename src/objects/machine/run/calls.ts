// Runs the call of a program: at most once for its ticket, and at most once for its `once`. A refusal is an outcome
// like any other.
import { limitedBytes, resultIdOf } from "../../store/records.js";
import type { Call } from "../operations.js";
import { type Packed, pack, refusalRecord, resultRecord } from "../outcomes.js";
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

export const packedResult = (result: unknown): Packed =>
  pack(result, "the result of a command", limitedBytes);
const keptRecord = (result: unknown): Uint8Array => resultRecord(result, "the result of a call with once");

/** With shards, an outcome is only what can be sent to another node. */
export const PACKED: Endings<Packed> = {
  repeated: (record) => record.slice(),
  returned: (result) => encodePlainly(result, packedResult),
  refused: refusalRecord,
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
    if (resultId !== null) keepResult(run, id, once, resultId, refusalRecord(error));
    return endings.refused(error);
  }
}
