// Takes the steps of the comparison with a process, etcd or Synod, that is started for it with an empty store.

import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "../support/grpc-calls.js";
import { RealCluster } from "../support/real-cluster.js";
import { type Told, talk } from "./talk.js";

/** etcd looks every 100 ms for watches that have to catch up. */
const SETTLED_MS = 300;

export async function talkWithProcess(
  command: readonly [string, ...string[]],
  seed: number,
  steps: number,
): Promise<Told[]> {
  const cluster = await RealCluster.start(1, { command });
  const client = connect(cluster.endpoints[0]!);
  try {
    return await talk(client, seed, steps, () => sleep(SETTLED_MS));
  } finally {
    client.close();
    await cluster.close();
  }
}
