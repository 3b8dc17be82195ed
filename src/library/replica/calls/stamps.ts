// The time and the random seed that a replica adds to each command of its callers. Rule: random bytes are drawn only if
// the machine reads a seed, so that simulated runs of other machines do not depend on them.
import { Random } from "../../../base/random.js";
import type { Stamp } from "../../machine/machine.js";
import type { Clock } from "../ports.js";

export class Stamps {
  readonly #clock: Pick<Clock, "wallNow">;
  readonly #randomHex: (bytes: number) => string;
  #random: Random | null = null;

  constructor(clock: Pick<Clock, "wallNow">, randomHex: (bytes: number) => string) {
    this.#clock = clock;
    this.#randomHex = randomHex;
  }

  next(ballot?: number): Stamp {
    return new CommandStamp(this, this.#clock.wallNow(), ballot);
  }

  seed(): number {
    this.#random ??= new Random(Number.parseInt(this.#randomHex(6), 16));
    return this.#random.next() * 2 ** 32;
  }
}

class CommandStamp implements Stamp {
  readonly now: number;
  readonly ballot: number | undefined;
  readonly #stamps: Stamps;
  #seed: number | null = null;

  constructor(stamps: Stamps, now: number, ballot: number | undefined) {
    this.#stamps = stamps;
    this.now = now;
    this.ballot = ballot;
  }

  get seed(): number {
    this.#seed ??= this.#stamps.seed();
    return this.#seed;
  }
}
