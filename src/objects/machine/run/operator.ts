// What an operator can do to objects without a command of theirs.
import { unreachable } from "../../../base/assert.js";
import { messagesIn } from "../../store/message-records.js";
import { idOf } from "../ids.js";
import type { WorkName } from "../tasks.js";
import { NO_ALARMS } from "./commands.js";
import { deleteEffect } from "./effects.js";
import { forgetAlarmFailures } from "./failures.js";
import { refuse } from "./messages.js";
import { NotRun, type Run } from "./run.js";

/** How many objects, and how many messages, one task deletes. */
const PURGED = 256;

function canceled(message: string): Error {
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

/** Deletes some objects of a type that no node has any more, and refuses some messages to them. */
export function purge(run: Run, type: string): boolean {
  const { program, draft } = run;
  if (program.types.has(type) || (program.catalog.entries.get(type)?.commands.length ?? 0) > 0)
    throw new NotRun(typeInUse(type));
  const prefix = idOf(type, "");
  const { objects, inboxes } = draft.store.database;
  const ids = objects.ids(prefix, prefix, PURGED);
  for (const id of ids) {
    forgetAlarmFailures(run, id, draft.get(id)?.alarms ?? NO_ALARMS, NO_ALARMS);
    draft.delete("objects", id);
  }
  const receivers = inboxes.ids(prefix, prefix, PURGED);
  let left = PURGED;
  for (const id of receivers) {
    for (const queued of messagesIn(draft, "inboxes", id)) {
      if (left === 0) return true;
      left -= 1;
      refuse(run, queued, canceled(`the type ${type} was deleted`));
    }
  }
  return ids.length + receivers.length > 0;
}

export function typeInUse(type: string): TypeError {
  return new TypeError(`${type} is still in use: first run a program without it on all nodes`);
}
