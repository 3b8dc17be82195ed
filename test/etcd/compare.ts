// Runs the same commands with etcdctl against etcd, with etcdctl against Synod, and with `synod` against etcd. All
// three must print the same.

import { etcdProgram } from "../support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../support/real-cluster.js";
import { type CommandLine, type Ran, runEtcdctl, runSynod } from "./command-lines.js";
import { COMPARISONS, type Comparison } from "./commands.js";
import { inEarlierLayout } from "./earlier-output.js";
import { mask, maskOrder } from "./mask.js";
import { Tally } from "./tally.js";

const etcd = (): ClusterOptions => ({ command: [etcdProgram("etcd")] });

async function runAll(servers: ClusterOptions, client: CommandLine): Promise<Ran[]> {
  const cluster = await RealCluster.start(3, { ...servers, flags: ["--bcrypt-cost=4"] });
  try {
    const { endpoints } = cluster;
    const results: Ran[] = [];
    let lease = "";
    let added = "";
    for (const [number, { args, input, of, isOfServer }] of COMPARISONS.entries()) {
      if (isOfServer && client === runSynod) {
        results.push({ status: "not run", output: "" });
        continue;
      }
      const member = of === "leader" ? await cluster.leader() : number % endpoints.length;
      const asked = of === "all" ? endpoints.join(",") : endpoints[member];
      const words = args.map((word) => word.replace("LEASE", lease).replace("MEMBER", added));
      const ran = await client([`--endpoints=${asked}`, ...words], input);
      lease = /^lease (\w+) granted/.exec(ran.output)?.[1] ?? lease;
      added = /^Member +(\w+) added/.exec(ran.output)?.[1] ?? added;
      results.push(ran);
    }
    return results;
  } finally {
    await cluster.close();
  }
}

let reference: Promise<Ran[]> | undefined;

/** What etcdctl prints with etcd. */
function expected(): Promise<Ran[]> {
  reference ??= runAll(etcd(), runEtcdctl);
  return reference;
}

/**
 * For wrong usage, Synod always has the same exit status and prints a usage line; etcdctl has 3, 4 and 128. Synod also
 * gives advice.
 */
function asSynod(ran: Ran): Ran {
  const isUsage = [3, 4, 128].includes(Number(ran.status));
  return { status: isUsage ? 2 : ran.status, output: ran.output.replace(/^(?:Usage|Hint): .*\n/gm, "") };
}

function textOf({ of }: Comparison, ran: Ran): string {
  return `${(of === "all" ? maskOrder : mask)(ran.output)}[exit status ${ran.status}]`;
}

function compare(
  what: string,
  chosen: (comparison: Comparison) => boolean,
  [wanted, had]: readonly [readonly Ran[], readonly Ran[]],
): Tally {
  const tally = new Tally();
  for (const [number, comparison] of COMPARISONS.entries()) {
    if (!chosen(comparison)) continue;
    const [want, have] = [wanted[number]!, had[number]!].map((ran) => textOf(comparison, ran));
    if (want === have) {
      tally.passed += 1;
      continue;
    }
    tally.failed += 1;
    console.log(`\n${what} differs: ${comparison.args.map((word) => JSON.stringify(word)).join(" ")}`);
    if (comparison.input !== "") console.log(`  with ${JSON.stringify(comparison.input)}`);
    console.log(`expected:\n${want}\nbut was:\n${have}`);
  }
  return tally;
}

export async function compareServers(): Promise<Tally> {
  const ran = await Promise.all([expected(), runAll({}, runEtcdctl)]);
  return compare("etcdctl against Synod", () => true, ran);
}

export async function compareClients(): Promise<Tally> {
  const [etcdctl, synod] = await Promise.all([expected(), runAll(etcd(), runSynod)]);
  const earlier = etcdctl.map((ran, i) => ({
    ...ran,
    output: inEarlierLayout(COMPARISONS[i]!.args, ran.output),
  }));
  const ran = [earlier.map(asSynod), synod.map(asSynod)] as const;
  return compare("synod against etcd", ({ isOfServer }) => isOfServer !== true, ran);
}
