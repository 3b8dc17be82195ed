// A planted bug counts as caught only if the check that it names fails.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { control, judge } from "./judge.js";
import { MUTANTS } from "./mutants.js";
import { ScratchCopy } from "./scratch-copy.js";

const copy = new ScratchCopy();
after(() => copy.remove());
const bug = MUTANTS.find(({ name }) => name === "M1")!;
const LIMITS = { firstSeed: 1, seconds: 100 };

test("a bug is caught by its check, and the same run passes once the bug is taken out", async () => {
  const verdict = await judge(copy, bug, LIMITS);
  assert.ok(verdict.isCaught, verdict.lines.join());
  assert.equal((await control(copy, [verdict], LIMITS)).failure, null);
});

test("the failure of another check is reported, but does not count", async () => {
  const caughtBy = { search: "walks", check: "persist" } as const;
  const { isCaught, lines } = await judge(copy, { ...bug, caughtBy }, { ...LIMITS, survey: 3 });
  assert.equal(isCaught, false);
  assert.match(lines.join(), /persistBeforeSend/);
});

test("a bug without a verdict is not caught", async () => {
  const endless = { ...bug, replace: "(() => { for (;;); })()" };
  const { isCaught, lines } = await judge(copy, endless, { ...LIMITS, seconds: 1 });
  assert.equal(isCaught, false);
  assert.match(lines.join(), /no verdict/);
});

test("a bug without a test of its name is not caught", async () => {
  const caughtBy = { tests: "verify/dice.test.ts" };
  assert.equal((await judge(copy, { ...bug, caughtBy }, LIMITS)).isCaught, false);
});
