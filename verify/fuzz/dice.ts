// The choices of the generators, and the damage that they do to valid input.
import { Random } from "../../src/base/random.js";

const EDGE_BYTES = [0, 1, 0x0a, 0x0d, 0x20, 0x22, 0x25, 0x5c, 0x7b, 0x7f, 0x80, 0xc0, 0xfe, 0xff];
/** Repeated input is at most this long, which is enough for quadratic work to look like a hang. */
const LONG_BYTES = 300_000;

export const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");

export class Dice extends Random {
  /** One in so many parts of the input is damaged. Too much damage would hide the deeper layers. */
  #damageEvery = 1;

  /** To be called for each connection. */
  chooseDamage(): void {
    this.#damageEvery = this.pick([4, 15, 60, 1_000_000]);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  /** Whether to break a rule here. */
  errs(): boolean {
    return this.oneIn(this.#damageEvery);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** Between `least` and `most` results of `make`. */
  several<T>(least: number, most: number, make: (index: number) => T): T[] {
    return Array.from({ length: least + this.below(most - least + 1) }, (_, index) => make(index));
  }

  bytes(most: number): Buffer {
    return Buffer.from(
      this.several(0, most, () => (this.oneIn(2) ? this.pick(EDGE_BYTES) : this.below(256))),
    );
  }

  /** Mostly returns the bytes as they are. */
  damaged(bytes: Uint8Array): Buffer {
    let result: Buffer = Buffer.from(bytes);
    if (!this.errs()) return result;
    do result = this.#changed(result);
    while (this.oneIn(3));
    return result;
  }

  #changed(bytes: Buffer): Buffer {
    const from = this.below(bytes.length + 1);
    const to = Math.min(bytes.length, from + 1 + this.below(this.pick([1, 4, 40])));
    const before = bytes.subarray(0, from);
    const part = bytes.subarray(from, to);
    const after = bytes.subarray(to);
    const repeated = (length: number): Buffer =>
      part.length === 0 ? part : Buffer.alloc(length - (length % part.length), part);
    const parts = this.pick<() => Uint8Array[]>([
      () => [before],
      () => [before, after],
      () => [before, this.bytes(8), part, after],
      () => [before, Buffer.alloc(part.length, this.pick(EDGE_BYTES)), after],
      () => [before, Uint8Array.from(part, (byte) => byte ^ (1 << this.below(8))), after],
      () => [before, Uint8Array.from(part, (byte) => byte + this.pick([-1, 1])), after],
      () => [before, repeated(this.oneIn(20) ? LONG_BYTES : this.pick([80, 2_000])), after],
    ])();
    return Buffer.concat(parts);
  }

  /** Cuts the bytes into a few pieces, none of them empty. */
  pieces(bytes: Buffer): Buffer[] {
    const cuts = this.several(0, this.pick([0, 1, 5]), () => this.below(bytes.length + 1)).sort(
      (a, b) => a - b,
    );
    const ends = [...cuts, bytes.length];
    return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end)).filter(({ length }) => length > 0);
  }
}
