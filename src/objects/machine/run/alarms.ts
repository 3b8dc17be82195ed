// Runs an object's first alarm. Rule: it is deleted in the same step, and if it fails it only gets a later time.
import { copyOf } from "../../../library/for-products/machines.js";
import type { Alarm } from "../../store/records.js";
import { ObjectFailed, SET_ASIDE } from "../object-failed.js";
import type { DueAlarm } from "../operations.js";
import type { WorkName } from "../tasks.js";
import { withAlarm } from "./command-context.js";
import { NO_ALARMS, prepare, runCommand } from "./commands.js";
import { isTimeout, noteFailure, SET_ASIDE_UNTIL, setsAside } from "./failures.js";
import { retrying } from "./limits.js";
import { isInterruption, NotRun, type Run, retryAt } from "./run.js";

/** Returns what is to be reported. */
export function runAlarm(run: Run, { id, time: dueBy, only }: DueAlarm): ObjectFailed | null {
  // The leader's clock may have been set back during a migration.
  const time = Math.min(dueBy, run.now);
  const alarm = dueAlarm(run, { id, time, only });
  if (alarm === null) return null;
  const { command } = alarm;
  const others = (run.draft.get(id)?.alarms ?? NO_ALARMS).slice(1);
  const work: WorkName = { kind: "alarm", object: id, id: command };
  const attempt = alarm.failures === 0 ? run : retrying(run, work);
  try {
    prepare(attempt, id, command);
    runCommand(attempt, { id, command, argument: copyOf(alarm.argument), alarm: { others, time } }, () => {});
    return null;
  } catch (error) {
    if (isInterruption(error)) throw error;
    const cause = error instanceof NotRun ? error.cause : error;
    const failure = failAlarm(run, { id, time }, command, cause);
    const isOfMigration = error instanceof NotRun && cause instanceof ObjectFailed;
    return isOfMigration && !isTimeout(cause) ? cause : failure;
  }
}

/** Puts off the object's first alarm, which is due and has this command. Returns what is to be reported. */
export function failAlarm(run: Run, due: DueAlarm, command: string, cause: unknown): ObjectFailed {
  const work: WorkName = { kind: "alarm", object: due.id, id: command };
  const isSetAside = setsAside(run, work, cause);
  postpone(run, due, isSetAside);
  noteFailure(run, work, cause);
  return new ObjectFailed(
    "ALARM_FAILED",
    due.id,
    `the alarm ${command}`,
    cause,
    isSetAside ? SET_ASIDE : undefined,
  );
}

/** Counts a failure of the object's first alarm, if it is due. */
export function postpone(run: Run, due: DueAlarm, isSetAside = false): void {
  const alarm = dueAlarm(run, due);
  const object = run.draft.get(due.id);
  if (alarm === null || object === null) return;
  const { failures } = alarm;
  const at = isSetAside ? SET_ASIDE_UNTIL : retryAt(due.time, failures);
  const later: Alarm = { ...alarm, at, failures: failures + 1 };
  run.draft.putObject(due.id, { ...object, alarms: withAlarm(object.alarms, later) });
}

function dueAlarm({ draft }: Run, { id, time, only }: DueAlarm): Alarm | null {
  const alarm = draft.get(id)?.alarms[0];
  if (alarm === undefined || alarm.at > time) return null;
  return only === undefined || only === alarm.command ? alarm : null;
}
