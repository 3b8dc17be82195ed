// Puts messages into queues, and takes them out. A message for an object of the same shard goes into its inbox, and any
// other into the channel to its shard. Rule: a message is in its sender's batch, so it exists exactly if that does (O6).
import { Overloaded } from "../../../library/replica/calls/errors.js";
import {
  channelOf,
  contentOf,
  EMPTY_QUEUE,
  type Message,
  placeOf,
  type Queue,
  type QueuedMessage,
  type QueueTable,
  recordOf,
} from "../../store/message-records.js";
import type { Rows } from "../../store/store.js";
import type { Draft } from "../draft.js";
import { describeId, shardOf } from "../ids.js";
import { NotRun, type Run } from "./run.js";

const LIMITS = {
  inboxes: { count: 10_000, bytes: 16 << 20 },
  channels: { count: 100_000, bytes: 64 << 20 },
};
/** The command of a message may go beyond the limits, so that two objects with full inboxes can answer each other. */
const FULLNESS_FOR_MESSAGES = 2;

/** 1 at the limit. */
export function fullnessOf(rows: Rows, table: QueueTable, id: string): number {
  const { count, bytes } = contentOf(rows, table, id) ?? EMPTY_QUEUE;
  return Math.max(count / LIMITS[table].count, bytes / LIMITS[table].bytes);
}

/** Throws `NotRun` if too many messages wait for the object `to`. */
export function checkRoom({ program, draft }: Run, to: string, isMessage: boolean): void {
  const { shard, shards } = program.place;
  const target = shardOf(to, shards);
  const most = isMessage ? FULLNESS_FOR_MESSAGES : 1;
  const inbox = target === shard ? fullnessOf(draft, "inboxes", to) : (program.fullInboxes.get(to) ?? 0);
  if (inbox >= most) throw tooMany(describeId(to));
  if (target !== shard && fullnessOf(draft, "channels", channelOf(shard, target)) >= most)
    throw tooMany(`shard ${target}, which has ${describeId(to)}`);
}

function tooMany(receiver: string): NotRun {
  return new NotRun(
    new Overloaded(
      `too many messages are waiting for ${receiver}: try again later, or see pending() for the cause`,
    ),
  );
}

export function post({ program, draft, time }: Run, message: Message): void {
  const { shard, shards } = program.place;
  const target = shardOf(message.to, shards);
  if (target === shard) append(draft, "inboxes", message.to, recordOf(message), time);
  else append(draft, "channels", channelOf(shard, target), recordOf(message), 0);
}

/** The queue becomes due at `time`, unless it has a time already. */
export function append(draft: Draft, table: QueueTable, id: string, record: Uint8Array, time: number): void {
  const queue = contentOf(draft, table, id) ?? EMPTY_QUEUE;
  const { next, count, bytes } = queue;
  draft.put("messages", placeOf(id, next), null, record);
  const longer: Queue = { ...queue, next: next + 1, count: count + 1, bytes: bytes + record.length };
  draft.put(table, id, draft.row(table, id)?.due ?? time, recordOf(longer));
}

/** If it was the first, the queue is due at `time`. */
export function takeOut(
  draft: Draft,
  table: QueueTable,
  id: string,
  { number, record }: Omit<QueuedMessage, "message">,
  time: number,
): void {
  const queue = contentOf(draft, table, id) ?? EMPTY_QUEUE;
  const count = queue.count - 1;
  draft.delete("messages", placeOf(id, number));
  // A channel keeps its numbers.
  if (count === 0 && table === "inboxes") {
    draft.delete(table, id);
    return;
  }
  const isFirst = number === queue.first;
  let { first } = queue;
  while (first < queue.next && draft.row("messages", placeOf(id, first)) === null) first += 1;
  const failures = isFirst ? 0 : queue.failures;
  const shorter: Queue = { first, next: queue.next, count, bytes: queue.bytes - record.length, failures };
  const due = isFirst ? time : (draft.row(table, id)?.due ?? time);
  draft.put(table, id, count === 0 ? null : due, recordOf(shorter));
}
