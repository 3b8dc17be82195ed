// Finds alarms and messages that kill their leader, which no time limit prevents. A dead leader cannot say why it has
// died, so it notes in the log what it is about to run, and deletes the note afterwards.
// Rule: work is set aside only if two attempts were lost with no other suspect, the last with its reservation (O12).
import {
  ATTEMPTS_PREFIX,
  type Attempts,
  contentOf,
  messagesIn,
  noteOf,
  recordOf,
} from "../../store/message-records.js";
import type { Draft } from "../draft.js";
import type { ObjectFailed } from "../object-failed.js";
import type { Task, WorkSource } from "../tasks.js";
import { failAlarm } from "./alarms.js";
import { KilledLeaders } from "./failures.js";
import { blockInbox } from "./messages.js";
import { LONGEST_RETRY_MS, type Run } from "./run.js";

/** How the work is to run: in a batch with others, or under a reservation. An error reports that it is set aside. */
export type Verdict = "together" | "alone" | ObjectFailed;

interface NextWork {
  /** Differs from that of any other work of its object, and changes when it fails. */
  readonly name: string;
  setAside(run: Run): ObjectFailed;
}

function noteIdOf({ kind, object }: WorkSource): string {
  return `${ATTEMPTS_PREFIX}${object} ${kind}`;
}

function nextWorkOf(draft: Draft, { kind, object }: WorkSource): NextWork | null {
  if (kind === "alarm") {
    const alarm = draft.get(object)?.alarms[0];
    if (alarm === undefined) return null;
    return {
      name: `${alarm.command} ${alarm.at}`,
      setAside: (run) => failAlarm(run, { id: object, time: alarm.at }, alarm.command, new KilledLeaders()),
    };
  }
  const inbox = contentOf(draft, "inboxes", object);
  const [first] = messagesIn(draft, "inboxes", object);
  if (inbox === null || first === undefined) return null;
  return {
    name: `${first.message.id} ${inbox.failures}`,
    setAside: (run) => blockInbox(run, inbox, first.message, new KilledLeaders()),
  };
}

export function beginAttempt(run: Run, source: WorkSource): Verdict {
  const { draft, time } = run;
  const { count = 0, reservedFor = null, hadCompany } = noteOf<Attempts>(draft, noteIdOf(source)) ?? {};
  const next = count >= 2 ? nextWorkOf(draft, source) : null;
  const hasDiedAlone = next !== null && next.name === reservedFor;
  if (hasDiedAlone && !hadCompany) {
    endAttempt(run, source);
    return next.setAside(run);
  }
  // Many suspects take their turns for so long that any other crash would hit one of them.
  const isOneOfMany =
    count === 1 ? draft.store.database.notes.countIds(ATTEMPTS_PREFIX) > 1 : hadCompany && !hasDiedAlone;
  // It expires, because its work may be canceled before another leader gets to it.
  draft.put(
    "notes",
    noteIdOf(source),
    time + LONGEST_RETRY_MS,
    recordOf({ count: count + 1, reservedFor: null, ...(isOneOfMany && { hadCompany: true }) }),
  );
  return count === 0 ? "together" : "alone";
}

export function endAttempt({ draft }: Run, source: WorkSource): void {
  draft.delete("notes", noteIdOf(source));
}

/** Call this in the batch that reserves time for `task`. */
export function noteReservation(draft: Draft, task: Task): void {
  setReserved(draft, task, true);
}

/** Call this in the batch that ends that reservation. Its leader is alive, even if it has not run `task`. */
export function noteSurvival(draft: Draft, task: Task): void {
  setReserved(draft, task, false);
}

function setReserved(draft: Draft, task: Task, isReserved: boolean): void {
  if (task.kind !== "alarm" && task.kind !== "receive") return;
  const source: WorkSource =
    task.kind === "alarm" ? { kind: "alarm", object: task.due.id } : { kind: "message", object: task.id };
  const id = noteIdOf(source);
  const attempts = noteOf<Attempts>(draft, id);
  if (attempts === null) return;
  const reservedFor = isReserved ? (nextWorkOf(draft, source)?.name ?? null) : null;
  draft.put("notes", id, draft.row("notes", id)?.due ?? null, recordOf({ ...attempts, reservedFor }));
}
