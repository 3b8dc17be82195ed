// The tools in etcdctl that are programs of their own: mirrors, interactive watches and the check of the performance.
import assert from "node:assert/strict";
import { findEtcdctl } from "../../bench/against/etcd-program.js";
import { type Client, connect } from "../../src/client/index.js";
import { run, start } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { Tally } from "./tally.js";

const env = { ETCDCTL_API: "3" };

/** A release of etcdctl. */
interface Tool {
  readonly name: string;
  readonly path: string;
}

const at = ({ endpoints }: RealCluster): string => `--endpoints=${endpoints.join(",")}`;

const pairsOf = async (client: Client, prefix: string): Promise<string> =>
  (await client.list({ prefix })).kvs.map(({ key, value }) => `${key}=${value}`).join(" ");

/** A mirror copies the keys that exist, and then every change. */
async function mirror(tool: Tool, from: RealCluster, to: RealCluster): Promise<void> {
  const [source, target] = [from, to].map(({ endpoints }) => connect({ endpoints }));
  const prefix = `mirror ${tool.name}/`;
  const isCopied = async (): Promise<boolean> =>
    (await pairsOf(source!, prefix)) === (await pairsOf(target!, prefix));
  for (let i = 0; i < 20; i += 1) await source!.put(`${prefix}${i}`, `${i}`);
  const mirroring = start(tool.path, [at(from), "make-mirror", "--prefix", prefix, to.endpoint(0)], { env });
  try {
    await until(isCopied, () => `the mirror did not copy the keys:\n${mirroring.output}`);
    await source!.put(`${prefix}1`, "changed");
    await source!.delete(`${prefix}2`);
    await until(isCopied, () => `the mirror did not copy the changes:\n${mirroring.output}`);
  } finally {
    await mirroring.stop();
    source!.close();
    target!.close();
  }
}

async function watchInteractively(tool: Tool, cluster: RealCluster): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const key = `watched ${tool.name}`;
  const { revision } = await client.put(key, "1");
  const input = `watch "${key}" --rev=${revision}\n`;
  const watching = start(tool.path, [at(cluster), "watch", "--interactive"], { env, input });
  const shows = (what: string) =>
    until(
      () => `${watching.output}\n`.includes(what),
      () => `${JSON.stringify(what)} is not in\n${watching.output}`,
    );
  try {
    await shows(`PUT\n${key}\n1\n`);
    await client.delete(key);
    await shows(`DELETE\n${key}\n`);
    watching.process.stdin!.write("progress\n");
    await shows("progress notify: ");
  } finally {
    await watching.stop();
    client.close();
  }
}

/** It takes a minute. Its verdict on the speed depends on the machine, and does not matter here. */
async function checkPerformance(tool: Tool, cluster: RealCluster): Promise<void> {
  const prefix = `/performance ${tool.name}/`;
  const { stdout, stderr } = await run(
    tool.path,
    [at(cluster), "check", "perf", "--auto-defrag", "--prefix", prefix],
    { env },
  );
  const verdict = stdout.slice(stdout.lastIndexOf("\r") + 1);
  assert.match(verdict, /Throughput/, verdict + stderr.slice(-2_000));
  assert.doesNotMatch(verdict, /errors|ERROR|Cleanup failed/);
}

async function compareHashes(tool: Tool, cluster: RealCluster): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const { revision } = await client.put("last", tool.name);
  // Every member knows this revision once it has answered a read of it.
  for (const endpoint of cluster.endpoints) {
    const one = connect({ endpoints: endpoint });
    await one.get("last");
    one.close();
  }
  client.close();
  const { status, stdout, stderr } = await run(
    tool.path,
    [at(cluster), "endpoint", "hashkv", `--rev=${revision}`, "-w", "json"],
    { env },
  );
  assert.equal(status, 0, stderr);
  const answers = JSON.parse(stdout) as { HashKV: { hash: number } }[];
  assert.equal(answers.length, cluster.endpoints.length);
  assert.equal(new Set(answers.map(({ HashKV }) => HashKV.hash)).size, 1, JSON.stringify(answers));
}

export async function testTools(): Promise<Tally> {
  const tally = new Tally();
  const built = findEtcdctl(console.log);
  if (built === null) console.log("the tools were tested only with etcdctl 3.4, because Go is not installed");
  const tools = [{ name: "3.4", path: "etcdctl" }, ...(built === null ? [] : [{ name: "3.6", path: built }])];
  const [one, other] = await Promise.all([RealCluster.start(3), RealCluster.start(1)]);
  try {
    const runs = tools.flatMap((tool) => [
      tally.run(`etcdctl ${tool.name} make-mirror`, () => mirror(tool, one, other)),
      tally.run(`etcdctl ${tool.name} watch --interactive`, () => watchInteractively(tool, one)),
      tally.run(`etcdctl ${tool.name} check perf`, () => checkPerformance(tool, one)),
    ]);
    await Promise.all(runs);
    for (const tool of tools)
      await tally.run(`etcdctl ${tool.name} endpoint hashkv`, () => compareHashes(tool, one));
  } finally {
    await Promise.all([one.close(), other.close()]);
  }
  return tally;
}
