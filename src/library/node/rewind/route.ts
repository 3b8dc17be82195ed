// The way to an earlier state: a backup, and the log from there on. An archive or a data directory provides it.

import type { Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import { commandsOf } from "../../../paxos/terms/value.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import type { NotedDigest } from "../../replica/state/meta.js";

/** Consecutive slots of a log. */
export interface LogPart {
  readonly entries: readonly (ChosenEntry & { readonly time?: number | undefined })[];
  /** Digests that a member has computed, of these slots or others. */
  readonly digests: readonly NotedDigest[];
}

/** The encoded commands in one slot. */
export function commandsIn(value: Uint8Array): Uint8Array[] {
  return commandsOf(value).map(({ payload }) => payload);
}

export interface Route {
  /** The path or URL of the backup; null if the log begins with an empty state. */
  readonly backup: string | null;
  /** The slot of the backup, and the checksum of its history if that must be compared. */
  readonly start: { readonly slot: Slot; readonly sum?: number };
  /** The last slot to execute. */
  readonly slot: Slot;
  /** A time at which that slot was the last one, if any is known. */
  readonly time: number | undefined;
  /** From the slot after `start` on. The last part may go beyond `slot`. */
  parts(): AsyncIterable<LogPart>;
}

/** The moment cannot be reached. The message says why, and what can. */
export class OutOfReach extends BadBackup {}
