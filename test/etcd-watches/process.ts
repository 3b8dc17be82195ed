// Takes the steps of the comparison with a process, etcd or Synod, that is started for it with an empty store.

import { connect } from "../support/grpc-calls.js";
import { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { type Told, talk } from "./talk.js";

const BEHIND = "etcd_debugging_mvcc_slow_watcher_total";

/**
 * A watch from an old revision catches up in the background, which etcd begins only every 100 ms, and later on a busy
 * machine. The gauge of pending events is of no use here: etcd also counts filtered events, and never subtracts them.
 */
function settled(cluster: RealCluster): Promise<unknown> {
  return until(async () => (await cluster.metric(0, BEHIND)) === 0);
}

export async function talkWithProcess(
  command: readonly [string, ...string[]],
  seed: number,
  steps: number,
): Promise<Told[]> {
  const cluster = await RealCluster.start(1, { command });
  const client = connect(cluster.endpoints[0]!);
  try {
    return await talk(client, seed, steps, () => settled(cluster));
  } finally {
    client.close();
    await cluster.close();
  }
}
