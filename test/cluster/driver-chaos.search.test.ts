// Whole replicas under random faults: see chaos.ts.
import { test } from "node:test";
import { Chaos } from "./chaos.js";

for (let seed = 1; seed <= 12; seed += 1) {
  test(`F13, F17: commands are executed exactly once and no read goes back, whatever fails; seed ${seed}`, () =>
    new Chaos({ seed }).run());
}

for (let seed = 1; seed <= 12; seed += 1) {
  test(`the same with two replicas and a witness; seed ${seed}`, () =>
    new Chaos({ seed, witness: 1 + (seed % 3) }).run());
}
