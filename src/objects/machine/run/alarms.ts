// Runs an object's first alarm. Rule: it is deleted in the same step, and if it fails it only gets a later time.
import { copyOf } from "../../../library/machine/copy.js";
import type { Alarm } from "../../store/records.js";
import { ObjectFailed } from "../object-failed.js";
import type { DueAlarm } from "../operations.js";
import { withAlarm } from "./command-context.js";
import { NO_ALARMS, prepare, runCommand } from "./commands.js";
import { noteFailure } from "./failures.js";
import { isInterruption, NotRun, type Run, retryAt } from "./run.js";

/** Returns what is to be reported. */
export function runAlarm(run: Run, { id, time: dueBy, only }: DueAlarm): ObjectFailed | null {
  // The leader's clock may have been set back during a migration.
  const time = Math.min(dueBy, run.now);
  const alarm = dueAlarm(run, { id, time, only });
  if (alarm === null) return null;
  const { command } = alarm;
  const others = (run.draft.get(id)?.alarms ?? NO_ALARMS).slice(1);
  try {
    prepare(run, id, command);
    runCommand(run, { id, command, argument: copyOf(alarm.argument), alarm: { others, time } }, () => {});
    return null;
  } catch (error) {
    if (isInterruption(error)) throw error;
    const cause = error instanceof NotRun ? error.cause : error;
    postpone(run, { id, time });
    noteFailure(run, { kind: "alarm", object: id, id: command }, cause);
    const isOfMigration = error instanceof NotRun && cause instanceof ObjectFailed;
    return isOfMigration ? cause : new ObjectFailed("ALARM_FAILED", id, `the alarm ${command}`, cause);
  }
}

/** Counts a failure of the object's first alarm, if it is due. */
export function postpone(run: Run, due: DueAlarm): void {
  const alarm = dueAlarm(run, due);
  const object = run.draft.get(due.id);
  if (alarm === null || object === null) return;
  const { failures } = alarm;
  const later: Alarm = { ...alarm, at: retryAt(due.time, failures), failures: failures + 1 };
  run.draft.putObject(due.id, { ...object, alarms: withAlarm(object.alarms, later) });
}

function dueAlarm({ draft }: Run, { id, time, only }: DueAlarm): Alarm | null {
  const alarm = draft.get(id)?.alarms[0];
  if (alarm === undefined || alarm.at > time) return null;
  return only === undefined || only === alarm.command ? alarm : null;
}
