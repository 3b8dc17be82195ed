// Checks the rest of what `maxAgeMs` promises, beside the age: a read after `catchUp` is linearizable, and the reads of
// one replica never go back.
import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import { sqlErrorOf } from "../../../src/sql/queries/replica-errors.js";
import type { Client } from "./client.js";
import type { Server, Stage } from "./stage.js";
import { plain } from "./statements.js";

const READ = plain("SELECT count(*), max(id) FROM bulk");

/** Reads on one replica, in both of its threads and across its restarts. */
export async function readRecently(
  stage: Stage,
  client: Client,
  id: number,
  isOver: () => boolean,
): Promise<void> {
  const { dice, history, servers, world } = stage;
  for (let least = 0; !isOver(); await world.sleep(dice.pick([1, 30, 200]))) {
    const server = servers.get(id)!;
    if (!world.life(id).process.isAlive) continue;
    const committed = history.commitsUntil().length;
    const catchesUp = dice.chance(0.3);
    const inProgram = async (): Promise<StateId | undefined> => {
      if (catchesUp) await server.whileAlive(() => server.program.catchUp());
      return client.query(server, READ);
    };
    const reading = dice.chance(0.4) ? inProgram() : inReplica(server, catchesUp);
    const state = await reading.catch((error) =>
      stage.excuse(error instanceof Failure ? error : sqlErrorOf(error), "a recent read"),
    );
    if (state === undefined) continue;
    const seen = 1 + history.commitsUntil().findIndex((commit) => commit.id === state);
    assert.ok(seen >= least, `neverGoesBack: replica ${id} reads commit ${seen} after ${least}`);
    assert.ok(seen >= committed || !catchesUp, `seesLatest: replica ${id} misses a commit after catchUp`);
    if (seen < committed) stage.reach("a read misses a recent commit");
    least = seen;
  }
}

/** As for a client of the port. */
function inReplica({ context, thread }: Server, catchesUp: boolean): Promise<StateId> {
  return thread.call(async () => {
    if (catchesUp) await context.catchUp();
    const snapshot = await context.pinRecent();
    context.pages.release(snapshot);
    return snapshot.id;
  });
}
