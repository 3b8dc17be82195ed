// A program that moves a few keys from lease to lease, takes them off their lease, and deletes them. A key must end
// with the lease of its last put, and with no other: `KeyHistory` works out what each expiry deletes.

import type { Random } from "../../../src/base/random.js";
import { streamOf } from "../../dice.js";
import type { Recorded } from "../observer/execution-order.js";
import { Client } from "./client.js";
import type { LeaseHolder } from "./lease-holder.js";
import type { World } from "./world.js";

/** Mean time between two requests. */
const PACE_MS = 600;
/** Its process in a history. */
const PROCESS = 999;
const KEYS = 3;
/** One request in so many is a deletion. */
const DELETE_EVERY = 8;

export class KeyMover {
  readonly #world: World;
  readonly #holders: readonly LeaseHolder[];
  readonly #client: Client;
  readonly #random: Random;
  #values = 0;
  #isStopped = false;

  constructor(world: World, holders: readonly LeaseHolder[], history: Recorded[]) {
    this.#world = world;
    this.#holders = holders;
    this.#client = new Client({ world, id: PROCESS, history });
    this.#random = streamOf(world.options.seed, "key mover");
  }

  start(): void {
    if (this.#holders.length === 0) return;
    this.#world.queue.after(2 * PACE_MS * this.#random.next(), () => {
      if (this.#isStopped) return;
      this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #act(): void {
    const random = this.#random;
    const up = [...this.#world.hosts.values()].filter(({ isServer }) => isServer);
    const host = up[random.below(Math.max(1, up.length))];
    if (host === undefined) return;
    const key = `moved/${random.below(KEYS)}`;
    if (random.below(DELETE_EVERY) === 0) {
      this.#client.ask(host, { kind: "delete", key });
      return;
    }
    // No lease is as likely as that of any holder.
    const lease = this.#holders[random.below(this.#holders.length + 1)]?.lease ?? 0n;
    this.#values += 1;
    this.#client.ask(host, { kind: "put", key, value: `mover.${this.#values}`, prevKv: true }, lease);
  }
}
