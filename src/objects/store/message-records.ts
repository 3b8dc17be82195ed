// The rows that keep messages between objects, and the notes beside the other tables. Their ids and the names of their
// fields are a stored format.
import { stateBytes, stateIn } from "../../library/for-products/machines.js";
import type { TableName } from "./database.js";
import type { Rows } from "./rows.js";

export interface Message {
  /** Unique, like that of an effect. */
  readonly id: string;
  /** The ids of the two objects. */
  readonly from: string;
  readonly to: string;
  readonly command: string;
  readonly argument: unknown;
  /** The sender's command that is told of a refusal. */
  readonly onRefused: string | undefined;
  /** It tells of a refusal. If its command throws, there is nobody left to tell, so it is retried. */
  readonly isReturn: boolean;
  readonly sentAt: number;
}

/**
 * Messages in order, each in a row of its own, whose time is when it was sent. An object with waiting messages has such
 * a row in `inboxes`, due when the first is to run. A shard has one in `channels` for each shard that it has sent
 * messages to, due while it has any.
 */
export interface Queue {
  /** `first` numbers the oldest message, and `next` the next one to arrive. Canceling a message leaves a gap. */
  readonly first: number;
  readonly next: number;
  readonly count: number;
  readonly bytes: number;
  /** How often the first message could not run. */
  readonly failures: number;
  /** 0 if it can; 1 if it is blocked by itself; otherwise one more than that of the full inbox that it waits for. */
  readonly distance: number;
}

export type QueueTable = "inboxes" | "channels";

export const EMPTY_QUEUE: Queue = { first: 1, next: 1, count: 0, bytes: 0, failures: 0, distance: 0 };

export type WorkKind = "alarm" | "effect" | "message";

/** A note on an alarm, an effect, or the first message of an inbox, whose last attempt has failed. */
export interface Failure {
  readonly kind: WorkKind;
  readonly object: string;
  /** The command of an alarm, or else the id of the effect or the message. */
  readonly id: string;
  readonly error: string;
  /** It is not retried until an operator asks for that (O12). */
  readonly isSetAside?: true;
  /** The last attempt of this alarm or message has hit the final time limit. */
  readonly hasTimedOut?: true;
  /** How often in a row this effect has been paused, because its leader has died. */
  readonly pauses?: number;
}

/** A note with a message that was refused, and had no `onRefused` (O11). */
export interface DeadLetter {
  /** The receiver. */
  readonly object: string;
  readonly message: Message;
  readonly error: string;
}

/** A note that leaders have begun some work, and have not got to its end (O12). Due when it expires. */
export interface Attempts {
  readonly count: number;
  /** Names the alarm or message for which the last of them has logged a reservation, if it has. */
  readonly reservedFor: string | null;
  /** Other work was lost with its first attempt, and no reservation for it has been lost since. */
  readonly hadCompany?: boolean;
}

/** A note on a result that does not expire yet, because its `once` has the id of an effect. Due at its next review. */
export interface Pin {
  readonly object: string;
  readonly result: string;
  /** With which the ids of these effects begin. */
  readonly effects: readonly string[];
  /** The result is a refusal on which an effect may have acted (O11). */
  readonly isFinal?: true;
}

/** A note on the messages that a shard has accepted from another. */
export interface Receipt {
  readonly channel: string;
  /** The number of the last one. */
  readonly upTo: number;
}

type AnyNote = Failure | DeadLetter | Attempts | Pin | Receipt;

interface Contents {
  inboxes: Queue;
  channels: Queue;
  messages: Message;
}

export const FAILURE_PREFIX = "failed ";
export const DEAD_PREFIX = "dead ";
export const ATTEMPTS_PREFIX = "begun ";
/** Before a type and one of its commands, which has lately hit the final time limit: see `run/limits.ts`. */
export const STOPPED_PREFIX = "stopped ";
export const PIN_PREFIX = "pinned ";
export const RECEIPT_PREFIX = "received ";

/** Whether the note says only what the leaders of its shard have lately been through. Regrouping drops those. */
export function isTransientNote(id: string): boolean {
  return id.startsWith(ATTEMPTS_PREFIX) || id.startsWith(STOPPED_PREFIX);
}

export function channelOf(fromShard: number, toShard: number): string {
  return `${fromShard}>${toShard}`;
}

/** The shard at the end of a channel. */
export function targetOf(channel: string): number {
  return Number(channel.slice(channel.indexOf(">") + 1));
}

/** The id of a message's row. `queue` is the id of an object, or a channel. */
export function placeOf(queue: string, number: number): string {
  return `${number} ${queue}`;
}

export function queueIn(place: string): string {
  return place.slice(place.indexOf(" ") + 1);
}

export function failureIdOf({ kind, object, id }: Omit<Failure, "error">): string {
  return FAILURE_PREFIX + JSON.stringify([kind, object, id]);
}

export function recordOf(content: Message | Queue | AnyNote): Uint8Array {
  return stateBytes(content);
}

export function contentOf<Table extends keyof Contents & TableName>(
  rows: Rows,
  table: Table,
  id: string,
): Contents[Table] | null {
  const row = rows.row(table, id);
  return row && (stateIn(row.record) as Contents[Table]);
}

/** The prefix of its id says which kind it is. */
export function noteOf<Note extends AnyNote>(rows: Rows, id: string): Note | null {
  const row = rows.row("notes", id);
  return row && (stateIn(row.record) as Note);
}

export interface QueuedMessage {
  readonly number: number;
  readonly message: Message;
  readonly record: Uint8Array;
}

/** The messages of a queue in order, from the number `from` on. */
export function* messagesIn(rows: Rows, table: QueueTable, id: string, from = 0): Generator<QueuedMessage> {
  const { first, next } = contentOf(rows, table, id) ?? EMPTY_QUEUE;
  for (let number = Math.max(first, from); number < next; number += 1) {
    const row = rows.row("messages", placeOf(id, number));
    if (row !== null) yield { number, message: stateIn(row.record) as Message, record: row.record };
  }
}
