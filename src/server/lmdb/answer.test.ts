// Waiting for an answer of lmdb that arrives, fails, or never comes.
import assert from "node:assert/strict";
import { stat } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { answered } from "./answer.js";

const LIMITS = { probeMs: 5, mostMs: 40 };
const NEVER = new Promise<void>(() => {});
const isWell = (): void => {};

test("the wait ends when the answer arrives", async () => {
  let probes = 0;
  const probe = (): void => {
    probes += 1;
  };
  await answered(Promise.resolve(), probe, LIMITS);
  const seen = probes;
  await new Promise((resolve) => setTimeout(resolve, 30));
  assert.equal(probes, seen, "nothing is probed any more");
});

test("if lmdb reports an error, the wait fails with that error", async () => {
  await assert.rejects(answered(Promise.reject(new Error("no")), isWell, LIMITS), /^Error: no$/);
});

test("if no answer comes because lmdb has given up, the wait fails", async () => {
  let probes = 0;
  const probe = (): void => {
    probes += 1;
    if (probes === 2) throw new Error("MDB_PANIC");
  };
  await assert.rejects(answered(NEVER, probe, { probeMs: 5, mostMs: 60_000 }), /MDB_PANIC/);
});

test("if no answer comes at all, the wait fails after the limit", async () => {
  await assert.rejects(answered(NEVER, isWell, LIMITS), /the store has not finished a write within 0.04 s/);
});

test("a process that was suspended for longer than the limit still receives an answer that came meanwhile", async () => {
  // Timers run after this, and I/O results only after the timers.
  await new Promise(setImmediate);
  const answer = new Promise<void>((resolve) => stat(tmpdir(), () => resolve()));
  const waiting = answered(answer, isWell, LIMITS);
  for (const until = performance.now() + 2 * LIMITS.mostMs; performance.now() < until;);
  await waiting;
});
