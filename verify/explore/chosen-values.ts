// Which values are chosen, given the replicas' durable votes. The ghost decides this once for each combination of
// votes.
import { encodeUtf8 } from "../../src/base/utf8.js";
import type { Memberships } from "../../src/paxos/terms/membership.js";
import type { Value } from "../../src/paxos/terms/value.js";
import type { BySlot } from "../sim/observer/by-slot.js";
import { Ghost, payloadKey } from "../sim/observer/ghost.js";
import { agreement, nonTriviality } from "../sim/observer/invariants.js";
import { Interner, PairMap } from "./interner.js";
import { describeDurableVotes, type Surroundings } from "./replica-ghost.js";
import type { ReplicaLife } from "./replica-life.js";

export interface Chosen {
  /** Equal values have equal numbers. */
  readonly number: number;
  readonly values: BySlot<Value>;
  readonly voters: Surroundings["voters"];
}

/** Numbers for the combined votes of several replicas start here, above those of single replicas. */
const TOGETHER = 2 ** 24;

export class ChosenValues {
  readonly #memberships: Memberships;
  /** The payloads of all commands that may be proposed, and the change of the voters. */
  readonly submitted: ReadonlySet<string>;
  readonly #votes = new Interner<ReplicaLife>();
  readonly #numbers = new Interner<null>();
  readonly #found: Chosen[] = [];
  /**
   * Maps the votes of the first replicas and those of the next one to a new number; for the last replica, to an index
   * in `#found`.
   */
  readonly #next = new PairMap();
  #together = TOGETHER;

  constructor(memberships: Memberships, commands: readonly string[], change: Value) {
    this.#memberships = memberships;
    this.submitted = new Set([...commands.map(encodeUtf8), change].map(payloadKey));
  }

  /** The number of this replica's votes: equal votes have equal numbers. */
  votesOf(life: ReplicaLife): number {
    return this.#votes.id(`${life.id} ${describeDurableVotes(life.ghost)}`, () => life);
  }

  /** What is chosen if the replicas have the votes with these numbers. Throws `InvariantBroken`. */
  of(votes: Int32Array): Chosen {
    const last = votes.length - 1;
    let key = votes[0]!;
    for (let at = 1; at <= last; at += 1) {
      let next = this.#next.get(key, votes[at]!);
      if (next < 0) {
        next = at === last ? this.#judge(votes) : this.#together;
        this.#together += 1;
        this.#next.set(key, votes[at]!, next);
      }
      key = next;
    }
    return this.#found[key]!;
  }

  #judge(votes: Int32Array): number {
    const ghost = new Ghost(this.#memberships);
    for (const key of this.submitted) ghost.submitted.add(key);
    const all = [...votes].map((number) => this.#votes.values[number]!.ghost.replica.durableVotes);
    const slots = new Set(all.flatMap((durable) => [...durable].map(([slot]) => slot)));
    // In order, because who votes on a slot follows from the values before it.
    for (const slot of [...slots].sort((a, b) => a - b)) {
      for (const [at, durable] of all.entries()) {
        for (const [ballot, voted] of durable.get(slot) ?? []) {
          const value = ghost.countVote(at + 1, slot, ballot, voted);
          if (value === null) continue;
          agreement(ghost, slot, value);
          nonTriviality(ghost, slot, value);
        }
      }
    }
    const texts = [...ghost.chosen].map(([slot, value]) => `${slot}:${payloadKey(value)}`).sort();
    const number = this.#numbers.id(texts.join(), () => null);
    this.#found.push({ number, values: ghost.chosen, voters: ghost.voters });
    return this.#found.length - 1;
  }
}
