// The bytes of named commands, compared with a plain description of the format.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { decodeStamped, encodeStamped } from "./command-format.js";
import { namedMachine } from "./named-machine.js";

test("a command of any length is its kind, its stamp and its JSON, and is decoded to them", async () => {
  const word = fc.integer({ min: 0, max: 2 ** 32 - 1 });
  const stamps = fc.record({
    now: fc.maxSafeNat(),
    seed: word,
    seedExtension: fc.option(fc.tuple(word, word, word), { nil: undefined }),
    ballot: fc.option(fc.maxSafeNat(), { nil: undefined }),
  });
  const texts = fc.tuple(fc.nat(300), fc.string({ unit: "binary", maxLength: 2 }));
  await fc.assert(
    fc.property(stamps, texts, ({ now, seed, seedExtension, ballot }, [length, end]) => {
      const call = { add: "x".repeat(length) + end };
      const kind = (seedExtension === undefined ? 1 : 16) + (ballot === undefined ? 0 : 1);
      const head = Buffer.alloc(ballot === undefined ? 13 : 21, kind);
      const extension = Buffer.alloc(seedExtension === undefined ? 0 : 12);
      for (const [i, bits] of seedExtension?.entries() ?? []) extension.writeUInt32BE(bits, 4 * i);
      head.writeDoubleBE(now, 1);
      head.writeUInt32BE(seed, 9);
      if (ballot !== undefined) head.writeDoubleBE(ballot, 13);
      const stamp = { now, seed, seedExtension, ballot };
      const bytes = encodeStamped(JSON.stringify(call), stamp);
      assert.deepEqual([...bytes], [...head, ...extension, ...Buffer.from(JSON.stringify(call))]);
      assert.deepEqual(decodeStamped(bytes), { kind: "command", stamp, call });
    }),
    { numRuns: 1000 },
  );
});

test("a state that was not imported gets its migrations in the form that Synod 0.3.0 reads", () => {
  const old = namedMachine({ initial: {}, commands: {}, queries: {} });
  const newer = namedMachine({ initial: {}, commands: {}, queries: {}, migrations: { 2: () => {} } });
  newer.apply(newer.decode(old.control!.first!.command()), 1);
  assert.equal(Buffer.from(newer.control!.raise(2, Date.UTC(2030, 0))).toString("utf8", 9), "[2]");
});
