// `npm run bench`: puts per second over gRPC and through the embedding API with fsync on, memory, and how long puts to
// a surviving replica stall when the leader is killed or stopped. Prints medians; asserts nothing. For its other forms
// see `USAGE`.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { helpIfAsked } from "../test/support/help.js";
import { RealCluster } from "../test/support/real-cluster.js";
import { connect, put } from "../test/system/cluster/unary.js";
import { benchAccounts } from "./accounts.js";
import { benchAgainst } from "./against/against.js";
import { isComparison } from "./against/plan.js";
import { benchAll } from "./all.js";
import { benchAuth } from "./auth.js";
import { benchChart } from "./chart/chart.js";
import { benchEmbedded } from "./embedded/embedded.js";
import { benchFollowerWrites } from "./follower-writes.js";
import { benchKubernetes } from "./kubernetes/kubernetes.js";
import { benchLeaderLease } from "./leader-lease.js";
import { benchLeases } from "./leases.js";
import { median } from "./median.js";
import { benchObjects } from "./objects/objects.js";
import { benchShards } from "./objects/shards.js";
import { benchReplace } from "./replace.js";
import { benchStore } from "./store/store.js";
import { benchVolume } from "./volume/volume.js";
import { benchWatches } from "./watches.js";

const USAGE = `npm run bench -- [--seconds N] [--trials N] [--part PART]
  --seconds N     length of each throughput run; default 5
  --trials N      failovers of each kind; default 20
  --part PART     only puts, embedded or failover

npm run bench -- all
  every figure of docs/performance.md; takes about two hours

npm run bench -- chart [--from DIR]
  draws docs/against-etcd.svg from bench/chart/recorded.json; measures nothing
  --from DIR      first record the results of a new run of "all", which leaves them in bench-results

npm run bench -- store --folder DIR [options]
  memory, restarts, disk and stalls of a cluster with many keys
  --keys A,B      default 1000000; with several, also shows how the figures grow
  --value-bytes N default 256
  --etcd          measure etcd too, for ratios
  --seconds N     length of each phase of puts; default 20
  --rate N        puts per second in phases with a fixed rate; default 1000
  --rounds N      snapshots at that rate; default 3
  --minutes N     time limit for each system and size; default 30

npm run bench -- watches [options]
  how fast events reach watches, and what watches cost puts
  --watches A,B   how many watches; default 1,100,10000
  --seconds N     length of each measurement; default 3
  --etcd          measure etcd too

npm run bench -- leases [options]
  how fast leases that end together are gone, and what that costs puts
  --leases N      how many leases, with one key each; default 100000
  --seconds N     length of each measurement of puts alone; default 5
  --limit N       seconds after which to stop waiting; default 30
  --etcd          measure etcd too

npm run bench -- leader-lease [options]
  linearizable reads of one client with and without a leader lease, and on etcd;
  also with 10 ms between members, at the leader and at a follower
  --rounds N      default 5
  --seconds N     length of each measurement; default 2

npm run bench -- follower-writes [options]
  puts of one client at a follower, beside etcd; also with 10 ms between members,
  at the leader and at a follower
  --rounds N      default 5
  --seconds N     length of each measurement; default 2

npm run bench -- auth [options]
  what authentication costs puts and reads, and what wrong logins cost puts
  --roles N       how many roles, all granted to the user that is measured; default 1000
  --logins N      wrong logins per second; default 200
  --rounds N      default 5
  --seconds N     length of each measurement; default 3
  --etcd          measure etcd too

npm run bench -- accounts [options]
  how long changes of users and roles take, and 500 logins at once
  --count N       how many users, permissions and watches; default 10000

npm run bench -- replace [options]
  how long it takes to replace three members one after the other, and what that costs puts
  --keys N        default 100000
  --clients N     how many clients write all the time; default 100
  --seconds N     length of the measurement before it; default 10

npm run bench -- sqlite [options]
  named commands and the database, beside SQLite alone and PostgreSQL; needs node:sqlite, PostgreSQL, Go and Linux
  --part PART     only commands, application, database, sync, large, archive, postgresql or async
  --seconds N     length of each measurement; default 3
  --megabytes N   the size for large; default 1000. With it, commands measures a backup and catching up

npm run bench -- volume [options]
  a program under synod run, beside GlusterFS and the local disk; needs node:sqlite, root, FUSE and PostgreSQL
  --part PART     only idle, rates, failover or size
  --files N       for size; default 200000
  --megabytes N   for size; default 5000

npm run bench -- objects [options]
  synod/objects beside a jsonMachine and dragonboat, and with many objects; needs node:sqlite and Go
  --part PART     only rates, latency, growth, alarms or failover
  --objects N     for growth and alarms; default 1000000

npm run bench -- shards [options]
  twelve shards beside one and dragonboat, in threads, and on up to twelve nodes; needs node:sqlite, Go and Linux
  --part PART     only idle, rates, threads, nodes or failover

npm run bench -- kubernetes [options]
  a real kube-apiserver on Synod and on etcd, in turns
  --rounds N      default 3
  --objects N     how many are created and listed; default 5000
  --seconds N     for how long it is idle; default 30

npm run bench -- --against etcd [options]
  the same work on Synod and on etcd, in turns
  --rows A,B      rows, or the groups objects, small, quiet and catch-up; default: all
  --clients A,B   for the group objects: go (etcd's client), synod (synod/client); default: both
  --objects N     for the group objects; default 20000
  --keys N        how many a member misses in catch-up; default 1000000
  --rounds N      default 5
  --seconds N     length of each measurement; default 3
  --results DIR   for the JSON files; default bench-results
  --node PATH     the Node.js that runs Synod; if given twice, both are measured`;

