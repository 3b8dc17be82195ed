// Calls the program within the time limit of its task (O5). Rule: a command that has hit the final limit twice gets
// only the short one for a while, or many objects with the same bug would keep their shard busy for good (O12). One
// timeout proves nothing, because the whole machine may have been paused.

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
/** A timeout is remembered for longer than that, so that the first one after a curb brings it back. */
const REMEMBERED_LIMITS = 2 * CURBED_LIMITS;

/** The run for an alarm or a message that has failed before. */
export function retrying(run: Run, work: WorkName): Run {
  return hasTimedOut(run, work) ? { ...run, isSecondChance: true } : run;
}

/** Calls a function of the program on a state of object `id`, within the time limit of `command`. */
export function limited<T>(run: Run, id: string, command: string, work: () => T): T {
  const limit = run.limitOf(id, command);
  if (limit === null) return work();
  const { program, draft } = run;
  const { shortMs, finalMs } = limit;
  const isCurbed = !run.isSecondChance && isCurbedNow(run, id, command);
  try {
    const result = within(program.stopwatch, isCurbed ? shortMs : (finalMs ?? shortMs), work);
    // The same work has now ended in time, so its timeout was not the command's fault.
    if (run.isSecondChance) draft.delete("notes", timeoutNoteOf(id, command));
    return result;
  } catch (error) {
    if (!(error instanceof TookTooLong)) throw error;
    program.recording = program.recording.renewed();
    draft.reload(id);
    if (isCurbed) throw new NotRun(curbed(typeIn(id), command, shortMs));
    if (finalMs === null) throw new NeedsMoreTime();
    const timeoutNote = timeoutNoteOf(id, command);
    if (isInForce(run, timeoutNote)) keepNote(run, curbNoteOf(id, command), CURBED_LIMITS * finalMs);
    keepNote(run, timeoutNote, REMEMBERED_LIMITS * finalMs);
    throw error;
  }
}

export function isCurbedNow(run: Run, id: string, command: string): boolean {
  return isInForce(run, curbNoteOf(id, command));
}

function curbNoteOf(id: string, command: string): string {
  return `${STOPPED_PREFIX}${typeIn(id)} ${command}`;
}

/** Synod 0.7.0 takes it for the curb of a command that does not exist, and so it needs no protocol version. */
function timeoutNoteOf(id: string, command: string): string {
  return `${curbNoteOf(id, command)}\nonce`;
}

function keepNote({ draft, time }: Run, note: string, ms: number): void {
  draft.put("notes", note, Math.ceil(time + Math.min(ms, LONGEST_RETRY_MS - 1)), stateBytes({}));
}

function isInForce({ draft, time }: Run, note: string): boolean {
  const leftMs = (draft.row("notes", note)?.due ?? 0) - time;
  // A note from a wrong clock must not last for years.
  return leftMs > 0 && leftMs <= LONGEST_RETRY_MS;
}

function curbed(type: string, command: string, ms: number): Overloaded {
  return new Overloaded(
    `${command} of ${type} has lately hit the time limit, so for now it is stopped after ${ms} ms: correct it, or try again later`,
  );
}
