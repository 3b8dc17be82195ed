// `npm run bench -- --against etcd`: the same work on clusters of etcd and of Synod, in turns. All members run on this
// machine, with fsync on. Prints each round and the medians, and writes them to a JSON file and a chart.

import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { makeCertificate } from "../../src/transport/tls/make-certificate.js";
import { PROGRAM } from "../../test/support/checkout.js";
import { ETCD_VERSION, etcdProgram } from "../../test/support/go-programs.js";
import { RealCluster } from "../../test/support/real-cluster.js";
import { withClusters } from "../clusters.js";
import { readMemory } from "../store/process-figures.js";
import { chartOf } from "./chart.js";
import { busyWarning, type Figures, figuresLine, jsonOf, type RowFigures, tableOf } from "./comparison.js";
import { readMachineUse, shareOfOthers } from "./machine-use.js";
import { type ComparisonPlan, readComparisonPlan } from "./plan.js";
import { FIRST_ROW, type Row } from "./rows.js";

const WARM_UP_SECONDS = 1;
/** Time for calls left over from the warm-up to end. */
const SETTLE_MS = 100;
/** What a round may take in addition to its measurements. */
const STARTS_WITHIN_MINUTES = 5;
const DAY_MS = 86_400_000;

interface System {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

/** Returns the exit status. */
export async function benchAgainst(args: string[]): Promise<number> {
  let plan: ComparisonPlan;
  let systems: readonly System[];
  try {
    plan = readComparisonPlan(args);
    if (spawnSync("h2load", ["--version"], { stdio: "ignore" }).status !== 0) {
      throw new Error("there is no program h2load, which makes the load: install Debian's nghttp2-client");
    }
    const etcd = etcdProgram("etcd");
    console.log(`compared with etcd ${ETCD_VERSION}`);
    systems = [{ name: "etcd", command: [etcd, "--log-level", "error"] }, ...plan.nodes.map(synodOn)];
  } catch (error) {
    console.error((error as Error).message);
    return 2;
  }
  const rows = plan.rows.map((row) => ({ row, rounds: systems.map((): Figures[] => []) }));
  try {
    for (let round = 1; round <= plan.rounds; round += 1) {
      console.log(`\nround ${round} of ${plan.rounds}`);
      await runRound(plan, systems, rows, round);
    }
  } catch (error) {
    console.error((error as Error).message);
    return 1;
  }
  tell(plan, systems, rows);
  return 0;
}

function synodOn(node: string): System {
  const { status, stdout } = spawnSync(node, ["--version"], { encoding: "utf8" });
  if (status !== 0) throw new Error(`--node ${node}: there is no Node.js that runs`);
  return { name: `Synod, Node.js ${stdout.trim().slice(1)}`, command: [node, PROGRAM, "serve"] };
}

interface RowInProgress extends RowFigures {
  readonly row: Row;
  readonly rounds: readonly Figures[][];
}

/** Each row is measured on one system right after the other, so that the machine is in the same state for both. */
async function runRound(
  { seconds }: ComparisonPlan,
  systems: readonly System[],
  rows: readonly RowInProgress[],
  round: number,
): Promise<void> {
  const clusters: RealCluster[] = [];
  const minutes = STARTS_WITHIN_MINUTES + (rows.length * systems.length * (seconds + WARM_UP_SECONDS)) / 30;
  await withClusters(clusters, minutes, async () => {
    const certificate = await makeCertificate({
      commonName: "benchmark",
      hosts: ["127.0.0.1"],
      usages: ["server"],
      notAfter: new Date(Date.now() + DAY_MS),
    });
    for (const { command } of systems) clusters.push(await RealCluster.start(3, { command, certificate }));
    for (const cluster of clusters) await FIRST_ROW.run(await leaderOf(cluster), WARM_UP_SECONDS);
    const turns = [...systems.keys()];
    if (round % 2 === 0) turns.reverse();
    for (const { row, rounds } of rows) {
      console.log(row.title);
      for (const i of turns) {
        const figures = await measure(row, clusters[i]!, seconds);
        rounds[i]!.push(figures);
        console.log(figuresLine(systems[i]!.name, row.unit, figures));
      }
    }
  });
}

async function leaderOf(cluster: RealCluster): Promise<string> {
  return cluster.endpoint(await cluster.leader());
}

async function measure(row: Row, cluster: RealCluster, seconds: number): Promise<Figures> {
  const pids = cluster.members.flatMap(({ running }) => running?.pid ?? []);
  const leader = await cluster.leader();
  const endpoint = row.isSecure ? cluster.secureEndpoint(leader) : cluster.endpoint(leader);
  await row.run(endpoint, WARM_UP_SECONDS);
  await sleep(SETTLE_MS);
  const failedBefore = failedCalls(await cluster.metrics(leader));
  const before = await readMachineUse(pids);
  const load = await row.run(endpoint, seconds);
  const after = await readMachineUse(pids);
  // Calls in progress when the load ends may count as failed.
  const failed = failedCalls(await cluster.metrics(leader)) - failedBefore;
  if (failed > row.inFlight)
    throw new Error(`${row.title}: ${failed} calls failed, so the figures mean nothing`);
  const memories = await Promise.all(pids.map(readMemory));
  return {
    perSecond: load.perSecond * row.unitsPerCall,
    p50: load.p50,
    p99: load.p99,
    cpu: ((after.members - before.members) * 1e6) / (load.calls * row.unitsPerCall),
    memory: Math.max(...memories.map(({ anonymous, file }) => anonymous + file)),
    others: shareOfOthers(before, after),
  };
}

/** The load generator cannot see these failures, because HTTP status 200 comes with every gRPC status. */
export function failedCalls(metrics: string): number {
  const counts = metrics.matchAll(/^grpc_server_handled_total\{[^}]*grpc_code="(\w+)"[^}]*\} (\S+)$/gm);
  return [...counts].reduce((sum, [, code, count]) => sum + (code === "OK" ? 0 : Number(count)), 0);
}

function tell(plan: ComparisonPlan, systems: readonly System[], rows: readonly RowFigures[]): void {
  const names = systems.map(({ name }) => name);
  console.log(`\nmedians of ${roundsOf(plan)}; three members on this machine, fsync on`);
  for (const line of tableOf(names, rows)) console.log(line);
  const warning = busyWarning(rows);
  const note = `Medians of ${roundsOf(plan)}, ${cpus().length} x ${cpus()[0]?.model.trim() ?? "CPU"}.`;
  mkdirSync(plan.results, { recursive: true });
  const json = join(plan.results, "against-etcd.json");
  const chart = join(plan.results, "against-etcd.svg");
  writeFileSync(json, jsonOf(names, rows));
  writeFileSync(chart, chartOf(names, rows, warning ?? note));
  console.log(`\nwritten: ${json}, ${chart}`);
  if (warning !== null) console.log(warning);
}

function roundsOf({ rounds }: ComparisonPlan): string {
  return rounds === 1 ? "1 round" : `${rounds} rounds`;
}
