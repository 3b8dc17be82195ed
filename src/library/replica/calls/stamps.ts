// The time and the random seed that a replica adds to each command of its callers. Rule: random bytes are drawn only if
// the machine reads a seed, so that simulated runs of other machines do not depend on them.
import { Random } from "../../../base/random.js";
import type { SeedExtension, Stamp } from "../../machine/machine.js";

export class Stamps {
  readonly #randomHex: (bytes: number) => string;
  #random: Random | null = null;

  constructor(randomHex: (bytes: number) => string) {
    this.#randomHex = randomHex;
  }

  next(now: number, ballot?: number): Stamp {
    return new CommandStamp(this, now, ballot);
  }

  /** 32 random bits. */
  draw(): number {
    const word = (): number => Number.parseInt(this.#randomHex(4), 16);
    this.#random ??= Random.ofState([word(), word(), word(), word()]);
    return this.#random.next() * 2 ** 32;
  }
}

class CommandStamp implements Stamp {
  readonly now: number;
  readonly ballot: number | undefined;
  readonly #stamps: Stamps;
  #seed: number | null = null;
  #extension: SeedExtension | undefined;

  constructor(stamps: Stamps, now: number, ballot: number | undefined) {
    this.#stamps = stamps;
    this.now = now;
    this.ballot = ballot;
  }

  get seed(): number {
    this.#seed ??= this.#stamps.draw();
    return this.#seed;
  }

  get seedExtension(): SeedExtension {
    const stamps = this.#stamps;
    this.#extension ??= [stamps.draw(), stamps.draw(), stamps.draw()];
    return this.#extension;
  }
}
