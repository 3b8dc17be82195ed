// Replicas whose state is corrupted, in runs without other faults: those outside the majority fence themselves, even if
// the majority is the corrupted one. No others do, and in the end all have the majority's state.
import assert from "node:assert/strict";
import { test } from "node:test";
import { drawSchedule } from "../runs/draw-schedule.js";
import { simulate } from "../runs/run.js";

const drain = () => new Promise<void>((resolve) => setImmediate(resolve));
const END_MS = 6000;

async function runOf(seed: number, replicas: number) {
  const drawn = drawSchedule(seed, END_MS);
  const faults = [{ at: 1200, fault: "states rot", duration: 0, seed }];
  const schedule = { ...drawn, replicas, witness: 0, damageable: [], end: END_MS, goesOn: 0, faults };
  const lines: string[] = [];
  const trace = (_at: number, _id: number, text: string) => lines.push(text);
  assert.equal((await simulate({ schedule, drain })).violation, null, `seed ${seed}, with the later trials`);
  // Those trials add members, which execute the log correctly. A corrupted majority fences them too, so count before.
  const { violation, reached } = await simulate({ schedule: { ...schedule, healing: null }, drain, trace });
  assert.equal(violation, null, `seed ${seed}`);
  const [, who, alike] = /^the states of ([\d, ]+) rot( alike)?$/m.exec(lines.join("\n"))!;
  return { rotten: who!.split(", ").length, areAlike: alike !== undefined, reached };
}

for (const replicas of [3, 5]) {
  test(`of ${replicas} replicas, those outside the majority are fenced and take over its state`, async () => {
    const manners = new Set<string>();
    for (let seed = 1; seed <= 10; seed += 1) {
      const { rotten, areAlike, reached } = await runOf(seed, replicas);
      const sound = replicas - rotten;
      manners.add(`${rotten}${areAlike && rotten > 1 ? " alike" : ""}`);
      const outside = Math.min(rotten, sound);
      const what = `seed ${seed}: ${rotten} rot ${areAlike ? "alike" : "each in its own way"}`;
      assert.equal(reached.get("told diverged"), outside, what);
      assert.equal(reached.get("a fenced replica has the state of the majority"), outside, what);
    }
    const wanted = replicas === 3 ? ["1", "2 alike"] : ["1", "2", "2 alike", "3 alike"];
    for (const manner of wanted) assert.ok(manners.has(manner), `${manner}: ${[...manners].join("; ")}`);
  });
}
