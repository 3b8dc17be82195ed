// Commands on the recorded state do the same as on a plain one, and leave no trace if they throw. Random programs are
// run on both; the written state shows also the order of keys, holes, and which objects are the same.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../base/random.js";
import { LegacyRecording } from "../legacy/recording.js";
import { StateWriter } from "../state-writer.js";
import { Recording } from "./recording.js";

type Fields = Record<string, unknown>;
type Part = Fields | unknown[] | Map<unknown, unknown> | Set<unknown> | Date | Uint8Array;

function textOf(state: object): string {
  const writer = new StateWriter(state, true);
  let text = "";
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next())
    text += Buffer.from(chunk).toString("latin1");
  return text;
}

function sample(): Fields {
  const ann = { name: "ann", tags: ["a", "b"] };
  const bob = { name: "bob", friend: ann };
  return {
    total: 1,
    people: [ann, bob, { name: "cid" }, 4, 5, 6],
    byName: { ann, bob, 7: 1, 3: 2 },
    map: new Map<unknown, unknown>([
      ["ann", ann],
      [bob, 1],
      [2, [1, 2]],
      ["last", null],
    ]),
    set: new Set<unknown>([ann, 1, "x", Number.NaN]),
    at: new Date(1000),
    bytes: Uint8Array.of(1, 2, 3),
    empty: {},
  };
}

/** Takes random steps through `state`, changes what it finds, and notes what it sees. */
class Program {
  readonly #random: Random;
  readonly #seen: unknown[];
  #kept: unknown;

  constructor(seed: number, seen: unknown[]) {
    this.#random = new Random(seed);
    this.#seen = seen;
    this.#kept = null;
  }

