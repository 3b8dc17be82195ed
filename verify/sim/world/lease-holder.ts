// A program that holds a lease: it gets one, renews it through any replica, and gets another when it has ended. Rule:
// as long as the holder may rely on the lease by its own clock, the lease does not expire (20). The leader's clock may
// be too fast, but not by more than the drift bound.

import type { Random } from "../../../src/base/random.js";
import { streamOf } from "../../dice.js";
import { InvariantBroken } from "../observer/ghost.js";
import type { Host } from "./host.js";
import type { World } from "./world.js";

/** Clocks are fast by a fifth at most, so at least this part of the TTL passes in true time. */
const LEAST_PART = 1 / 1.2 - 0.001;
/** Short ones, so that a leader which is paused finds leases expired that its successor has renewed. */
const MOST_TTL = 2;
/** The part of its TTL after which a lease is renewed. */
const RENEWED_AFTER = 0.6;
/** A holder does not wait longer for an answer, as the replica may have died. */
const TIMEOUT_MS = 700;
const AGAIN_MS = 100;
/** One renewal in so many is late, as if the program had been paused, so its lease may end without its knowledge. */
const LATE_EVERY = 20;

interface Held {
  readonly id: bigint;
  readonly ttl: number;
  /** When the last request was sent that was answered well. */
  since: number;
  /** When the first replica ended the lease; null: none has. */
  endedAt: number | null;
}

export class LeaseHolder {
  readonly #world: World;
  readonly #random: Random;
  readonly #number: number;
  #grants = 0;
  #held: Held | null = null;
  /** Numbers the steps, so that late answers to earlier ones start none. */
  #step = 0;
  /**
   * Every other holder stays with one replica for as long as that believes it leads. Its leases are the shortest, so
   * that they can end while a leader that was paused still believes it.
   */
  readonly #staysWithLeader: boolean;
  #leader: Host | null = null;
  #isStopped = false;

  constructor(world: World, number: number, seed: number) {
    this.#world = world;
    this.#random = streamOf(seed, `lease holder ${number}`);
    this.#number = number;
    this.#staysWithLeader = number % 2 === 0;
  }

  start(): void {
    this.#after(0);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** The lease that it believes to hold; null: none. */
  get lease(): bigint | null {
    return this.#held?.id ?? null;
  }

  /** A replica has ended this lease because of its age. */
  expired(id: bigint): void {
    if (this.#held?.id !== id || this.#held.endedAt !== null) return;
    this.#held.endedAt = this.#world.queue.now;
    this.#world.reach("a lease expires");
    this.#check(this.#held);
  }

  #check({ id, ttl, since, endedAt }: Held): void {
    if (endedAt === null || endedAt - since >= 1000 * ttl * LEAST_PART) return;
    const after = Math.round(endedAt - since);
    const what = `lease ${id} of ${ttl} s has ended ${after} ms after a renewal was sent that was answered`;
    this.#world.violate(new InvariantBroken(`leaseKept: ${what}`));
  }

  #after(ms: number): void {
    this.#step += 1;
    const step = this.#step;
    this.#world.queue.after(ms, () => {
      if (this.#isStopped || step !== this.#step) return;
      this.#after(TIMEOUT_MS);
      this.#ask(this.#step);
    });
  }

  #ask(step: number): void {
    const host = this.#choose();
    if (host === undefined) return;
    const asked = this.#held === null ? this.#grant(host) : this.#renew(host, this.#held);
    asked.then(
      (ms) => step === this.#step && this.#after(ms),
      () => step === this.#step && this.#after(AGAIN_MS),
    );
  }

  #choose(): Host | undefined {
    const hosts = [...this.#world.hosts.values()].filter(({ isUp, leases }) => isUp && leases !== null);
    if (this.#staysWithLeader) {
      const leaders = hosts.filter(({ core }) => core?.isLeading === true);
      this.#leader = leaders.find((host) => host === this.#leader) ?? leaders[0] ?? null;
    }
    return this.#leader ?? hosts[this.#random.below(Math.max(1, hosts.length))];
  }

  /** Resolves with the time until the next step. */
  async #grant(host: Host): Promise<number> {
    const since = this.#world.queue.now;
    this.#grants += 1;
    const id = BigInt(this.#number * 1_000_000 + this.#grants);
    const ttl = this.#staysWithLeader ? 1 : 1 + this.#random.below(MOST_TTL);
    const held = { id, ttl, since, endedAt: null };
    // It may end before its holder knows that it was granted.
    this.#held = held;
    const command = { kind: "leaseGrant", request: { ID: id, TTL: ttl } } as const;
    const result = await host.replica!.propose(command).catch(() => null);
    if (result?.kind !== "leaseGrant" && this.#held === held) this.#held = null;
    return 1000 * ttl * RENEWED_AFTER;
  }

  async #renew(host: Host, held: Held): Promise<number> {
    const since = this.#world.queue.now;
    const ttl = await host.leases!.renew(held.id);
    if (this.#held !== held) return 0;
    if (ttl === 0) {
      this.#held = null;
      return 0;
    }
    this.#world.reach("a lease is renewed");
    held.since = Math.max(held.since, since);
    this.#check(held);
    return this.#random.below(LATE_EVERY) === 0
      ? 1000 * ttl * (1 + this.#random.next())
      : 1000 * ttl * RENEWED_AFTER;
  }
}
