// Puts messages into queues, and takes them out. A message for an object of the same shard goes into its inbox, and any
// other into the channel to its shard. Rule: a message is in its sender's batch, so it exists exactly if that does
// (O6).
import { Overloaded } from "../../../library/for-products/errors.js";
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
import type { Rows } from "../../store/rows.js";
import type { Draft } from "../draft.js";
import { describeId, shardOf } from "../ids.js";
import type { Fullness } from "../tasks.js";
import { NotRun, type Run } from "./run.js";

const LIMITS = {
  inboxes: { count: 10_000, bytes: 16 << 20 },
  channels: { count: 100_000, bytes: 64 << 20 },
};
/** See `Queue.distance`. Inboxes that wait for each other count up to this, and then go on. */
const LONGEST_DISTANCE = 8;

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
export function fullnessOf(rows: Rows, table: QueueTable, id: string): Fullness | null {
  const { count, bytes, distance } = contentOf(rows, table, id) ?? EMPTY_QUEUE;
  const share = Math.max(count / LIMITS[table].count, bytes / LIMITS[table].bytes);
  return share < 1 ? null : { distance, isTwiceFull: share >= 2 };
}

/** Throws `NoRoom` if too many messages wait for the object `to`. */
export function checkRoom(
  { program, draft }: Run,
  { from, to }: Pick<Message, "from" | "to">,
  isMessage: boolean,
): void {
  const { shard, shards } = program.place;
  const target = shardOf(to, shards);
  const inbox = target === shard ? fullnessOf(draft, "inboxes", to) : (program.fullInboxes.get(to) ?? null);
  if (inbox !== null && (!isMessage || (from !== to && holdsUpMessages(inbox))))
    throw new NoRoom(describeId(to), inbox.distance);
  if (target !== shard && fullnessOf(draft, "channels", channelOf(shard, target)) !== null)
    throw new NoRoom(`shard ${target}, which has ${describeId(to)}`, 0);
}

/** A full inbox may get room only by the message that sends to it, as when two objects answer each other. */
function holdsUpMessages({ distance, isTwiceFull }: Fullness): boolean {
  return distance < LONGEST_DISTANCE && (distance > 0 || isTwiceFull);
}

export function post({ program, draft, time }: Run, message: Message): void {
  const { shard, shards } = program.place;
  const target = shardOf(message.to, shards);
  if (target === shard) append(draft, "inboxes", message.to, { message, record: recordOf(message) }, time);
  else append(draft, "channels", channelOf(shard, target), { message, record: recordOf(message) }, 0);
}

/** The queue becomes due at `time`, unless it has a time already. */
export function append(
  draft: Draft,
  table: QueueTable,
  id: string,
  { message, record }: Omit<QueuedMessage, "number">,
  time: number,
): void {
  const queue = contentOf(draft, table, id) ?? EMPTY_QUEUE;
  const { next, count, bytes } = queue;
  draft.put("messages", placeOf(id, next), Math.floor(message.sentAt), record);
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
