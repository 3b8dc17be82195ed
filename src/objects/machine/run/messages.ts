// Takes messages from other shards, runs the first one of an inbox, and tells senders about refusals.
// Rule: a message leaves its inbox in the batch in which it runs, and one that cannot run holds up only that inbox
// (O7).
import { assert } from "../../../base/assert.js";
import { copyOf } from "../../../library/machine/copy.js";
import { stateIn } from "../../../library/machine/json-state.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import {
  contentOf,
  type Message,
  messagesIn,
  noteOf,
  type QueuedMessage,
  RECEIPT_PREFIX,
  type Receipt,
  recordOf,
} from "../../store/message-records.js";
import { describeId, keyIn, typeIn } from "../ids.js";
import type { Refusal } from "../json-object.js";
import { ObjectFailed } from "../object-failed.js";
import { refusalFields } from "../outcomes.js";
import type { FullInboxes, Fullness, Parcel } from "../tasks.js";
import { prepare, runCommand } from "./commands.js";
import { forgetFailure, noteFailure } from "./failures.js";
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
  try {
    prepare(run, id, command);
    runCommand(run, { id, command, argument: copyOf(message.argument), isMessage: true }, () => {});
    removeFromInbox(run, queued);
    return null;
  } catch (error) {
    if (isInterruption(error)) throw error;
    const what = `the message ${command} from ${describeId(message.from)}`;
    if (error instanceof NotRun || message.isReturn) {
      const cause = error instanceof NotRun ? error.cause : error;
      const due = retryAt(run.time, inbox.failures, LONGEST_RETRY_MS);
      const distance = error instanceof NoRoom ? error.distance + 1 : 1;
      draft.put("inboxes", id, due, recordOf({ ...inbox, failures: inbox.failures + 1, distance }));
      noteFailure(run, { kind: "message", object: id, id: message.id }, cause);
      return new ObjectFailed("MESSAGE_FAILED", id, what, cause);
    }
    return refuse(run, queued, error) ? null : new ObjectFailed("MESSAGE_REFUSED", id, what, error);
  }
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
