// What a cluster costs while it has little or nothing to do, as most have.
import { setTimeout as sleep } from "node:timers/promises";
import type { RealCluster } from "../../test/support/real-cluster.js";
import { randomPuts, runGenerator } from "./generator.js";
import { measure, timed } from "./measure.js";
import type { Row, Suite } from "./suite.js";

const PUTS_PER_SECOND = 20;
/** Linux counts CPU time in steps of 10 ms, so these rows run this many times as long as others. */
const LONGER = 5;
const IDLE: Row = {
  name: "idle",
  title: "CPU time in a second without calls",
  unit: "seconds",
  shows: "cpu",
};
const FEW_PUTS: Row = {
  ...IDLE,
  name: "few-puts",
  title: `CPU time in a second with ${PUTS_PER_SECOND} puts`,
};

/** Through a follower, which is where most clients arrive. */
async function putSlowly(cluster: RealCluster, seconds: number): Promise<void> {
  const endpoint = cluster.endpoint(((await cluster.leader()) + 1) % cluster.members.length);
  await runGenerator({
    endpoint,
    path: "/etcdserverpb.KV/Put",
    next: randomPuts(),
    connections: 1,
    streams: 1,
    seconds,
    intervalMs: 1000 / PUTS_PER_SECOND,
    timeoutMs: [5_000, 5_000],
  });
}

export const QUIET: Suite = {
  name: "quiet",
  rows: [IDLE, FEW_PUTS],
  title: () => "A quiet cluster",
  async open(cluster, sizes) {
    const seconds = LONGER * sizes.seconds;
    // Otherwise the first row would measure how the code is compiled.
    await putSlowly(cluster, seconds);
    const work = (row: Row) => (row === IDLE ? sleep(1000 * seconds) : putSlowly(cluster, seconds));
    return { measure: (row) => measure(cluster, () => timed(seconds, () => work(row))) };
  },
};