const OPTIONS = {
  seconds: { type: "string", default: "5" },
  trials: { type: "string", default: "20" },
  part: { type: "string", default: "" },
} as const;
const PARTS: readonly string[] = ["", "puts", "embedded", "failover"];

function readOptions(): { readonly seconds: number; readonly trials: number; readonly part: string } {
  try {
    const { values } = parseArgs({ options: OPTIONS });
    const seconds = Number(values.seconds);
    const trials = Number(values.trials);
    if (!(seconds > 0)) throw new Error(`--seconds ${values.seconds} is not a number above 0`);
    if (!(Number.isInteger(trials) && trials > 0))
      throw new Error(`--trials ${values.trials} is not a whole number from 1`);
    if (!PARTS.includes(values.part))
      throw new Error(`--part ${values.part}: there are puts, embedded and failover`);
    return { seconds, trials, part: values.part };
  } catch (error) {
    console.error(`Error: ${(error as Error).message}\nUsage: ${USAGE}`);
    process.exit(2);
  }
}

const args = process.argv.slice(2);
helpIfAsked(USAGE);
if (args[0] === "all") process.exit(benchAll(process.argv[1]!));
if (args[0] === "chart") process.exit(benchChart(args.slice(1)));
if (args[0] === "store") process.exit(await benchStore(args.slice(1)));
if (args[0] === "watches") process.exit(await benchWatches(args.slice(1)));
if (args[0] === "leases") process.exit(await benchLeases(args.slice(1)));
if (args[0] === "follower-writes") process.exit(await benchFollowerWrites(args.slice(1)));
if (args[0] === "leader-lease") process.exit(await benchLeaderLease(args.slice(1)));
if (args[0] === "accounts") process.exit(await benchAccounts(args.slice(1)));
if (args[0] === "auth") process.exit(await benchAuth(args.slice(1)));
if (args[0] === "replace") process.exit(await benchReplace(args.slice(1)));
if (args[0] === "sqlite") process.exit(await (await import("./sqlite/sqlite.js")).benchSqlite(args.slice(1)));
if (args[0] === "volume") process.exit(await benchVolume(args.slice(1)));
if (args[0] === "shards") process.exit(await benchShards(args.slice(1)));
if (args[0] === "objects") process.exit(await benchObjects(args.slice(1)));
if (args[0] === "kubernetes") process.exit(await benchKubernetes(args.slice(1)));
if (isComparison(args)) process.exit(await benchAgainst(args));

