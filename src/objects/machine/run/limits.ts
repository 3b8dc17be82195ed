// Calls the program within the time limit of its task (O5). Rule: a command that has hit the final limit gets only the
// short one for a while, or many objects with the same bug would keep their shard busy for good (O12).

import { Overloaded } from "../../../library/for-products/errors.js";
import { stateBytes } from "../../../library/for-products/machines.js";
import { STOPPED_PREFIX } from "../../store/message-records.js";
import { typeIn } from "../ids.js";
import type { WorkName } from "../tasks.js";
import { TookTooLong, within } from "../time-limit.js";
import { hasTimedOut } from "./failures.js";
import { LONGEST_RETRY_MS, NeedsMoreTime, NotRun, type Run } from "./run.js";

/** In final limits: so an endless command takes, with its second chance, a seventh of its shard's time. */
const CURBED_LIMITS = 12;

/** The run for an alarm or a message that has failed before. */
export function retrying(run: Run, work: WorkName): Run {
  return hasTimedOut(run, work) ? { ...run, isSecondChance: true } : run;
}

/** Calls a function of the program on a state of object `id`, within the time limit of `command`. */
export function limited<T>(run: Run, id: string, command: string, work: () => T): T {
  const limit = run.limitOf(id, command);
  if (limit === null) return work();
  const { program, draft, time } = run;
  const { shortMs, finalMs } = limit;
  const note = `${STOPPED_PREFIX}${typeIn(id)} ${command}`;
  const curbedForMs = (draft.row("notes", note)?.due ?? 0) - time;
  // A note from a wrong clock must not last for years.
  const isCurbed = !run.isSecondChance && curbedForMs > 0 && curbedForMs <= LONGEST_RETRY_MS;
  try {
    return within(program.stopwatch, isCurbed ? shortMs : (finalMs ?? shortMs), work);
  } catch (error) {
    if (!(error instanceof TookTooLong)) throw error;
    program.recording = program.recording.renewed();
    draft.reload(id);
    if (isCurbed) throw new NotRun(curbed(typeIn(id), command, shortMs));
    if (finalMs === null) throw new NeedsMoreTime();
    draft.put("notes", note, Math.ceil(time + CURBED_LIMITS * finalMs), stateBytes({}));
    throw error;
  }
}

function curbed(type: string, command: string, ms: number): Overloaded {
  return new Overloaded(
    `${command} of ${type} has lately hit the time limit, so for now it is stopped after ${ms} ms: correct it, or try again later`,
  );
}
