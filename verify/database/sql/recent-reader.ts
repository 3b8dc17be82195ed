// Checks the rest of what `maxAgeMs` promises, beside the age: a read after `catchUp` is linearizable, and the reads of
// one replica never go back.
import assert from "node:assert/strict";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import { sqlErrorOf } from "../../../src/sql/queries/replica-errors.js";
import type { Stage } from "./stage.js";

/** Reads on one replica, across its restarts. */
export async function readRecently(stage: Stage, id: number, isOver: () => boolean): Promise<void> {
  const { dice, history, servers, world } = stage;
  for (let least = 0; !isOver(); await world.sleep(dice.pick([1, 30, 200]))) {
    const { context, whileAlive } = servers.get(id)!;
    const committed = history.commitsUntil().length;
    const catchesUp = dice.chance(0.3);
    const state = await whileAlive(async () => {
      if (catchesUp) await context.catchUp();
      const snapshot = await context.pinRecent();
      context.pages.release(snapshot);
      return snapshot.id;
    }).catch((error) => stage.excuse(error instanceof Failure ? error : sqlErrorOf(error), "a recent read"));
    if (state === undefined) continue;
    const seen = 1 + history.commitsUntil().findIndex((commit) => commit.id === state);
    assert.ok(seen >= least, `neverGoesBack: replica ${id} reads commit ${seen} after ${least}`);
    assert.ok(seen >= committed || !catchesUp, `seesLatest: replica ${id} misses a commit after catchUp`);
    if (seen < committed) stage.reach("a read misses a recent commit");
    least = seen;
  }
}
