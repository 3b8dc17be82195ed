// Makes sure that the clusters of a benchmark end with it, whatever happens. Their processes are ended by their ids, at
// the latest when the benchmark's time is over.

import { ETCD_VERSION, etcdProgram } from "../test/support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../test/support/real-cluster.js";

/** Measures a new cluster of three members of Synod, and then one of etcd if that is wanted. */
export async function forEachSystem(
  withEtcd: boolean,
  minutes: number,
  measure: (name: string, cluster: RealCluster) => Promise<void>,
): Promise<void> {
  const systems: [string, ClusterOptions][] = [["Synod", {}]];
  if (withEtcd) {
    systems.push([`etcd ${ETCD_VERSION}`, { command: [etcdProgram("etcd"), "--log-level", "error"] }]);
  }
  for (const [name, options] of systems) {
    const cluster = await RealCluster.start(3, options);
    await withClusters([cluster], minutes, () => measure(name, cluster));
  }
}

/** Closes the clusters after the work. Rejects if the work is interrupted, or takes longer than this many minutes. */
export async function withClusters<Result>(
  clusters: readonly RealCluster[],
  minutes: number,
  work: () => Promise<Result>,
  wayOut = "",
): Promise<Result> {
  let onSignal: () => void = () => {};
  let timer: NodeJS.Timeout | undefined;
  const givenUp = new Promise<never>((_, reject) => {
    onSignal = () => reject(new Error("interrupted"));
    const text = `it was not over in ${Math.ceil(minutes)} minutes${wayOut}`;
    timer = setTimeout(() => reject(new Error(text)), minutes * 60_000);
  });
  process.once("SIGINT", onSignal).once("SIGTERM", onSignal);
  try {
    return await Promise.race([work(), givenUp]);
  } finally {
    clearTimeout(timer);
    process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
    for (const cluster of clusters) await cluster.close();
  }
}
