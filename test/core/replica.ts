// One replica of a test cluster: its core while it runs, its disk, and what it has executed.
import assert from "node:assert/strict";
import type { Paxos } from "../../src/paxos/paxos.js";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ballot.js";
import type { ChosenEntry } from "../../src/paxos/terms/message.js";
import type { Outbox } from "../../src/paxos/terms/outbox.js";
import { TestDisk } from "./disk.js";

export class TestReplica {
  readonly id: ReplicaId;
  readonly disk = new TestDisk();
  incarnation = 0;
  /** Null: crashed. */
  core: Paxos | null = null;
  turn = 0;
  /** How far its clock is behind the world's. Clocks may run at any speed, because safety never depends on them. */
  lag = 0;
  /** Turns that are not synced yet, oldest first. */
  waiting: { readonly outbox: Outbox; readonly at: number }[] = [];
  executed: ChosenEntry[] = [];
  /** The commands in `executed` as text, up to some entry. Only `Cluster.hasExecuted` updates it. */
  texts = { upTo: 0, known: new Set<string>() };
  nextNumber = 1;
  nextRead = 1;
  /** Reads answered in this life, with their slots. */
  readonly answered = new Map<number, Slot>();

  constructor(id: ReplicaId) {
    this.id = id;
  }

  get alive(): Paxos {
    assert(this.core !== null, `replica ${this.id} is up`);
    return this.core;
  }
}
