// What all steps of this folder are given. They read and change a draft, and nothing else. The leader runs them for its
// tasks; for a command that Synod 0.4.0 has logged, every copy does.
import { assert } from "../../../base/assert.js";
import { MachineMismatch, StateCorrupt } from "../../../library/for-products/errors.js";
import type { Catalog, CatalogEntry } from "../catalog.js";
import type { Draft } from "../draft.js";
import { typeIn } from "../ids.js";
import type { ObjectRecording } from "../object-recording.js";
import type { Types } from "../object-type.js";
import type { FullInboxes } from "../tasks.js";
import type { Stopwatch } from "../time-limit.js";

const FIRST_RETRY_MS = 1000;
export const LONGEST_RETRY_MS = 3_600_000;

/** Which shard a Paxos group is. */
export interface Place {
  readonly shard: number;
  readonly shards: number;
}

/** This node's program, and the catalog that it runs under. */
export interface Program {
  readonly types: Types;
  readonly catalog: Catalog;
  readonly place: Place;
  /** Those of other shards, as far as this node has heard. */
  readonly fullInboxes: FullInboxes;
  readonly stopwatch: Stopwatch;
  recording: ObjectRecording;
  /** `Objects` describes these two. */
  readonly knowsSafeDeploys: boolean;
  onLateUse(id: string, what: string): void;
}

export interface TimeLimit {
  /** Too short to lose the leadership. A task that reaches it is stopped, and will get more time. */
  readonly shortMs: number;
  /** Takes its place under a reservation, and is null otherwise. A function that reaches it has failed. */
  readonly finalMs: number | null;
}

export interface Run {
  readonly program: Program;
  readonly draft: Draft;
  /** What commands get. It never goes back, so another node's clock may have moved it ahead. */
  readonly now: number;
  readonly random: () => number;
  /** The leader's own time, by which things are due. */
  readonly time: number;
  /** Every copy runs this, so it must do exactly what Synod 0.4.0 does, whatever program this node has. */
  readonly isLogged: boolean;
  /** The work has hit the final limit in its last attempt, and gets that limit once more. */
  readonly isSecondChance?: true;
  /** For a command of the object, or the migration before it. Null if there is none. */
  limitOf(id: string, command: string): TimeLimit | null;
}

/** The command had no effect, and its call has no outcome yet. `cause` is the error for a caller. */
export class NotRun extends Error {
  override readonly cause: Error;

  constructor(cause: Error) {
    super(cause.message);
    this.cause = cause;
  }
}

/** A logged command had no effect, because its object must be migrated first. */
export class Outdated extends Error {
  override readonly message = "the object must be migrated first";
}

/** The task had no effect, because a function of the program has reached a time limit that is not final. */
export class NeedsMoreTime extends Error {
  override readonly message = "the command needs more time";
}

/** Whether the error ends the whole task, and says nothing about the program's command. */
export function isInterruption(error: unknown): boolean {
  return (
    error instanceof StateCorrupt ||
    error instanceof MachineMismatch ||
    error instanceof Outdated ||
    error instanceof NeedsMoreTime
  );
}

export function entryOf({ catalog }: Program, id: string): CatalogEntry {
  const entry = catalog.entries.get(typeIn(id));
  assert(entry !== undefined, "no command runs before its type is in the catalog");
  return entry;
}

/** The count alone would repeat in another cluster, and after a restore. `pins.ts` recognizes these ids. */
export function newId({ draft, now, random }: Run): string {
  draft.effectCount += 1;
  return [now, draft.effectCount, random() * 2 ** 32].map((part) => Math.floor(part).toString(36)).join("-");
}

export function retryAt(time: number, failures: number, longestMs = LONGEST_RETRY_MS): number {
  return Math.ceil(time + Math.min(FIRST_RETRY_MS * 2 ** failures, longestMs));
}
