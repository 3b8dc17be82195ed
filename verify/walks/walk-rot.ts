// In some walks, the states of a few or most replicas differ from some slot on. A replica may be fenced for its state
// only if its digest differs from one on which a majority of the voters agrees (F14). So while only a minority is
// wrong, the others are never fenced, however alike the wrong states are and whoever leads.

import assert from "node:assert/strict";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ballot.js";
import type { Notice } from "../../src/paxos/terms/outbox.js";
import type { Cluster } from "../../test/core/cluster.js";
import { streamOf } from "../dice.js";
import { InvariantBroken } from "../sim/observer/ghost.js";

const SHARE = 0.15;
/**
 * Many walks execute only a few slots. If digests were rare or the error began late, too few replicas would announce
 * one.
 */
const INTERVALS = [1, 2, 4] as const;
const LATEST = 6;
/** At the end, all replicas announce their digests again this many times. */
const TIMES = 4;

export class Rot {
  readonly #cluster: Cluster;
  readonly #rotten: Set<ReplicaId>;
  readonly #isOn: boolean;
  readonly #interval: number;
  readonly #from: Slot;
  /** Whether the wrong states are all the same, or each is different. */
  readonly #areAlike: boolean;
  /** The last slot for which each life has announced a digest. */
  readonly #told: Map<string, Slot>;
  /** The replicas that have announced a digest for each slot. */
  readonly #tellers: Map<Slot, Set<ReplicaId>>;
  /** How many replicas were fenced. */
  fences: number;

  /** Uses its own random generator, so that other walks are not affected. */
  constructor(cluster: Cluster, seed: number) {
    const random = streamOf(seed, "rot");
    const { ids } = cluster;
    this.#cluster = cluster;
    const isChanging = ids.length > cluster.memberships.first.voters.length;
    this.#isOn = random.next() < SHARE && !isChanging;
    this.#interval = INTERVALS[random.below(INTERVALS.length)]!;
    this.#from = 1 + random.below(LATEST);
    this.#areAlike = random.next() < 0.5;
    this.#told = new Map();
    this.#tellers = new Map();
    this.fences = 0;
    const sound = [...ids];
    for (let left = 1 + random.below(ids.length - 1); left > 0; left -= 1) {
      sound.splice(random.below(sound.length), 1);
    }
    this.#rotten = new Set(ids.filter((id) => !sound.includes(id)));
    cluster.onNotice = (id, notice) => {
      if (notice.kind !== "diverged") return;
      this.fences += 1;
      this.#check(id, notice);
    };
  }

  #digestOf(id: ReplicaId, slot: Slot): number {
    const isRotten = this.#rotten.has(id) && slot >= this.#from;
    const rot = isRotten ? (this.#areAlike ? 100 : id) : 0;
    return slot * 1000 + rot;
  }

  get #majority(): number {
    return Math.floor(this.#cluster.memberships.first.voters.length / 2) + 1;
  }

  #check(id: ReplicaId, { slot, members }: Notice & { readonly kind: "diverged" }): void {
    const tellers = this.#tellers.get(slot) ?? new Set();
    const digests = new Set(members.map((member) => this.#digestOf(member, slot)));
    const isOne = digests.size === 1 && !digests.has(this.#digestOf(id, slot));
    const areMost = new Set(members).size >= this.#majority && members.every((member) => tellers.has(member));
    if (isOne && areMost) return;
    throw new InvariantBroken(
      `fencesTheWrong: ${id} is fenced after slot ${slot} by ${members}; told it have ${[...tellers]}, rotten are ` +
        `${[...this.#rotten]}`,
    );
  }

  /** Gives each core the digest of what its replica has executed since. */
  tell(): void {
    if (!this.#isOn) return;
    for (const id of this.#withState(this.#cluster.ids)) {
      const { core, incarnation } = this.#cluster.replica(id);
      if (core !== null && this.#slotOf(id) > (this.#told.get(`${id}.${incarnation}`) ?? 0)) this.#say(id);
    }
  }

  /** A witness has no state, and so no digests (W1). */
  #withState(ids: readonly ReplicaId[]): ReplicaId[] {
    return ids.filter((id) => id !== this.#cluster.memberships.first.witness);
  }

  /** The newest slot for which the replica has a digest; 0: none. */
  #slotOf(id: ReplicaId): Slot {
    const { length } = this.#cluster.replica(id).executed;
    return length - (length % this.#interval);
  }

  #say(id: ReplicaId): void {
    const slot = this.#slotOf(id);
    this.#told.set(`${id}.${this.#cluster.replica(id).incarnation}`, slot);
    if (!this.#tellers.has(slot)) this.#tellers.set(slot, new Set());
    this.#tellers.get(slot)!.add(id);
    this.#cluster.step(id, { kind: "digest", slot, digest: this.#digestOf(id, slot) });
  }

  /**
   * All of `running` have caught up and hear each other. If they include a majority with the same state, all others
   * must soon be fenced.
   */
  mustFence(running: readonly ReplicaId[], timeoutMs: number): void {
    const alive = this.#withState(running);
    const slot = this.#slotOf(running[0]!);
    if (!this.#isOn || slot === 0) return;
    const camps = alive.map((id) => alive.filter((other) => this.#areSame(id, other, slot)));
    const majority = camps.find((camp) => camp.length >= this.#majority);
    if (majority === undefined) return;
    const others = alive.filter((id) => !majority.includes(id));
    const areFenced = () => others.every((id) => this.#cluster.core(id).state.digests.isFenced);
    // A core forgets its digests when a snapshot is installed, so they are given to it again.
    for (let i = 0; i < TIMES; i += 1) {
      for (const id of alive) this.#say(id);
      if (this.#cluster.run(timeoutMs / TIMES, areFenced)) return;
    }
    assert.fail(
      `fencesTooFew: of ${others} not all are fenced; ${majority} have another digest of slot ${slot}`,
    );
  }

  #areSame(a: ReplicaId, b: ReplicaId, slot: Slot): boolean {
    return this.#digestOf(a, slot) === this.#digestOf(b, slot);
  }
}
