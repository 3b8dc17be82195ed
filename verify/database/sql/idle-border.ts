// How little crosses the border of a cluster that is well, and in which nobody writes.
import assert from "node:assert/strict";
import type { Server, Stage } from "./stage.js";

const IDLE_SECONDS = 4;

export async function checkIdleBorder({ world, dice, servers, maxAgeMs, reach }: Stage): Promise<void> {
  const server = servers.get(dice.pick(world.holders))!;
  const { border, client } = server;
  // The first reads may have to attach the file, and to load the schema.
  for (let i = 0; i < 2; i += 1) await client.rows("SELECT * FROM last");
  const { questions } = border;
  await Promise.all([1, 2, 3].map(() => client.rows("SELECT * FROM last")));
  const asked = border.questions - questions;
  // B3: reads that wait together share a catch-up.
  assert.equal(asked, maxAgeMs > 0 ? 0 : 1, `staysInThread: three reads cross the border ${asked} times`);
  if (!dice.decide("staysIdle", 0.1)) return;
  const { wakeUps } = border;
  const before = statusOf(server);
  await world.sleep(1000 * IDLE_SECONDS);
  // A replica has chores of its own, such as comparing digests.
  if (statusOf(server) !== before) return;
  const count = border.wakeUps - wakeUps;
  // B2.
  assert.ok(count <= IDLE_SECONDS, `letsSleep: a program is woken ${count} times in ${IDLE_SECONDS} s`);
  reach("a replica is idle");
}

function statusOf({ program }: Server): string {
  return JSON.stringify({ ...program.replica.remote.readings.status, counters: null });
}
