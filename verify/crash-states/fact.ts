// What a workload requested and what was reported back to it: the truth against which a recovery is checked. Rule: what
// was reported as done survives every power failure, and what was never requested never appears.
import type { Ballot, Slot } from "../../src/paxos/terms/ballot.js";
import type { LogRecord } from "../../src/paxos/terms/outbox.js";

/** What a start has found, as plain data. */
export interface Found {
  readonly incarnation: number;
  readonly diskId: string;
  /** In hex digits; empty: none. */
  readonly genesis: string;
  readonly promised: Ballot;
  readonly compactedUpTo: Slot;
  /** The slot up to which a state is stored. */
  readonly held: Slot;
  /** As returned by `describeLog`. */
  readonly log: string;
  readonly faulty: string;
  /** The state after executing everything up to `chosenUpTo`; empty if there is no machine. */
  readonly state: string;
  readonly chosenUpTo: Slot;
}

export interface Turn {
  readonly promise: Ballot;
  readonly records: readonly LogRecord[];
}

export type Fact =
  | { readonly kind: "starting" }
  | { readonly kind: "started"; readonly incarnation: number; readonly diskId: string }
  | { readonly kind: "saving genesis"; readonly genesis: string }
  | { readonly kind: "saved genesis" }
  | { readonly kind: "recovered"; readonly found: Found }
  | { readonly kind: "turn"; readonly turn: Turn }
  /** This many turns of this life are durable. */
  | { readonly kind: "proven"; readonly turns: number }
  | { readonly kind: "compacting"; readonly upTo: Slot }
  | { readonly kind: "compacted"; readonly upTo: Slot }
  /** The state after `slot` may come from another replica. */
  | { readonly kind: "offered"; readonly slot: Slot }
  | { readonly kind: "held"; readonly slot: Slot };

export class Facts {
  begun = 0;
  incarnation = 0;
  diskId = "";
  genesis = "";
  isGenesisSaved = false;
  turns: readonly Turn[] = [];
  /** How many of the turns are durable. The current life found those before `lifeFrom` when it started. */
  proven = 0;
  lifeFrom = 0;
  /** Slots up to which a compaction was requested, and the highest one for which it was reported as done. */
  compactions: readonly Slot[] = [];
  compactedUpTo: Slot = 0;
  heldUpTo: Slot = 0;
  offered: Slot = 0;
  /** Increases with every fact. */
  count = 0;

  copy(): Facts {
    return Object.assign(new Facts(), this);
  }

  /** `prefixOf` returns after how many turns the log looks as it was found; it throws if there is no such number. */
  take(fact: Fact, prefixOf: (found: Found, facts: Facts) => number): void {
    switch (fact.kind) {
      case "starting":
        this.begun += 1;
        break;
      case "started":
        this.incarnation = fact.incarnation;
        this.diskId = fact.diskId;
        break;
      case "saving genesis":
        this.genesis = fact.genesis;
        break;
      case "saved genesis":
        this.isGenesisSaved = true;
        break;
      case "recovered":
        this.#recovered(fact.found, prefixOf(fact.found, this));
        break;
      case "turn":
        this.turns = [...this.turns, fact.turn];
        break;
      case "proven":
        this.proven = this.lifeFrom + fact.turns;
        break;
      case "compacting":
        this.compactions = [...this.compactions, fact.upTo];
        break;
      case "compacted":
        this.compactedUpTo = Math.max(this.compactedUpTo, fact.upTo);
        break;
      case "offered":
        this.offered = Math.max(this.offered, fact.slot);
        break;
      case "held":
        this.heldUpTo = Math.max(this.heldUpTo, fact.slot);
        break;
    }
    this.count += 1;
  }

  /** What a life found at its start is durable, and there is nothing else. */
  #recovered(found: Found, prefix: number): void {
    this.turns = [...this.turns.slice(0, prefix), { promise: found.promised, records: [] }];
    this.proven = this.turns.length;
    this.lifeFrom = this.proven;
    this.compactions = [...this.compactions, found.compactedUpTo];
    this.compactedUpTo = found.compactedUpTo;
    this.heldUpTo = found.held;
    this.genesis = found.genesis;
    this.isGenesisSaved = found.genesis !== "";
  }
}
