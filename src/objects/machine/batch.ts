// A batch: what the leader's commands have done, as one command of the log. No program is needed to apply it.
// Rule: a batch names the one that it was computed after, and has no effect anywhere else (O1).
import type { TableName } from "../store/database.js";
import { deltaOf, withDelta } from "../store/delta.js";
import type { ObjectStore } from "../store/store.js";
import { rowOf } from "../store/table.js";
import type { Ticket } from "./call-sessions.js";
import type { Change } from "./draft.js";
import type { EncodedValue } from "./formats/value.js";

/** A shorter record is logged whole. */
const LEAST_DELTA_BYTES = 64;

/** What the state remembers of the batch that was applied last. */
export interface BatchName {
  /** No two batches have the same, whoever made them. A counter would not do: two leaders can each make an eighth. */
  readonly id: string;
  /** Its leader is about to run a slow command, and other leaders are to wait for that (O5). */
  readonly isReservation: boolean;
}

export interface Batch extends BatchName {
  /** The id of the batch before it; null for the first, which is empty. */
  readonly after: string | null;
  /** The `catalogRevision` that its commands have seen. */
  readonly generation: number;
  readonly effectCount: number;
  readonly writes: readonly Write[];
  readonly endings: readonly Ending[];
  readonly slow: SlowCommand | null;
}

/** One row. */
export interface Write {
  readonly table: TableName;
  readonly id: string;
  /** Null if it is deleted. */
  readonly content: {
    readonly due: number | null;
    /** The new record, or a delta. */
    readonly bytes: Uint8Array;
    /** With a delta, the checksum of the new row; otherwise null. */
    readonly sumAfterDelta: number | null;
  } | null;
}

/** How a call has ended. */
export interface Ending {
  readonly ticket: Ticket;
  readonly outcome: EncodedValue;
  readonly rerun: Rerun | null;
}

/** What the caller's node needs to run the command again, if the outcome has lost the class of an error or a result. */
export interface Rerun {
  /** Of the object. */
  readonly id: string;
  /** From its record before the batch to that before the command; null if it did not exist then. */
  readonly delta: Uint8Array | null;
  readonly now: number;
  /** Null if the command drew no random number. */
  readonly seed: readonly number[] | null;
  /** The checksums of that record, and of all that the command has done. The second is null if it threw. */
  readonly sumBefore: number;
  readonly sumAfter: number | null;
  /** Of what it threw, if that is an error. */
  readonly className: string | null;
}

/** A command that has been slow. Until that time, it only runs with a time limit. */
export interface SlowCommand {
  readonly name: string;
  readonly until: number;
}

export function writeOf({ table, id, before, row }: Change, isWhole: boolean): Write {
  if (row === null) return { table, id, content: null };
  const { due, record, sum } = row;
  return isWhole || before === null || record.length < LEAST_DELTA_BYTES
    ? { table, id, content: { due, bytes: record, sumAfterDelta: null } }
    : { table, id, content: { due, bytes: deltaOf(before, record), sumAfterDelta: sum } };
}

/** Returns false if it has a delta that does not fit. The row then stays as it is. */
export function applyWrite(store: ObjectStore, { table, id, content }: Write): boolean {
  if (content === null || content.sumAfterDelta === null) {
    store.write(table, id, content && rowOf(id, content.due, content.bytes));
    return true;
  }
  const old = store.row(table, id);
  const record = old && withDelta(old.record, content.bytes);
  const row = record && rowOf(id, content.due, record);
  if (row?.sum !== content.sumAfterDelta) return false;
  store.write(table, id, row);
  return true;
}
