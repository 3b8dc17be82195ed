// `npm run bench -- objects`: synod/objects beside a `jsonMachine` counter and dragonboat, and as the objects multiply.

import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { IDS } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { earlierRelease } from "../../test/system/cluster/earlier-release.js";
import { wholeNumber } from "../arguments.js";
import { amount, markdownTable, ratio } from "../markdown.js";
import { median } from "../median.js";
import { ACTIVE, compare, loadOf, type Members, started, total } from "./clusters.js";
import { buildDragonboat, startDragonboat } from "./dragonboat.js";

const RESTARTS = 3;
const SETTLE_MS = 60_000;
/** Long, because background work comes in bursts. */
const IDLE_MS = 120_000;
const LATENCY = { rounds: 7, ms: 400 };
const DAY_MS = 86_400_000;

const PARTS: Readonly<Record<string, (count: number) => Promise<void>>> = {
  rates,
  latency,
  growth,
  alarms,
  failover,
};

/** Returns the exit status. */
export async function benchObjects(args: string[]): Promise<number> {
  const options = { part: { type: "string" }, objects: { type: "string", default: "1000000" } } as const;
  const { part, objects } = parseArgs({ args, options }).values;
  const count = wholeNumber("objects", objects, 10);
  if (part !== undefined && !Object.hasOwn(PARTS, part))
    throw new Error(`--part ${part}: there are ${Object.keys(PARTS).join(", ")}`);
  for (const [name, run] of Object.entries(PARTS))
    if (name === (part ?? name)) await run(count).finally(stopAll);
  return 0;
}

const leaderOf = async (members: Members): Promise<number> => (await members.ask(1, "status")).leader;
const after = (id: number): number => (id % IDS.length) + 1;

async function rates(): Promise<void> {
  const dragonboat = buildDragonboat();
  const watched = await started();
  await Promise.all(IDS.map((id) => watched.ask(id, "watch", ACTIVE)));
  await compare([
    ["10,000 objects", loadOf(await started()), ACTIVE],
    ["with 10,000 other objects watched on each node", loadOf(watched), ACTIVE],
    ["a jsonMachine counter", loadOf(await started({ isCounter: true })), 1],
    ["dragonboat, 1 log shard", await startDragonboat(dragonboat, 1), ACTIVE],
    ["dragonboat, 16 log shards", await startDragonboat(dragonboat, 16), ACTIVE],
  ]);
}

/** One call at a time, beside Synod 0.4.0. Each round asks every node in turn, so the leader has a third of them. */
async function latency(): Promise<void> {
  const library = new URL("../dist/src/objects/index.js", pathToFileURL(earlierRelease("0.4.0"))).href;
  const rows: string[][] = [];
  for (const shards of [1, 12]) {
    const clusters = [await started({ shards }), await started({ shards, library })];
    const rounds: number[][] = [];
    for (const members of clusters) await loadOf(members)(10_000, 10, ACTIVE);
    for (let round = 0; round < LATENCY.rounds; round += 1) {
      const sums = [0, 0];
      for (const id of IDS) {
        for (const [i, members] of clusters.entries())
          sums[i]! += median(await members.ask(id, "latencies", LATENCY.ms, 0)) / IDS.length;
      }
      rounds.push([...sums, sums[0]! / sums[1]!]);
    }
    const [now, before, both] = [0, 1, 2].map((i) => median(rounds.map((round) => round[i]!)));
    rows.push([String(shards), amount(now!, "ms"), amount(before!, "ms"), ratio(both!)]);
    await stopAll();
  }
  console.log(`${markdownTable(["shards", "one call at a time", "with 0.4.0", "ratio"], rows).join("\n")}\n`);
}

async function growth(count: number): Promise<void> {
  const clusters: { readonly name: string; readonly size: number; readonly members: Members }[] = [];
  for (const size of [0, Math.floor(count / 10), count]) {
    const members = await started();
    await members.ask(await leaderOf(members), "fill", 0, size);
    clusters.push({ name: `${amount(size)} objects`, size, members });
  }
  await compare(clusters.slice(1).map(({ name, members, size }) => [name, loadOf(members), size]));
  const memoryOf = async (members: Members): Promise<string> =>
    amount(Math.max(...(await Promise.all(IDS.map((id) => members.ask(id, "memory"))))) / 1e6, "MB");
  const rows = await Promise.all(
    clusters.map(async ({ name, members }) => {
      const busy = await memoryOf(members);
      await sleep(SETTLE_MS);
      const idle = await Promise.all(IDS.map((id) => members.ask(id, "idle", IDLE_MS)));
      return [name, busy, await memoryOf(members), amount(total(idle, "cpuMicros") / IDLE_MS, "ms")];
    }),
  );
  for (const [i, { members }] of clusters.entries()) rows[i]!.push(amount(await restartMs(members), "ms"));
  const header = [
    "",
    "memory after the load",
    "after an idle minute",
    "CPU in an idle second",
    "start after kill -9",
  ];
  console.log(`${markdownTable(header, rows).join("\n")}\n`);
}

async function restartMs(members: Members): Promise<number> {
  const id = after(await leaderOf(members));
  const times: number[] = [];
  for (let round = 0; round < RESTARTS; round += 1) {
    await members.kill(id);
    const before = performance.now();
    await members.start(id);
    times.push(performance.now() - before);
  }
  return median(times);
}

async function alarms(count: number): Promise<void> {
  const members = await started();
  const leader = await leaderOf(members);
  const shown = (times: readonly number[]): string =>
    `median ${amount(median(times), "ms")}, p99 ${amount(times[Math.floor(0.99 * times.length)]!, "ms")}, longest ${amount(times.at(-1)!, "ms")}`;
  console.log(`one client alone: ${shown(await members.ask(leader, "latencies", 2000, 0))}`);
  await members.ask(leader, "remind", count, Date.now() + DAY_MS);
  await Promise.all(IDS.map((id) => members.ask(id, "skip", DAY_MS)));
  const at = Date.now();
  const times = await members.ask(leader, "latencies", 1, count);
  console.log(
    `while ${amount(count)} alarms run, in ${amount((Date.now() - at) / 1000, "s")}: ${shown(times)}`,
  );
}

async function failover(): Promise<void> {
  const members = await started();
  await members.ask(1, "fill", 0, ACTIVE);
  const stalls: number[] = [];
  for (let trial = 0; trial < 7; trial += 1) {
    const leader = await leaderOf(members);
    const killed = sleep(500).then(() => members.kill(leader));
    const [times] = await Promise.all([members.ask(after(leader), "latencies", 1000, 0), killed]);
    stalls.push(times.at(-1)!);
    await members.start(leader);
  }
  console.log(
    `slowest command after kill -9 of the leader: median ${amount(median(stalls), "ms")}, longest ${amount(Math.max(...stalls), "ms")}`,
  );
}
