// The notes on alarms, effects and messages that fail, so that an operator can find them. Synod 0.4.0 has none.
import { messageOf } from "../../../base/thrown.js";
import { type Failure, failureIdOf, noteOf, recordOf } from "../../store/message-records.js";
import type { Alarm } from "../../store/records.js";
import { ObjectFailed } from "../object-failed.js";
import type { WorkName } from "../tasks.js";
import { TookTooLong } from "../time-limit.js";
import type { Run } from "./run.js";

const MOST_TEXT = 500;

/** When work that is set aside is due: at the latest time of a `Date`. */
export const SET_ASIDE_UNTIL = 8.64e15;

/** Stands for the error of a command that has ended or frozen the processes that ran it. */
export class KilledLeaders extends Error {
  override readonly message = "leaders have died while they ran it, perhaps for lack of memory";
  readonly code = "KILLED_LEADERS";
}

export function isTimeout(thrown: unknown): boolean {
  return (thrown instanceof ObjectFailed ? thrown.cause : thrown) instanceof TookTooLong;
}

export function hasTimedOut({ draft, isLogged }: Run, work: WorkName): boolean {
  return !isLogged && noteOf<Failure>(draft, failureIdOf(work))?.hasTimedOut === true;
}

/**
 * Whether this error proves that an alarm or a message would harm other objects if it were retried (O12). One timeout
 * does not, because the whole machine may have stalled.
 */
export function setsAside(run: Run, work: WorkName, thrown: unknown): boolean {
  return thrown instanceof KilledLeaders || (isTimeout(thrown) && hasTimedOut(run, work));
}

export function errorTextOf(thrown: unknown): string {
  return messageOf(thrown).slice(0, MOST_TEXT);
}

export function noteFailure(run: Run, work: WorkName, thrown: unknown): void {
  if (run.isLogged) return;
  const isSetAside = setsAside(run, work, thrown);
  const failure: Failure = {
    ...work,
    error: errorTextOf(thrown),
    ...(isSetAside && { isSetAside }),
    ...(isTimeout(thrown) && { hasTimedOut: true }),
  };
  run.draft.put("notes", failureIdOf(work), null, recordOf(failure));
}

export function forgetFailure({ draft, isLogged }: Run, work: WorkName): void {
  if (!isLogged) draft.delete("notes", failureIdOf(work));
}

/** Of the object's alarms that have run, or were canceled or replaced. */
export function forgetAlarmFailures(
  run: Run,
  object: string,
  before: readonly Alarm[],
  after: readonly Alarm[],
): void {
  for (const alarm of before) {
    // The lists may come from two decodings of the object, so their alarms are compared by value.
    const stillFails = ({ command, failures }: Alarm): boolean => command === alarm.command && failures > 0;
    if (alarm.failures > 0 && !after.some(stillFails))
      forgetFailure(run, { kind: "alarm", object, id: alarm.command });
  }
}
