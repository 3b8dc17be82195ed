// What an operator can do to objects without a command of theirs.
import { unreachable } from "../../../base/assert.js";
import {
  DEAD_PREFIX,
  type DeadLetter,
  type Failure,
  failureIdOf,
  messagesIn,
  noteOf,
} from "../../store/message-records.js";
import type { WorkName } from "../tasks.js";
import { withAlarm } from "./command-context.js";
import { NO_ALARMS } from "./commands.js";
import { deleteEffect } from "./effects.js";
import { forgetAlarmFailures, noteFailure } from "./failures.js";
import { refuse } from "./messages.js";
import { post } from "./queues.js";
import type { Run } from "./run.js";

export function canceled(message: string): Error {
  return Object.assign(new Error(message), { code: "CANCELED" });
}

/** Returns whether there was such work. The sender of a message is told, as of a refusal. */
export function cancel(run: Run, { kind, object, id }: WorkName): boolean {
  switch (kind) {
    case "alarm":
      return cancelAlarm(run, object, id);
    case "effect":
      return deleteEffect(run, id);
    case "message":
      if (takeDeadLetter(run, id) !== null) return true;
      for (const queued of messagesIn(run.draft, "inboxes", object)) {
        if (queued.message.id !== id) continue;
        refuse(run, queued, canceled("the message was canceled"));
        return true;
      }
      return false;
    default:
      return unreachable(kind);
  }
}

function cancelAlarm(run: Run, id: string, command: string): boolean {
  const object = run.draft.get(id);
  const alarms = object?.alarms.filter((alarm) => alarm.command !== command) ?? NO_ALARMS;
  if (object === null || alarms.length === object.alarms.length) return false;
  run.draft.putObject(id, { ...object, alarms });
  forgetAlarmFailures(run, id, object.alarms, alarms);
  return true;
}

/** Makes failed work due now. A dead letter goes to the end of its inbox. Returns whether there was such work. */
export function retry(run: Run, work: WorkName): boolean {
  const { draft, time } = run;
  const { kind, object, id } = work;
  const letter = kind === "message" ? takeDeadLetter(run, id) : null;
  if (letter !== null) {
    post(run, letter.message);
    return true;
  }
  const failure = noteOf<Failure>(draft, failureIdOf(work));
  if (failure === null) return false;
  // It is no longer set aside.
  noteFailure(run, work, failure.error);
  if (kind === "effect") return makeDue(run, "effects", id);
  if (kind === "message") return makeDue(run, "inboxes", object);
  const value = draft.get(object);
  const alarm = value?.alarms.find(({ command }) => command === id);
  if (value === null || alarm === undefined) return false;
  draft.putObject(object, { ...value, alarms: withAlarm(value.alarms, { ...alarm, at: time }) });
  return true;
}

/** Returns whether the row exists. */
export function makeDue({ draft, time }: Run, table: "effects" | "inboxes", id: string): boolean {
  const row = draft.row(table, id);
  if (row !== null) draft.put(table, id, time, row.record.slice());
  return row !== null;
}

function takeDeadLetter({ draft }: Run, id: string): DeadLetter | null {
  const letter = noteOf<DeadLetter>(draft, DEAD_PREFIX + id);
  if (letter !== null) draft.delete("notes", DEAD_PREFIX + id);
  return letter;
}
