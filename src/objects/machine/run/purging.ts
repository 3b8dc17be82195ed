// The steps that delete a type which no node has any more. `node/delete-type.ts` has their order (O13).
import {
  ATTEMPTS_PREFIX,
  contentOf,
  messagesIn,
  PIN_PREFIX,
  placeOf,
  recordOf,
  STOPPED_PREFIX,
} from "../../store/message-records.js";
import { resultPrefixOf } from "../../store/records.js";
import { isRetired } from "../catalog.js";
import { idOf, typeIn } from "../ids.js";
import { NO_ALARMS } from "./commands.js";
import { forgetAlarmFailures } from "./failures.js";
import { refuse } from "./messages.js";
import { canceled } from "./operator.js";
import { NotRun, type Program, type Run } from "./run.js";

/** How many rows of each kind one task changes. */
const PURGED = 256;

export function typeInUse(type: string): TypeError {
  return new TypeError(`${type} is still in use: first run a program without it on all nodes`);
}

export function isInUse({ types, catalog }: Program, type: string): boolean {
  const entry = catalog.entries.get(type);
  return types.has(type) || (entry !== undefined && !isRetired(entry));
}

/** Deletes some objects and results of the type, and refuses some messages to it. Returns whether it has found any. */
export function purge(run: Run, type: string): boolean {
  if (isInUse(run.program, type)) throw new NotRun(typeInUse(type));
  const counts = [
    deleteObjects(run, type),
    refuseMessages(run, type),
    deleteRows(run, "results", resultPrefixOf(type)),
    deleteRows(run, "notes", PIN_PREFIX + resultPrefixOf(type)),
    deleteRows(run, "notes", ATTEMPTS_PREFIX + idOf(type, "")),
    deleteRows(run, "notes", `${STOPPED_PREFIX}${type} `),
  ];
  return counts.some((count) => count > 0);
}

function deleteObjects(run: Run, type: string): number {
  const { draft } = run;
  const ids = draft.store.database.objects.ids(idOf(type, ""), "", PURGED);
  for (const id of ids) {
    forgetAlarmFailures(run, id, draft.get(id)?.alarms ?? NO_ALARMS, NO_ALARMS);
    draft.delete("objects", id);
  }
  return ids.length;
}

/** Returns how many inboxes it has found. */
function refuseMessages(run: Run, type: string): number {
  const receivers = run.draft.store.database.inboxes.ids(idOf(type, ""), "", PURGED);
  let left = PURGED;
  for (const id of receivers) {
    for (const queued of messagesIn(run.draft, "inboxes", id)) {
      if (left === 0) return receivers.length;
      left -= 1;
      refuse(run, queued, canceled(`the type ${type} was deleted`));
    }
  }
  return receivers.length;
}

function deleteRows({ draft }: Run, table: "results" | "notes", prefix: string): number {
  const ids = draft.store.database[table].ids(prefix, "", PURGED);
  for (const id of ids) draft.delete(table, id);
  return ids.length;
}

/** The messages still run, but a refusal must not reach a later object of their sender's name. */
export function orphan({ program, draft }: Run, type: string, id: string): boolean {
  if (isInUse(program, type)) throw new NotRun(typeInUse(type));
  const inbox = contentOf(draft, "inboxes", id);
  if (inbox === null) return false;
  let { bytes } = inbox;
  let count = 0;
  for (const { number, message, record } of messagesIn(draft, "inboxes", id)) {
    if (typeIn(message.from) !== type || message.onRefused === undefined) continue;
    const orphaned = recordOf({ ...message, onRefused: undefined });
    draft.put("messages", placeOf(id, number), Math.floor(message.sentAt), orphaned);
    bytes += orphaned.length - record.length;
    count += 1;
    if (count === PURGED) break;
  }
  draft.put("inboxes", id, draft.row("inboxes", id)?.due ?? null, recordOf({ ...inbox, bytes }));
  return count > 0;
}
