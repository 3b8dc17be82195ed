// `npm run bench -- store`: measures a cluster of three processes with many keys, and optionally the same with etcd,
// for ratios. Whatever happens, its folder is removed and its processes are ended, by their ids, at the latest when its
// time is over.

import { ETCD_VERSION, etcdProgram } from "../../test/support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../../test/support/real-cluster.js";
import { withClusters } from "../clusters.js";
import { type StoreFigures, StoreMeasurement } from "./measure.js";
import { readStorePlan, type StorePlan } from "./plan.js";
import { report } from "./report.js";

/** The load consists of large transactions. With etcd's default of 100,000 all of them would stay in its memory. */
const ETCD_FLAGS = ["--snapshot-count", "10000", "--quota-backend-bytes", String(64 * 2 ** 30)] as const;

/** Returns the exit status. */
export async function benchStore(args: string[]): Promise<number> {
  let plan: StorePlan;
  let program: string | null = null;
  try {
    plan = readStorePlan(args);
    if (plan.withEtcd) program = etcdProgram("etcd");
  } catch (error) {
    console.error((error as Error).message);
    return 2;
  }
  const synod = await measure(plan, "Synod", {});
  let etcd: StoreFigures | null = null;
  let failure: unknown = null;
  try {
    if (program !== null) etcd = await measure(plan, "etcd", { command: [program, ...ETCD_FLAGS] });
  } catch (error) {
    // The results so far are still reported.
    failure = error;
  }
  console.log(`${plan.keys} keys with values of ${plan.valueBytes} bytes, three members on this machine`);
  if (program !== null) console.log(`compared with etcd ${ETCD_VERSION}`);
  for (const line of report(synod, etcd)) console.log(line);
  if (failure !== null) console.error(`etcd: ${String(failure)}`);
  return failure === null ? 0 : 1;
}

async function measure(
  plan: StorePlan,
  system: "Synod" | "etcd",
  options: ClusterOptions,
): Promise<StoreFigures> {
  const say = (line: string): void => console.error(`${system}: ${line}`);
  const cluster = await RealCluster.start(3, { parent: plan.folder, ...options });
  const work = (): Promise<StoreFigures> => new StoreMeasurement(plan, cluster, say).run();
  try {
    return await withClusters([cluster], plan.minutes, work, ": give it more with --minutes");
  } catch (error) {
    for (const { name, output } of cluster.members) say(`${name} said at last:\n${output.slice(-2_000)}`);
    throw error;
  }
}
