// Takes messages from other shards, runs the first one of an inbox, and tells senders about refusals.
// Rule: a message leaves its inbox in the batch in which it runs, and one that cannot run holds up only that inbox
// (O7).
import { assert } from "../../../base/assert.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import { copyOf, stateIn } from "../../../library/for-products/machines.js";
import {
  contentOf,
  DEAD_PREFIX,
  type Message,
  messagesIn,
  noteOf,
  type Queue,
  type QueuedMessage,
  RECEIPT_PREFIX,
  type Receipt,
  recordOf,
} from "../../store/message-records.js";
import { refusalFields } from "../formats/value.js";
import { describeId, keyIn, typeIn } from "../ids.js";
import type { Refusal } from "../json-object.js";
import { KEPT_AS_DEAD_LETTER, ObjectFailed, SET_ASIDE } from "../object-failed.js";
import type { FullInboxes, Fullness, Parcel, WorkName } from "../tasks.js";
import { prepare, runCommand } from "./commands.js";
import {
  errorTextOf,
  forgetFailure,
  isTimeout,
  noteFailure,
  SET_ASIDE_UNTIL,
  setsAside,
} from "./failures.js";
import { retrying } from "./limits.js";
import { append, fullnessOf, NoRoom, post, takeOut } from "./queues.js";
import { isInterruption, NotRun, newId, type Run, retryAt } from "./run.js";

/** Shorter than for an alarm, because the messages behind it wait too. */
const LONGEST_RETRY_MS = 60_000;

/** The number of the last message from each shard is kept for ever, so a parcel may arrive again at any time. */
export function accept({ draft, time }: Run, { channel, first, records, receivers }: Parcel): FullInboxes {
  const noteId = RECEIPT_PREFIX + channel;
  const known = noteOf<Receipt>(draft, noteId)?.upTo ?? 0;
  const news = records.slice(Math.max(0, known + 1 - first));
  if (news.length > 0) {
    // The sender has deleted only what this shard has accepted, but a new or deposed leader may not know of that.
    if (first > known + 1) throw new NotRun(new Unavailable("this copy has yet to get the earlier messages"));
    for (const record of news) {
      const message = stateIn(record) as Message;
      append(draft, "inboxes", message.to, { message, record }, time);
    }
    draft.put("notes", noteId, null, recordOf({ channel, upTo: known + news.length }));
  }
  const full = new Map<string, Fullness>();
  for (const id of receivers) {
    const inbox = fullnessOf(draft, "inboxes", id);
    if (inbox !== null) full.set(id, inbox);
  }
  return full;
}

export function dropDelivered({ draft }: Run, channel: string, upTo: number): void {
  for (const queued of messagesIn(draft, "channels", channel)) {
    if (queued.number > upTo) return;
    takeOut(draft, "channels", channel, queued, 0);
  }
}

/** Returns what is to be reported. */
export function receive(run: Run, id: string, mostFailures: number): ObjectFailed | null {
  const { draft } = run;
  const inbox = contentOf(draft, "inboxes", id);
  if (inbox === null || inbox.failures > mostFailures) return null;
  const [queued] = messagesIn(draft, "inboxes", id);
  assert(queued !== undefined, "an empty inbox is deleted");
  const { message } = queued;
  const { command } = message;
  const attempt = inbox.failures === 0 ? run : retrying(run, { kind: "message", object: id, id: message.id });
  try {
    prepare(attempt, id, command);
    runCommand(attempt, { id, command, argument: copyOf(message.argument), isMessage: true }, () => {});
    removeFromInbox(run, queued);
    return null;
  } catch (error) {
    if (isInterruption(error)) throw error;
    const isFirstTimeout = isTimeout(error) && !attempt.isSecondChance;
    if (isFirstTimeout || error instanceof NotRun || message.isReturn)
      return blockInbox(run, inbox, message, error);
    return refuse(run, queued, error) ? null : keepDeadLetter(run, message, error);
  }
}

/** Puts off the inbox's first message, and so all behind it. Returns what is to be reported. */
export function blockInbox(run: Run, inbox: Queue, message: Message, error: unknown): ObjectFailed {
  const { to, id } = message;
  const cause = error instanceof NotRun ? error.cause : error;
  const work: WorkName = { kind: "message", object: to, id };
  const isSetAside = setsAside(run, work, cause);
  const due = isSetAside ? SET_ASIDE_UNTIL : retryAt(run.time, inbox.failures, LONGEST_RETRY_MS);
  const distance = error instanceof NoRoom ? error.distance + 1 : 1;
  run.draft.put("inboxes", to, due, recordOf({ ...inbox, failures: inbox.failures + 1, distance }));
  noteFailure(run, work, cause);
  return new ObjectFailed("MESSAGE_FAILED", to, describe(message), cause, isSetAside ? SET_ASIDE : undefined);
}

/** Returns what is to be reported. */
function keepDeadLetter({ program, draft }: Run, message: Message, error: unknown): ObjectFailed {
  const { to, id } = message;
  if (!program.knowsSafeDeploys) return new ObjectFailed("MESSAGE_REFUSED", to, describe(message), error);
  draft.put("notes", DEAD_PREFIX + id, null, recordOf({ object: to, message, error: errorTextOf(error) }));
  return new ObjectFailed("MESSAGE_REFUSED", to, describe(message), error, KEPT_AS_DEAD_LETTER);
}

function describe({ command, from }: Message): string {
  return `the message ${command} from ${describeId(from)}`;
}

/** Removes the message from its inbox. Returns whether its sender will be told. */
export function refuse(run: Run, queued: QueuedMessage, thrown: unknown): boolean {
  const { from, to, command, argument, onRefused } = queued.message;
  removeFromInbox(run, queued);
  if (onRefused === undefined) return false;
  const refusal: Refusal = {
    message: { type: typeIn(to), key: keyIn(to), command, argument },
    error: refusalFields(thrown),
  };
  post(run, {
    id: newId(run),
    from: to,
    to: from,
    command: onRefused,
    argument: refusal,
    onRefused: undefined,
    isReturn: true,
    sentAt: run.now,
  });
  return true;
}

function removeFromInbox(run: Run, queued: QueuedMessage): void {
  const { to, id } = queued.message;
  const inbox = contentOf(run.draft, "inboxes", to);
  if (inbox?.first === queued.number && inbox.failures > 0)
    forgetFailure(run, { kind: "message", object: to, id });
  takeOut(run.draft, "inboxes", to, queued, run.time);
}
