// In some walks, a few logs lose their ends, so that these replicas cannot tell what they voted for (A4). The others
// always form a phase-1 quorum, so one of them has an intact copy of every chosen value, and they can elect a leader.

import type { Random } from "../../src/base/random.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { Cluster } from "../../test/core/cluster.js";
import { streamOf } from "../dice.js";
import { kill } from "./walk-healing.js";
import type { Log } from "./walk-traffic.js";

const SHARE = 0.4;
/** The chance per step, in such a walk. */
const PACES = [0.004, 0.015, 0.05];
/** The chance that the replica restarts at once. */
const AT_ONCE = 0.7;

export class HiddenEnds {
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #log: Log;
  readonly #pace: number;
  readonly victims: Set<ReplicaId>;
  /** How often a log has lost its end. */
  strikes: number;

  /** Uses its own random generator, so that other walks are not affected. */
  constructor(cluster: Cluster, seed: number, log: Log) {
    const random = streamOf(seed, "hidden ends");
    const { ids, memberships } = cluster;
    this.#cluster = cluster;
    this.#random = random;
    this.#log = log;
    this.#pace = random.decide("hidesEnds", SHARE) ? random.choose("hiddenEndChance", PACES) : 0;
    this.victims = new Set();
    const { voters, phase1 } = memberships.first;
    for (let left = voters.length - phase1; left > 0; left -= 1) {
      this.victims.add(ids[random.below(ids.length)]!);
    }
    this.strikes = 0;
  }

  /** To be called at each step. */
  strike(): void {
    if (this.#pace === 0 || this.#random.next() >= this.#pace || this.victims.size === 0) return;
    const id = [...this.victims][this.#random.below(this.victims.size)]!;
    const cluster = this.#cluster;
    const random = this.#random;
    if (cluster.replica(id).core !== null) kill({ cluster, random, log: this.#log }, id);
    this.#log(() => `the end of the log of ${id} is hidden`);
    cluster.hideEnd(id);
    this.strikes += 1;
    if (random.next() < AT_ONCE) cluster.restart(id);
  }
}
