// Entries expire when they are due and never early, in whatever order they were added.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { Deadlines, Timed } from "./deadlines.js";

class Entry extends Timed {
  expiredAt = -1;
  readonly #now: () => number;

  constructor(now: () => number) {
    super();
    this.#now = now;
  }

  override expire(): void {
    assert.equal(this.expiredAt, -1, "once");
    this.expiredAt = this.#now();
  }
}

test("each entry expires within 16 ms after it is due, however far away that is, and with few wake-ups", async () => {
  const times = fc.array(fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 0, max: 60_000 })));
  await fc.assert(
    fc.property(times, fc.integer({ min: 0, max: 100_000 }), (delays, start) => {
      let now = start;
      const requests: number[] = [];
      const deadlines = new Deadlines(0, (at) => requests.splice(0, 1, at));
      const entries = delays.map((delay) => {
        const entry = new Entry(() => now);
        deadlines.add(entry, now + delay);
        return entry;
      });
      let wakes = 0;
      for (; requests.length > 0; wakes += 1) {
        now = Math.max(now, requests.pop()!);
        deadlines.advance(now);
      }
      // One for each entry in each round of 8 seconds.
      assert.ok(wakes <= 1 + 8 * entries.length, `${wakes} wake-ups`);
      for (const [i, entry] of entries.entries()) {
        const late = entry.expiredAt - start - delays[i]!;
        assert.ok(late >= 0 && late <= 16, `${late} ms late`);
      }
    }),
    { numRuns: 50 },
  );
});

test("removed entries do not expire, and an entry that expires may remove another", () => {
  let now = 0;
  const deadlines = new Deadlines(now, () => {});
  const [first, second, third, month] = Array.from({ length: 4 }, () => new Entry(() => now));
  deadlines.add(first!, 20);
  deadlines.add(second!, 20);
  deadlines.add(third!, 20);
  deadlines.add(month!, 30 * 24 * 3_600_000);
  deadlines.remove(second!);
  deadlines.remove(second!);
  const expire = third!.expire.bind(third);
  third!.expire = () => {
    expire();
    deadlines.remove(first!);
  };
  now = 1000;
  deadlines.advance(now);
  assert.deepEqual([first!.expiredAt, second!.expiredAt, third!.expiredAt], [-1, -1, 1000]);
  assert.equal(deadlines.size, 1);
  now = 30 * 24 * 3_600_000 + 16;
  deadlines.advance(now);
  assert.deepEqual([month!.expiredAt, deadlines.size], [now, 0]);
});

test("an infinite deadline adds no entry", () => {
  const deadlines = new Deadlines(0, () => assert.fail("nothing to wait for"));
  const entry = new Entry(() => 0);
  deadlines.add(entry, Number.POSITIVE_INFINITY);
  deadlines.remove(entry);
  assert.equal(deadlines.size, 0);
});

test("a timer that fires too early is set again", () => {
  const requests: number[] = [];
  const deadlines = new Deadlines(0, (at) => requests.push(at));
  deadlines.add(new Entry(() => 0), 20);
  deadlines.advance(23.5);
  assert.deepEqual(requests, [24, 24]);
});
