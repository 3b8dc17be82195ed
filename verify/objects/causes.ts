// Makes what happens in one object the cause of what happens in another, which may be in another shard. A backup that
// has such a result must have its cause.

import type { EffectContext } from "../../src/objects/index.js";
import type { Dice } from "../dice.js";
import type { Callers } from "./callers.js";
import type { Cluster } from "./cluster.js";
import type { Call } from "./model.js";
import type { Running } from "./node-machine.js";
import { hasCommand, KEYS, typesIn } from "./program.js";

const MOST_CALLS_IN_CHAIN = 60;

export class Causes {
  /** By the name of an effect: the call that it makes, or null if it makes none. */
  readonly relays = new Map<string, Call | null>();
  /** While it is set, half of the effects that run for the first time get a call to make, and otherwise a few. */
  isRelaying = false;
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #callers: Callers;

  constructor(cluster: Cluster, callers: Callers) {
    this.#cluster = cluster;
    this.#dice = cluster.site.dice.fork("causes");
    this.#callers = callers;
    cluster.inEffect = (name, context, running) => this.#relay(name, context, running);
  }

  /** Resolves with whether the effect has done its work. Its id is the `once` of its call, as in a saga. */
  async #relay(name: string, { id, objects }: EffectContext, running: Running): Promise<boolean> {
    const dice = this.#dice;
    if (!this.relays.has(name)) {
      const address = { type: dice.pick(typesIn(running.release)), key: dice.pick(KEYS) };
      const makesCall = dice.chance(this.isRelaying ? 0.5 : 0.2);
      this.relays.set(name, makesCall ? this.#callers.draw(address, "one", id, name) : null);
    }
    const call = this.relays.get(name);
    if (!call) return true;
    if (!hasCommand(running.release, call)) return false;
    const isAnswered = await this.#callers.send(running, call, { isPatient: true, objects });
    // With two failures, the next attempt comes after the `onceMs` of carts.
    return isAnswered && !(call.type === "cart" && call.attempts < 3 && dice.chance(0.6));
  }

  /** A caller who makes each call as soon as the last one is answered, until `isOver`. */
  async chain(isOver: () => boolean): Promise<void> {
    const dice = this.#dice;
    for (let made = 0; made < MOST_CALLS_IN_CHAIN && !isOver(); made += 1) {
      const { serving } = this.#cluster;
      if (serving.length === 0) return;
      await this.#callers.call(dice.pick(serving), "room", dice.pick(KEYS));
    }
  }
}
