// Forked streams are independent of draws, and a scenario only narrows what a run can draw.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Dice, streamOf } from "./dice.js";
import { inScenario, scenarioOfSeed } from "./scenario.js";

const outcomesOf = (draw: (dice: Dice) => unknown) =>
  [...new Set(Array.from({ length: 100 }, (_, seed) => draw(new Dice(seed))))].sort();

test("a fork depends neither on draws nor on forks with other names", () => {
  const dice = new Dice(7);
  dice.next();
  dice.fork("disk");
  assert.equal(dice.fork("network").hex(8), streamOf(7, "network").hex(8));
});

test("each seed, name and repetition of a name has its own stream", () => {
  const starts = Array.from({ length: 1000 }, (_, seed) => new Dice(seed)).flatMap((dice) =>
    ["disk 1", "disk 2", "disk 1"].map((name) => dice.fork(name).hex(8)),
  );
  assert.equal(new Set(starts).size, 3000);
});

test("a scenario fixes or narrows the choices that it names, and only while it runs", async () => {
  const size = (dice: Dice) => dice.fork("settings").choose("size", [1, 3, 5]);
  const fixed = new Set<string>();
  const draws = [size, (dice: Dice) => dice.decide("rare", 1e-9), (dice: Dice) => dice.decide("other", 0.5)];
  const drawn = await inScenario({ size: [3, 5], rare: true, unused: 1 }, () => draws.map(outcomesOf), fixed);
  assert.deepEqual(drawn, [[3, 5], [true], [false, true]]);
  assert.deepEqual([...fixed], ["size", "rare"]);
  assert.deepEqual(outcomesOf(size), [1, 3, 5]);
});

test("a scenario cannot bring about what a run cannot draw", async () => {
  const faults = () => outcomesOf((dice) => dice.chooseWeighted("fault", { crash: 1, pause: 1, wipe: 0 }));
  assert.deepEqual(await inScenario({ fault: "wipe" }, faults), ["crash", "pause"]);
  assert.equal(await inScenario({ lies: true }, () => new Dice(1).decide("lies", 0)), false);
  await assert.rejects(inScenario({ fault: "flood" }, faults), /a run can draw flood for the choice fault/);
});

test("every second seed takes the next scenario", () => {
  const names = [1, 2, 3, 4, 5, 6].map((seed) => scenarioOfSeed({ a: {}, b: {} }, seed));
  assert.deepEqual(names, ["none", "b", "none", "a", "none", "b"]);
  assert.equal(scenarioOfSeed({}, 2), "none");
});
