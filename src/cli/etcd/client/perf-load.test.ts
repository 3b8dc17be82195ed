// The pace of `check perf`, and its verdict.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandFailed } from "../../failures.js";
import { applyLoad, type Measured, verdictOn } from "./perf-load.js";

const GOOD: Measured = {
  seconds: 10,
  writes: 1_000,
  sum: 10,
  sumOfSquares: 0.5,
  slowest: 0.25,
  errors: new Map(),
};

test("the check passes only with enough writes, none that is slow or fails, and an even pace", () => {
  assert.deepEqual(verdictOn(GOOD, 100), [
    "PASS: Throughput is 100 writes/s",
    "PASS: Slowest request took 0.250000s",
    "PASS: Stddev is 0.020000s",
    "PASS",
  ]);
  const faults = (changes: Partial<Measured>) =>
    verdictOn({ ...GOOD, ...changes }, 100).filter((line) => !line.startsWith("PASS"));
  assert.deepEqual(faults({ writes: 900 }), ["FAIL: Throughput too low: 90 writes/s", "FAIL"]);
  assert.deepEqual(faults({ slowest: 0.6 }), ["Slowest request took too long: 0.600000s", "FAIL"]);
  assert.deepEqual(faults({ sumOfSquares: 40.1 }), ["Stddev too high: 0.200000s", "FAIL"]);
  assert.deepEqual(faults({ errors: new Map([["no", 2]]) }), [
    "FAIL: too many errors",
    "FAIL: ERROR(no) -> 2",
    "FAIL",
  ]);
});

test("failed writes are counted apart from the others", async () => {
  let writes = 0;
  let failures = 0;
  const write = async () => {
    writes += 1;
  };
  const fail = async () => {
    failures += 1;
    throw new CommandFailed("no");
  };
  let turns = 0;
  const measured = await applyLoad([write, fail], 200, () => turns++ < 20);
  assert.deepEqual([measured.writes, measured.errors.get("no"), writes + failures], [writes, failures, 20]);
});
