// What members do while nobody calls. Waking up costs more than the work that follows, so the timers are counted.
import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../support/member-cluster.js";

const SECONDS = 20;

test("beside the leader's ten heartbeats, timers wake an idle member at most six times a second", async (t) => {
  const { cluster } = await run(t, { size: 3, electionMs: 500 });
  await cluster.time.skip(5_000);
  const timers = cluster.site.machines.map(({ process }) => {
    const { life } = process!;
    const at = life.at.bind(life);
    const wake = t.mock.fn((task: () => void) => task());
    life.at = (time, task) => at(time, () => wake(task));
    return wake.mock;
  });
  await cluster.time.skip(1_000 * SECONDS);
  const [leader, ...followers] = timers.map((mock) => mock.callCount() / SECONDS);
  assert.ok(leader! >= 10 && Math.max(leader! - 10, ...followers) <= 6, `${leader}, and ${followers}`);
});
