// The notes on alarms, effects and messages that fail, so that an operator can find them. Synod 0.4.0 has none.
import { messageOf } from "../../../base/thrown.js";
import { failureIdOf, recordOf } from "../../store/message-records.js";
import type { Alarm } from "../../store/records.js";
import type { WorkName } from "../tasks.js";
import type { Run } from "./run.js";

const MOST_TEXT = 500;

export function noteFailure({ draft, isLogged }: Run, work: WorkName, thrown: unknown): void {
  if (isLogged) return;
  draft.put(
    "notes",
    failureIdOf(work),
    null,
    recordOf({ ...work, error: messageOf(thrown).slice(0, MOST_TEXT) }),
  );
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
    if (alarm.failures > 0 && !after.includes(alarm))
      forgetFailure(run, { kind: "alarm", object, id: alarm.command });
  }
}
