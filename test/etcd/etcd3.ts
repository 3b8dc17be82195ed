// Runs the cases of the npm package `etcd3` with three members of Synod, and of etcd.
import { Etcd3 } from "etcd3";
import { etcdProgram } from "../support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../support/real-cluster.js";
import { ETCD3_CASES } from "./etcd3-cases.js";
import { Tally } from "./tally.js";

export async function runEtcd3Cases(): Promise<Tally> {
  const tally = new Tally();
  await Promise.all([
    runWith("Synod", {}, tally),
    runWith("etcd", { command: [etcdProgram("etcd")] }, tally),
  ]);
  return tally;
}

async function runWith(server: string, options: ClusterOptions, tally: Tally): Promise<void> {
  const cluster = await RealCluster.start(3, options);
  // One member, because another may be a moment behind: watches and reads of a revision then get other answers, as from
  // etcd.
  const client = new Etcd3({ hosts: cluster.endpoint(0) });
  try {
    for (const { name, run } of ETCD3_CASES) {
      await tally.run(`etcd3 with ${server}: ${name}`, () => run(client.namespace(`${name}/`), client));
    }
  } finally {
    client.close();
    await cluster.close();
  }
}
