// The tools in etcdctl that are programs of their own: mirrors, interactive watches and the check of the performance.
import assert from "node:assert/strict";
import { type Client, connect } from "../../src/client/index.js";
import { etcdProgram } from "../support/go-programs.js";
import { run, start } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { Tally } from "./tally.js";

const at = ({ endpoints }: RealCluster): string => `--endpoints=${endpoints.join(",")}`;

const pairsOf = async (client: Client, prefix: string): Promise<string> =>
  (await client.list({ prefix })).kvs.map(({ key, value }) => `${key}=${value}`).join(" ");

/** A mirror copies the keys that exist, and then every change. */
async function mirror(from: RealCluster, to: RealCluster): Promise<void> {
  const [source, target] = [from, to].map(({ endpoints }) => connect({ endpoints }));
  const prefix = "mirror/";
  const isCopied = async (): Promise<boolean> =>
    (await pairsOf(source!, prefix)) === (await pairsOf(target!, prefix));
  for (let i = 0; i < 20; i += 1) await source!.put(`${prefix}${i}`, `${i}`);
  const mirroring = start(etcdProgram("etcdctl"), [
    at(from),
    "make-mirror",
    "--prefix",
    prefix,
    to.endpoint(0),
  ]);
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

async function watchInteractively(cluster: RealCluster): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const key = "watched";
  const { revision } = await client.put(key, "1");
  const input = `watch "${key}" --rev=${revision}\n`;
  const watching = start(etcdProgram("etcdctl"), [at(cluster), "watch", "--interactive"], { input });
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
async function checkPerformance(cluster: RealCluster): Promise<void> {
  const prefix = "/performance/";
  const { stdout, stderr } = await run(etcdProgram("etcdctl"), [
    at(cluster),
    "check",
    "perf",
    "--auto-defrag",
    "--prefix",
    prefix,
  ]);
  const verdict = stdout.slice(stdout.lastIndexOf("\r") + 1);
  assert.match(verdict, /Throughput/, verdict + stderr.slice(-2_000));
  assert.doesNotMatch(verdict, /errors|ERROR|Cleanup failed/);
}

async function compareHashes(cluster: RealCluster): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const { revision } = await client.put("last", "1");
  // Every member knows this revision once it has answered a read of it.
  for (const endpoint of cluster.endpoints) {
    const one = connect({ endpoints: endpoint });
    await one.get("last");
    one.close();
  }
  client.close();
  const { status, stdout, stderr } = await run(etcdProgram("etcdctl"), [
    at(cluster),
    "endpoint",
    "hashkv",
    `--rev=${revision}`,
    "-w",
    "json",
  ]);
  assert.equal(status, 0, stderr);
  const answers = JSON.parse(stdout) as { HashKV: { hash: number } }[];
  assert.equal(answers.length, cluster.endpoints.length);
  assert.equal(new Set(answers.map(({ HashKV }) => HashKV.hash)).size, 1, JSON.stringify(answers));
}

export async function testTools(): Promise<Tally> {
  const tally = new Tally();
  const [one, other] = await Promise.all([RealCluster.start(3), RealCluster.start(1)]);
  try {
    await Promise.all([
      tally.run("etcdctl make-mirror", () => mirror(one, other)),
      tally.run("etcdctl watch --interactive", () => watchInteractively(one)),
      tally.run("etcdctl check perf", () => checkPerformance(one)),
    ]);
    await tally.run("etcdctl endpoint hashkv", () => compareHashes(one));
  } finally {
    await Promise.all([one.close(), other.close()]);
  }
  return tally;
}
