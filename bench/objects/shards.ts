// `npm run bench -- shards`: what twelve shards cost, what threads gain, and how a node's work shrinks with more nodes.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { IDS } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { amount, markdownTable, ratio } from "../markdown.js";
import { median } from "../median.js";
import { ACTIVE, compare, idsUpTo, loadOf, type Members, started, total } from "./clusters.js";
import { buildDragonboat, startDragonboat } from "./dragonboat.js";

const shards = 12;
const IDLE_MS = 30_000;
/** Low enough for twelve processes on two cores. */
const PACED = { perSecond: 600, ms: 15_000 };

const PARTS: Readonly<Record<string, () => Promise<void>>> = { idle, rates, threads, nodes, failover };

/** Returns the exit status. */
export async function benchShards(args: string[]): Promise<number> {
  const { part } = parseArgs({ args, options: { part: { type: "string" } } }).values;
  if (part !== undefined && !Object.hasOwn(PARTS, part))
    throw new Error(`--part ${part}: there are ${Object.keys(PARTS).join(", ")}`);
  for (const [name, run] of Object.entries(PARTS)) if (name === (part ?? name)) await run().finally(stopAll);
  return 0;
}

async function idle(): Promise<void> {
  const clusters = [await started(), await started({ shards })];
  for (const members of clusters) await loadOf(members)(3000, 10, ACTIVE);
  await sleep(IDLE_MS / 2);
  const cpuOf = async (members: Members): Promise<number> =>
    total(await Promise.all(IDS.map((id) => members.ask(id, "idle", IDLE_MS))), "cpuMicros") / IDLE_MS;
  const [one, many] = (await Promise.all(clusters.map(cpuOf))) as [number, number];
  console.log(
    `CPU in an idle second: ${amount(one, "ms")} with one shard, ${amount(many, "ms")} with twelve, ratio ${ratio(many / one)}\n`,
  );
}

async function rates(): Promise<void> {
  const dragonboat = buildDragonboat();
  await compare([
    ["twelve shards", loadOf(await started({ shards })), ACTIVE],
    ["one shard", loadOf(await started()), ACTIVE],
    ["dragonboat, twelve groups, 1 log shard", await startDragonboat(dragonboat, 1, shards), ACTIVE],
    ["dragonboat, twelve groups, 16 log shards", await startDragonboat(dragonboat, 16, shards), ACTIVE],
  ]);
}

async function threads(): Promise<void> {
  const one = await started({ shards, nodes: 1, threads: 1 });
  const two = await started({ shards, nodes: 1, threads: 2 });
  for (const command of ["add", "rank"] as const) {
    const row = (name: string, node: Members): Parameters<typeof compare>[0][number] => [
      `${command}, ${name}`,
      async (ms, inFlight, keys) => [await node.ask(1, "load", ms, 3 * inFlight, keys, command)],
      command === "add" ? ACTIVE : 100,
    ];
    await compare([row("one thread", one), row("two threads", two)]);
  }
}

async function nodes(): Promise<void> {
  const fields = ["cpuMicros", "diskBytes", "sentBytes"] as const;
  const rows: string[][] = [];
  let first: number[] | undefined;
  for (const count of [3, 6, 12]) {
    const members = await started({ shards, nodes: count });
    const paced = () =>
      Promise.all(
        idsUpTo(count).map((id) => members.ask(id, "paced", PACED.ms, PACED.perSecond / count, ACTIVE)),
      );
    // Each process must have optimized its code, however small its part of the load is.
    await Promise.all(idsUpTo(count).map((id) => members.ask(id, "load", 4000 * count, 10, ACTIVE)));
    await paced();
    const works = await paced();
    const most = fields.map((field) => Math.max(...works.map((work) => work[field])) / total(works, "done"));
    first ??= most;
    rows.push([String(count), ...most.flatMap((value, i) => [amount(value), ratio(value / first![i]!)])]);
    await stopAll();
  }
  console.log(`the busiest node, for each of the cluster's ${PACED.perSecond} commands a second:`);
  console.log(
    `${markdownTable(["nodes", "µs of CPU", "ratio", "bytes written", "ratio", "bytes sent", "ratio"], rows).join("\n")}\n`,
  );
}

async function failover(): Promise<void> {
  const ids = idsUpTo(5);
  const members = await started({ shards, nodes: ids.length });
  await members.ask(1, "fill", 0, ACTIVE);
  for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
    const stalls: number[] = [];
    for (let trial = 0; trial < 7; trial += 1) {
      await sleep(2000);
      const { placement } = await members.ask(1, "status");
      const ledBy = (id: number): number => placement!.shards.filter(({ leader }) => leader === id).length;
      const [victim, caller] = ids.toSorted((a, b) => ledBy(b) - ledBy(a)) as [number, number];
      const before = performance.now();
      members.signal(victim, signal);
      // These are in every shard.
      await members.ask(caller, "fill", 0, 100);
      stalls.push(performance.now() - before);
      await members.kill(victim);
      await members.start(victim);
    }
    console.log(
      `all shards answer after ${signal}: median ${amount(median(stalls), "ms")}, longest ${amount(Math.max(...stalls), "ms")}`,
    );
  }
}
