// What can happen to the objects of one Paxos group. Each operation is one command of its log; `formats/log.ts` has
// the stored form.
import type { Batch } from "./batch.js";
import type { Catalog, Entries } from "./catalog.js";

/** A program's call of a command of one object. */
export interface Call {
  /** Of the object. */
  readonly id: string;
  readonly command: string;
  /** The caller's idempotency key; empty if there is none. */
  readonly once: string;
  readonly argument: unknown;
}

/** The first alarm of an object, if it is due. */
export interface DueAlarm {
  /** Of the object. */
  readonly id: string;
  /** The leader's. Unlike a command's `now`, no other node's clock can have moved it ahead. */
  readonly time: number;
  /** If set, an alarm for another command is left alone. */
  readonly only?: string | undefined;
}

export interface FailedEffect {
  /** Of the effect. */
  readonly id: string;
  /** The leader's. */
  readonly time: number;
}

/** A program's types of objects, to be put in force. */
export interface Definition {
  /** `Objects.catalogRevision` as the leader knew it, so that a delayed command undoes no later one. */
  readonly generation: number;
  readonly entries: Entries;
}

/** A change that the leader makes to its own shard's catalog. */
export interface Amendment {
  /** `Objects.catalogRevision` as the leader knew it, so that a delayed command undoes no later one. */
  readonly revision: number;
  readonly entries: Entries;
}

export type Operation =
  | { readonly kind: "batch"; readonly batch: Batch }
  | { readonly kind: "define"; readonly definition: Definition }
  | { readonly kind: "amend"; readonly amendment: Amendment }
  | { readonly kind: "adopt"; readonly catalog: Catalog };
