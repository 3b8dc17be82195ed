// Which large requests are read, and which wait.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Timers } from "../../base/clock.js";
import type { AnswerMemory } from "../hrana/backend.js";
import { LOCK_HOLDER, RequestMemory, type Reservation, type Sender } from "./request-memory.js";

const TOTAL = 8000;
const LARGEST = 10_000;
const STILL: Timers = { now: () => 0, at: () => null, cancel() {} };

function scene() {
  let used = 0;
  const budget: AnswerMemory = {
    totalBytes: TOTAL,
    isScarce: false,
    hasPlentyFor: (bytes) => used + bytes <= TOTAL / 2,
    hold(bytes) {
      used += bytes;
      return () => {
        used -= bytes;
      };
    },
  };
  const memory = new RequestMemory(budget, STILL);
  const taken = new Map<string, Reservation | null>();
  return {
    memory,
    taken,
    used: () => used,
    ask(name: string, bytes: number, sender: Sender): void {
      void memory.take(bytes, sender, new AbortController().signal).then((got) => taken.set(name, got));
    },
    names: () => nextTurn().then(() => [...taken.keys()].join(" ")),
  };
}

test("request memory: one of any size fits for a token, and waiting ones keep out neither another token nor the lock's holder", async () => {
  const { memory, taken, used, ask, names } = scene();
  const shop = {};
  for (const name of ["first", "second", "third"]) ask(name, LARGEST, shop);
  ask("modest", 100, shop);
  ask("analyst", LARGEST, {});
  ask("stranger", LARGEST, {});
  ask("holder", LARGEST, LOCK_HOLDER);
  assert.equal(await names(), "first modest analyst holder");
  assert.ok(used() < TOTAL, "their own statements must find memory");
  taken.get("first")!.release();
  assert.equal(await names(), "first modest analyst holder second");
  memory.close();
  await names();
  assert.equal(taken.get("third"), null);
});

test("a body that turns out to be short makes room for the next", async () => {
  const { taken, used, ask, names } = scene();
  const shop = {};
  for (const name of ["first", "second"]) ask(name, LARGEST, shop);
  assert.equal(await names(), "first");
  taken.get("first")!.shrinkTo(100);
  assert.equal(await names(), "first second");
  for (const reservation of taken.values()) reservation!.release();
  assert.equal(used(), 0);
});
