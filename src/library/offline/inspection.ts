// The result of inspecting a data directory offline: facts and problems.

import type { Genesis } from "../../paxos/cluster/genesis.js";
import type { Ballot, Slot } from "../../paxos/terms/ballot.js";
import { type Words, worded } from "../faults/sentence.js";
import type { Wording } from "../faults/wording.js";
import type { NotedDigest } from "../replica/state/meta.js";
import type { IdentityFile } from "../wal/identity.js";

/** A problem, or something worth knowing: where it is, and what it means for the replica. */
export interface Finding {
  readonly file: string;
  /** Position in the file. Null if it concerns the whole file, or is inside lmdb's data. */
  readonly offset: number | null;
  readonly text: string;
}

export interface SegmentFacts {
  readonly name: string;
  readonly bytes: number;
}

export interface LogFacts {
  readonly promised: Ballot;
  readonly segments: readonly SegmentFacts[];
  readonly compactedUpTo: Slot;
  /** Every slot up to it is known to be chosen. */
  readonly chosenUpTo: Slot;
  /** Every slot up to it is known to be chosen, or has a vote. */
  readonly acceptedUpTo: Slot;
  /** The highest ballot at which the replica has voted, as far as the log goes back; 0 if it has no vote. */
  readonly votedAt: Ballot;
  /** The highest slot that has a record; 0 if there is none. */
  readonly lastSlot: Slot;
  readonly closedInOrder: boolean;
}

export interface SnapshotFacts {
  readonly name: string;
  readonly slot: Slot;
  readonly bytes: number;
  /** As far as it was checked. */
  readonly isWhole: boolean;
}

/** The machine's state with which the next start begins. */
export type StateFacts =
  | {
      readonly kind: "store";
      readonly slot: Slot;
      readonly revision: number;
      readonly compactRevision: number;
      readonly noted: NotedDigest | null;
      readonly keys: number;
      readonly bytes: number;
    }
  /** In the database of `synod/objects`. */
  | { readonly kind: "objects"; readonly slot: Slot; readonly bytes: number }
  /** In the database of an SQL form. */
  | { readonly kind: "database"; readonly slot: Slot; readonly bytes: number }
  | { readonly kind: "snapshots"; readonly slot: Slot }
  /** There is none (W1). The log is needed after this slot. */
  | { readonly kind: "witness"; readonly slot: Slot };

/** The replica of a shard, in the data directory of its node. */
export interface InspectedCopy {
  readonly shard: number;
  /** Relative to the data directory. */
  readonly folder: string;
  readonly found: Inspection;
}

/** Gets null if the identity is unknown. */
export type WordingOf = (identity: IdentityFile | null) => Wording;

export class Inspection {
  readonly #wordingOf: WordingOf;
  identity: IdentityFile | null = null;
  genesis: Genesis | null = null;
  log: LogFacts | null = null;
  /** Null if it is unknown. */
  state: StateFacts | null = null;
  /** The log begins with the first slot, so a lost state can be rebuilt from it. */
  reachesBack = false;
  snapshots: readonly SnapshotFacts[] = [];
  /** Files that a start does not read. */
  readonly leftOver: Finding[] = [];
  /** Problems. */
  readonly findings: Finding[] = [];
  /** Harmless remains of an interruption, which the next start cleans up. */
  readonly notes: Finding[] = [];
  /** The three lists above have the entries of these copies too. */
  readonly copies: InspectedCopy[] = [];

  constructor(wordingOf: WordingOf) {
    this.#wordingOf = wordingOf;
  }

  find(file: string, offset: number | null, words: Words): void {
    this.findings.push({ file, offset, text: worded(words, this.wording) });
  }

  note(file: string, offset: number | null, words: Words): void {
    this.notes.push({ file, offset, text: worded(words, this.wording) });
  }

  get wording(): Wording {
    return this.#wordingOf(this.identity);
  }

  /** Where lost data can come from. */
  get source(): string {
    return this.genesis !== null && this.genesis.members.length > 1
      ? `the data will be copied from the other ${this.wording.noun}s`
      : "only members that were added later have a copy of the data; if there are none, restore a snapshot of the cluster";
  }

  /** The same for lost state, which may also be in the log. */
  get sourceOfState(): string {
    return this.reachesBack ? "the data will be restored from the log" : this.source;
  }
}

/** For files that were set aside. Until the state is whole again, they may have the only copy of some of it. */
export const KEEP_DAMAGED = "keep it until the member serves its data again";
