// The tools in etcdctl that are programs of their own: mirrors, interactive watches and the check of the performance.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { findEtcdctl } from "../../bench/against/etcd-program.js";
import { type Client, connect } from "../../src/client/index.js";
import { Processes, sleep } from "../system/cluster/processes.js";
import { Tally } from "./tally.js";

const WITHIN_MS = 60_000;

/** What is kept of the messages on standard error, which also has progress bars. */
const KEPT_MESSAGES = 2_000;

class Tool {
  readonly name: string;
  readonly #path: string;
  /** For when a test fails. */
  messages: string;

  constructor(name: string, path: string) {
    this.name = name;
    this.#path = path;
    this.messages = "";
  }

  start(endpoints: readonly string[], ...args: string[]): ChildProcess {
    const env = { ...process.env, ETCDCTL_API: "3" };
    const child = spawn(this.#path, [`--endpoints=${endpoints.join(",")}`, ...args], { env });
    child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
      this.messages = (this.messages + chunk).slice(-KEPT_MESSAGES);
    });
    return child;
  }
}

async function until(isSo: () => Promise<boolean>, what: string): Promise<void> {
  for (const end = Date.now() + WITHIN_MS; !(await isSo()); await sleep(50)) {
    if (Date.now() > end) throw new Error(`${what} within ${WITHIN_MS / 1000} s`);
  }
}

const pairsOf = async (client: Client, prefix: string): Promise<string> =>
  (await client.list({ prefix })).kvs.map(({ key, value }) => `${key}=${value}`).join(" ");

/** A mirror copies the keys that exist, and then every change. */
async function mirror(tool: Tool, from: Processes, to: Processes): Promise<void> {
  const [source, target] = [from, to].map(({ endpoints }) => connect({ endpoints }));
  const prefix = `mirror ${tool.name}/`;
  const isCopied = async (): Promise<boolean> =>
    (await pairsOf(source!, prefix)) === (await pairsOf(target!, prefix));
  for (let i = 0; i < 20; i += 1) await source!.put(`${prefix}${i}`, `${i}`);
  const mirroring = tool.start(from.endpoints, "make-mirror", "--prefix", prefix, to.endpoint(0));
  try {
    await until(isCopied, "the mirror did not copy the keys");
    await source!.put(`${prefix}1`, "changed");
    await source!.delete(`${prefix}2`);
    await until(isCopied, "the mirror did not copy the changes");
  } finally {
    mirroring.kill();
    await once(mirroring, "exit");
    source!.close();
    target!.close();
  }
}

async function watchInteractively(tool: Tool, cluster: Processes): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const key = `watched ${tool.name}`;
  const { revision } = await client.put(key, "1");
  const watching = tool.start(cluster.endpoints, "watch", "--interactive");
  let output = "";
  watching.stdout!.setEncoding("utf8").on("data", (chunk: string) => {
    output += chunk;
  });
  const shows = (what: string): Promise<void> =>
    until(async () => output.includes(what), `the watch did not print ${JSON.stringify(what)}`);
  try {
    watching.stdin!.write(`watch "${key}" --rev=${revision}\n`);
    await shows(`PUT\n${key}\n1\n`);
    await client.delete(key);
    await shows(`DELETE\n${key}\n`);
    watching.stdin!.write("progress\n");
    await shows("progress notify: ");
  } finally {
    watching.kill();
    client.close();
  }
}

/** It takes a minute. Its verdict on the speed depends on the machine, and does not matter here. */
async function checkPerformance(tool: Tool, cluster: Processes): Promise<void> {
  const prefix = `/performance ${tool.name}/`;
  const checking = tool.start(cluster.endpoints, "check", "perf", "--auto-defrag", "--prefix", prefix);
  const output = await text(checking.stdout!);
  const verdict = output.slice(output.lastIndexOf("\r") + 1);
  assert.match(verdict, /Throughput/);
  assert.doesNotMatch(verdict, /errors|ERROR|Cleanup failed/);
}

async function compareHashes(tool: Tool, cluster: Processes): Promise<void> {
  const client = connect({ endpoints: cluster.endpoints });
  const { revision } = await client.put("last", tool.name);
  // Every member knows this revision once it has answered a read of it.
  for (const endpoint of cluster.endpoints) {
    const one = connect({ endpoints: endpoint });
    await one.get("last");
    one.close();
  }
  client.close();
  const hashing = tool.start(cluster.endpoints, "endpoint", "hashkv", `--rev=${revision}`, "-w", "json");
  const answers = JSON.parse(await text(hashing.stdout!)) as { HashKV: { hash: number } }[];
  assert.equal(answers.length, cluster.endpoints.length);
  assert.equal(new Set(answers.map(({ HashKV }) => HashKV.hash)).size, 1, JSON.stringify(answers));
}

export async function testTools(): Promise<Tally> {
  const tally = new Tally();
  const built = findEtcdctl(console.log);
  if (built === null) console.log("the tools were tested only with etcdctl 3.4, because Go is not installed");
  const tools = [new Tool("3.4", "etcdctl"), ...(built === null ? [] : [new Tool("3.6", built)])];
  const [one, other] = await Promise.all([Processes.start(3), Processes.start(1)]);
  try {
    const run = async (tool: Tool, what: string, test: () => Promise<void>): Promise<void> => {
      const { failed } = tally;
      await tally.run(`etcdctl ${tool.name} ${what}`, test);
      if (tally.failed > failed) console.log(tool.messages);
    };
    const runs = tools.flatMap((tool) => [
      run(tool, "make-mirror", () => mirror(tool, one, other)),
      run(tool, "watch --interactive", () => watchInteractively(tool, one)),
      run(tool, "check perf", () => checkPerformance(tool, one)),
    ]);
    await Promise.all(runs);
    for (const tool of tools) await run(tool, "endpoint hashkv", () => compareHashes(tool, one));
  } finally {
    await Promise.all([one.close(), other.close()]);
  }
  return tally;
}