const { seconds, trials, part: onlyPart } = readOptions();
// The reader of the output may stop early (`| head`). The servers must be ended all the same.
process.stdout.on("error", () => {
  process.exitCode = 1;
});
const runs = (part: string): boolean => onlyPart === "" || onlyPart === part;

/** Puts 256-byte values with `outstanding` requests at a time, spread over all replicas. Returns puts per second. */
async function putsPerSecond(cluster: RealCluster, outstanding: number): Promise<number> {
  const clients = cluster.members.map((_, i) => connect(cluster.endpoint(i)));
  const value = new Uint8Array(256).fill(120);
  const end = performance.now() + seconds * 1000;
  let done = 0;
  const worker = async (w: number): Promise<void> => {
    const client = clients[w % clients.length]!;
    for (let n = 0; performance.now() < end; n += 1) {
      await put(client, `bench/${w}/${n % 1000}`, value);
      done += 1;
    }
  };
  const startedAt = performance.now();
  await Promise.all(Array.from({ length: outstanding }, (_, w) => worker(w)));
  const elapsed = performance.now() - startedAt;
  for (const client of clients) client.close();
  return (done * 1000) / elapsed;
}

async function benchPuts(): Promise<void> {
  const cluster = await RealCluster.start(3);
  try {
    await putsPerSecond(cluster, 100); // Warms up the compilers and the log's first segments.
    for (const outstanding of [1, 100, 1000]) {
      const rates: number[] = [];
      for (let run = 0; run < 3; run += 1) rates.push(await putsPerSecond(cluster, outstanding));
      console.log(
        `gRPC, ${outstanding} outstanding: ${Math.round(median(rates))} puts/s (median of 3, fsync on)`,
      );
    }
    const memory = await Promise.all(
      cluster.members.map((_, i) => cluster.metric(i, "process_resident_memory_bytes")),
    );
    console.log(
      `memory after it: ${memory.map((bytes) => `${Math.round(bytes / 2 ** 20)} MiB`).join(", ")} resident`,
    );
  } finally {
    await cluster.close();
  }
}

interface Stall {
  readonly ms: number;
  readonly failed: number;
}

/** The longest time between two answers to a client that sends puts to a surviving replica. */
async function stallOf(cluster: RealCluster, signal: "SIGKILL" | "SIGTERM"): Promise<Stall> {
  const leader = await cluster.leader();
  const client = connect(cluster.endpoint((leader + 1) % cluster.members.length));
  let longest = 0;
  let failed = 0;
  let isStopped = false;
  const load = (async (): Promise<void> => {
    let lastAt = performance.now();
    for (let n = 0; !isStopped; n += 1) {
      await put(client, `stall/${n % 100}`, new Uint8Array(16)).catch(() => {
        failed += 1;
      });
      const now = performance.now();
      longest = Math.max(longest, now - lastAt);
      lastAt = now;
    }
  })();
  await sleep(300);
  longest = 0;
  const stopped = cluster.signal(leader, signal);
  await sleep(1500);
  isStopped = true;
  await load;
  await stopped;
  client.close();
  await cluster.restart(leader);
  await sleep(300);
  return { ms: longest, failed };
}

async function benchFailover(): Promise<void> {
  const cluster = await RealCluster.start(3);
  try {
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const stalls: Stall[] = [];
      for (let trial = 0; trial < trials; trial += 1) stalls.push(await stallOf(cluster, signal));
      const times = stalls.map((stall) => stall.ms);
      const failed = stalls.reduce((sum, stall) => sum + stall.failed, 0);
      console.log(
        `${signal} of the leader: median stall ${Math.round(median(times))} ms, ` +
          `longest ${Math.round(Math.max(...times))} ms, ${failed} puts failed (${trials} trials)`,
      );
    }
  } finally {
    await cluster.close();
  }
}

if (runs("puts")) await benchPuts();
if (runs("embedded")) await benchEmbedded(seconds);
if (runs("failover")) await benchFailover();
