// Puts messages into queues, and takes them out. A message for an object of the same shard goes into its inbox, and any
// other into the channel to its shard. Rule: a message is in its sender's batch, so it exists exactly if that does
// (O6).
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
/** See `Queue.distance`. Inboxes that wait for each other count up to this, and then go on. */
const LONGEST_DISTANCE = 4;

/** A command had no effect, because too many messages wait for a receiver of its own. */
export class NoRoom extends NotRun {
  /** That of the receiver's inbox. */
  readonly distance: number;

  constructor(receiver: string, distance: number) {
    super(
      new Overloaded(
        `too many messages are waiting for ${receiver}: try again later, or see pending() for the cause`,
      ),
    );
    this.distance = distance;
  }
}

/** Null if it has room. */
export function fullQueue(rows: Rows, table: QueueTable, id: string): Queue | null {
  const queue = contentOf(rows, table, id);
  return queue !== null && (queue.count >= LIMITS[table].count || queue.bytes >= LIMITS[table].bytes)
    ? queue
    : null;
}

/**
 * Throws `NoRoom` if too many messages wait for the object `to`. The command of a message waits only for an inbox that
 * is blocked. One that is merely full may get room only by that command, as when two objects answer each other.
 */
export function checkRoom({ program, draft }: Run, to: string, isMessage: boolean): void {
  const { shard, shards } = program.place;
  const target = shardOf(to, shards);
  const distance = target === shard ? fullQueue(draft, "inboxes", to)?.distance : program.fullInboxes.get(to);
  if (distance !== undefined && (!isMessage || (distance > 0 && distance < LONGEST_DISTANCE)))
    throw new NoRoom(describeId(to), distance);
  if (target !== shard && fullQueue(draft, "channels", channelOf(shard, target)) !== null)
    throw new NoRoom(`shard ${target}, which has ${describeId(to)}`, 0);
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
  const { failures, distance } = isFirst ? EMPTY_QUEUE : queue;
  const shorter: Queue = {
    first,
    next: queue.next,
    count,
    bytes: queue.bytes - record.length,
    failures,
    distance,
  };
  const due = isFirst ? time : (draft.row(table, id)?.due ?? time);
  draft.put(table, id, count === 0 ? null : due, recordOf(shorter));
}
