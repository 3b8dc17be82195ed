// In some walks the members change again and again, while everything else happens as well. A new membership may be any
// set of replicas, but those whose logs may lose their ends never decide alone.

import type { Random } from "../../src/base/random.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import { type Membership, majorityOf, withWitness } from "../../src/paxos/terms/membership.js";
import type { Cluster } from "../../test/core/cluster.js";
import { streamOf } from "../dice.js";
import type { Log } from "./walk-traffic.js";

/** The chance per step. */
const PACES = [0.01, 0.03, 0.1];

export class Moves {
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #log: Log;
  readonly #pace: number;
  readonly #victims: ReadonlySet<ReplicaId>;
  /** Every membership that there has been, or that somebody has asked for. */
  readonly all: Membership[];

  /** Uses its own random generator, so that other walks are not affected. */
  constructor(cluster: Cluster, seed: number, victims: ReadonlySet<ReplicaId>, log: Log) {
    this.#cluster = cluster;
    this.#random = streamOf(seed, "members");
    this.#log = log;
    const hasLearners = cluster.ids.length > cluster.memberships.first.voters.length;
    this.#pace = hasLearners ? PACES[this.#random.below(PACES.length)]! : 0;
    this.#victims = victims;
    this.all = [cluster.memberships.first];
  }

  /** To be called at each step. */
  move(): void {
    if (this.#pace === 0 || this.#random.next() >= this.#pace) return;
    const { leaders } = this.#cluster;
    if (leaders.length === 0) return;
    const leader = leaders[this.#random.below(leaders.length)]!;
    const before = this.#cluster.replica(leader).core!.memberships.newest.membership;
    // The same change may be asked for twice, at different leaders.
    const membership = this.#random.next() < 0.2 ? this.all.at(-1)! : this.#draw(before);
    if (membership === null || this.#bringsWitnessBack(before, membership)) return;
    this.#log(() => `${leader} is asked for the members ${membership.voters}`);
    this.all.push(membership);
    this.#cluster.changeMembers(leader, membership);
  }

  #draw({ witness }: Membership): Membership | null {
    const voters = this.#cluster.ids.filter(() => this.#random.next() < 0.6);
    // A witness stays one, and never decides alone.
    if (voters.every((voter) => voter === witness)) return null;
    const majority = majorityOf(voters);
    const phase2 = 1 + this.#random.below(voters.length);
    const flexible = { ...majority, phase1: voters.length + 1 - phase2, phase2 };
    const membership = withWitness(this.#random.below(4) === 0 ? flexible : majority, witness);
    return this.isEnough(
      membership,
      voters.filter((voter) => !this.#victims.has(voter)),
    )
      ? membership
      : null;
  }

  /** No id is used twice, so a witness that was removed never comes back (V5). */
  #bringsWitnessBack(before: Membership, after: Membership): boolean {
    const { witness } = this.all[0]!;
    return witness !== undefined && before.witness === undefined && after.voters.includes(witness);
  }

  /** Whether `ids` include quorums of both kinds. */
  isEnough({ voters, phase1, phase2 }: Membership, ids: readonly ReplicaId[]): boolean {
    return ids.filter((id) => voters.includes(id)).length >= Math.max(phase1, phase2);
  }
}
