// The requests of clients: the usual kinds, over few keys. Every value is unique, so a value shows who wrote it and
// when.
import type { Random } from "../../../src/base/random.js";
import type { Request } from "../history/operation.js";

export interface Extremes {
  /** Values are padded to at most this many characters. */
  readonly longest: number;
  /** The chance that a transaction is one that the machine must refuse. */
  readonly refusals: number;
}

const NONE: Extremes = { longest: 0, refusals: 0 };

export class Requests {
  readonly #name: string;
  readonly #random: Random;
  readonly #keys: number;
  readonly #extremes: Extremes;
  #values: number;

  /** `name` is the prefix of all its values and must be unique. */
  constructor(name: string, random: Random, keys: number, extremes: Extremes = NONE) {
    this.#name = name;
    this.#random = random;
    this.#keys = keys;
    this.#extremes = extremes;
    this.#values = 0;
  }

  next(): Request {
    const random = this.#random;
    const key = this.#key();
    const kind = random.below(20);
    if (kind < 8) {
      const put = { kind: "put", key, value: this.#value() } as const;
      return random.next() < 0.3 ? { ...put, prevKv: true } : put;
    }
    if (kind < 14) return { kind: "get", key };
    if (kind < 15) return { kind: "get", key, local: true };
    if (kind < 17) return { kind: "delete", key };
    return this.#txn(key);
  }

  put(): Request {
    return { kind: "put", key: this.#key(), value: this.#value() };
  }

  #key(): string {
    return `k${this.#random.below(this.#keys)}`;
  }

  #value(): string {
    this.#values += 1;
    const value = `${this.#name}.${this.#values}`;
    const { longest } = this.#extremes;
    return longest === 0 ? value : value.padEnd(this.#random.below(longest), ".");
  }

  /**
   * Two puts if the key exists, otherwise one, so that a half-executed transaction would show. Some put a key twice and
   * are refused.
   */
  #txn(key: string): Request {
    const put = (at: string) => ({ kind: "put", key: at, value: this.#value() }) as const;
    const isRefused = this.#random.next() < this.#extremes.refusals;
    const other = isRefused ? key : `${this.#key()}+`;
    return {
      kind: "txn",
      compares: [{ key, target: "create", relation: ">", operand: 0 }],
      success: [put(key), put(other)],
      failure: [put(key)],
    };
  }
}
