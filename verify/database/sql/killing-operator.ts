// An operator who looks at a replica's activity, and kills something in it, at times too late or on the wrong replica.
// The history checks that nothing is committed whose client has heard of a kill.
import assert from "node:assert/strict";
import { inTime } from "../../../src/base/wait.js";
import { injects } from "../../search/current-run.js";
import type { Stage } from "./stage.js";

/** A replica that crashes meanwhile never answers. */
const PATIENCE_MS = 500;

export async function killWork(stage: Stage, isOver: () => boolean): Promise<void> {
  const { world, dice, servers, reach } = stage;
  if (!dice.decide("killsWork", 0.35) || !injects("an operator kills transactions")) return;
  for (; !isOver(); await world.sleep(dice.below(80))) {
    const seenOn = servers.get(dice.pick(world.holders))!;
    const listed = seenOn.context.openWork.list();
    if (listed.length === 0) continue;
    const { id, state, origin, sql } = dice.pick(listed);
    assert.doesNotMatch(sql, /'/, `hidesValues: the activity has ${sql}`);
    if (dice.chance(0.2)) await world.sleep(dice.below(20));
    const target = servers.get(dice.chance(0.1) ? dice.pick(world.holders) : seenOn.id)!;
    if (!world.serving.some((life) => life.id === target.id)) continue;
    const { openWork } = target.context;
    const outcome = await inTime(world.time, PATIENCE_MS, openWork.kill(id));
    if (target !== seenOn)
      assert.equal(outcome, "notFound", `killsOnlyItsTarget: ${id} on replica ${target.id}`);
    if (outcome !== "killed") continue;
    assert.ok(!openWork.list().some((work) => work.id === id), `killsForGood: ${id} is still open`);
    reach(
      origin === "connectSync"
        ? "an operator kills a synchronous transaction"
        : `an operator kills work that is ${state}`,
    );
  }
}