  run(state: object, steps: number): void {
    for (let i = 0; i < steps; i += 1) {
      const part = this.#partOf(state);
      if (this.#random.next() < 0.2) this.#kept = part;
      this.#seen.push(part === this.#kept);
      if (Array.isArray(part)) this.#onArray(part);
      else if (part instanceof Map) this.#onMap(part);
      else if (part instanceof Set) this.#onSet(part);
      else if (part instanceof Date) part.setTime(this.#below(5000));
      else if (part instanceof Uint8Array) part[this.#below(3)] = this.#below(200);
      else this.#onObject(part as Fields);
    }
  }

  #below(n: number): number {
    return this.#random.below(n);
  }

  #pick<T>(options: readonly T[]): T {
    return options[this.#below(options.length)]!;
  }

  #partOf(state: object): Part {
    let part = state as Part;
    while (this.#random.next() < 0.7) {
      const parts = (
        part instanceof Map || part instanceof Set
          ? [...part.keys(), ...part.values()]
          : Array.isArray(part)
            ? [...part]
            : Object.values(part)
      ).filter((one) => typeof one === "object" && one !== null);
      if (parts.length === 0) break;
      part = this.#pick(parts) as Part;
    }
    return part;
  }

  #value(): unknown {
    const made = { made: this.#below(9), list: [this.#kept], map: new Map([[this.#kept, 1]]) };
    return this.#pick([
      this.#below(100),
      "text",
      null,
      undefined,
      this.#kept,
      this.#kept,
      [],
      made,
      new Date(5),
      [made],
    ]);
  }

  #note(value: unknown): void {
    this.#seen.push(
      typeof value === "object" && value !== null ? `${Object.keys(value)} ${value === this.#kept}` : value,
    );
  }

  #onObject(part: Fields): void {
    const key = this.#pick([...Object.keys(part), "new", "8", "other"]);
    switch (this.#below(6)) {
      case 0:
      case 1:
        part[key] = this.#value();
        return;
      case 2:
      case 3:
        this.#seen.push(delete part[key]);
        return;
      case 4:
        Object.assign(part, { ...part, again: part[key] });
        return;
      default:
        this.#seen.push(key in part, Object.hasOwn(part, key), JSON.stringify(Object.keys(part)));
        this.#note(part[key]);
    }
  }

  #onMap(part: Map<unknown, unknown>): void {
    const key = this.#pick([...part.keys(), "new", this.#kept]);
    switch (this.#below(8)) {
      case 0:
      case 1:
        this.#seen.push(part.set(key, this.#value()) === part);
        return;
      case 2:
      case 3:
        this.#seen.push(part.delete(key));
        return;
      case 4:
        if (this.#below(4) === 0) part.clear();
        return;
      case 5: {
        let left = 20;
        for (const [each] of part) {
          left -= 1;
          if (left === 0) break;
          if (this.#below(3) === 0) part.delete(this.#pick([each, key]));
          if (this.#below(3) === 0) part.set(this.#pick([each, `${left}`]), left);
        }
        return;
      }
      default:
        part.forEach((value, each, whole) => {
          this.#seen.push(each === this.#kept, typeof value, whole === part);
        });
        this.#seen.push(part.size, part.has(key), [...part.values()].length);
        this.#note(part.get(key));
    }
  }

  #onSet(part: Set<unknown>): void {
    const value = this.#pick([...part, "new", this.#kept]);
    switch (this.#below(6)) {
      case 0:
        this.#seen.push(part.add(this.#value()) === part);
        return;
      case 1:
        part.delete(value);
        part.add(value);
        return;
      case 2:
        this.#seen.push(part.delete(value));
        return;
      case 3:
        if (this.#below(4) === 0) part.clear();
        return;
      default:
        this.#seen.push(
          part.size,
          part.has(value),
          [...part].indexOf(this.#kept),
          [...part.entries()].length,
        );
    }
  }

  #onArray(part: unknown[]): void {
    const at = this.#below(part.length + 2);
    const rank = (value: unknown) => (typeof value === "object" ? -1 : Number(value) || 0);
    switch (this.#below(20)) {
      case 0:
        this.#seen.push(part.push(this.#value(), this.#value()));
        return;
      case 1:
        this.#note(part.pop());
        return;
      case 2:
        this.#note(part.shift());
        return;
      case 3:
        this.#seen.push(part.unshift(this.#value()));
        return;
      case 4:
        this.#note(part.splice(at - 1, this.#below(3), this.#value(), this.#value())[0]);
        return;
      case 5:
        this.#note(part.splice(-at)[0]);
        return;
      case 6:
        this.#seen.push(part.sort((a, b) => rank(a) - rank(b)) === part);
        return;
      case 7:
        part.reverse();
        return;
      case 8:
        part.fill(this.#value(), at, at + 2);
        return;
      case 9:
        part.copyWithin(0, at);
        return;
      case 10:
        part.length = at;
        return;
      case 11:
        this.#seen.push(delete part[at]);
        return;
      case 12:
      case 13:
        part[at] = this.#value();
        return;
      case 14:
        this.#note(part.find((value) => value === this.#kept));
        this.#note(part.findLast((value) => typeof value === "number"));
        this.#seen.push(
          part.findIndex((value) => value === this.#kept || value === 7),
          part.findLastIndex((value) => value === null || value === 7),
        );
        return;
      case 15:
        this.#seen.push(
          part.some((value) => value === this.#kept),
          part.every((value) => value !== this.#kept),
        );
        this.#seen.push(
          part.filter((value) => value !== this.#kept).length,
          part.map(rank),
          part.concat([1]).length,
        );
        return;
      case 16:
        this.#seen.push(part.includes(this.#kept), part.indexOf(this.#kept), part.lastIndexOf(this.#kept));
        return;
      case 17:
        part.forEach((value, i, whole) => {
          this.#seen.push(typeof value, i, whole === part);
        });
        this.#seen.push(
          part.reduce<number>((sum, value) => sum + rank(value), 0),
          part.slice(1).length,
          part.flat().length,
        );
        return;
      case 18:
        this.#seen.push(
          part.toSorted((a, b) => rank(a) - rank(b)).length,
          part.toSpliced(0, 1).length,
          part.at(-1) === part[0],
        );
        return;
      default:
        for (const value of part) this.#note(value);
        this.#seen.push([...part.entries()].length, [...part.keys()], Object.keys(part), part.length);
    }
  }
}

const CASES = [Recording, LegacyRecording].flatMap((Type) =>
  [1, 3, 10, 40].map((steps) => ({ Type, steps })),
);

for (const { Type, steps } of CASES) {
  test(`${Type.name}: ${steps} random steps change the recorded state like a plain one, and are undone by an error`, () => {
    for (let seed = 0; seed < 150; seed += 1) {
      const recording = new Type();
      const plain = sample();
      const recorded = sample();
      for (let round = 0; round < 3; round += 1) {
        const before = textOf(recorded);
        const failure = new Error("no");
        const fails = () =>
          recording.run(recorded, (state) => {
            new Program(seed + 1e6 * round, []).run(state, steps);
            throw failure;
          });
        assert.throws(fails, failure);
        assert.equal(textOf(recorded), before, `seed ${seed}, round ${round}: the state is as before`);
        const seen: unknown[] = [];
        const expected: unknown[] = [];
        new Program(seed * 3 + round, expected!).run(plain, steps);
        recording.run(recorded, (state) => new Program(seed * 3 + round, seen!).run(state, steps));
        assert.deepEqual(seen, expected, `seed ${seed}, round ${round}`);
        assert.equal(textOf(recorded), textOf(plain), `seed ${seed}, round ${round}: the same state`);
      }
    }
  });
}
