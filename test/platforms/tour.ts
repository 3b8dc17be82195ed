// A program that uses Synod, for `main.ts` to run on other runtimes and systems: `tour.js PART PORT`, in an empty
// folder. It uses the ports from PORT to PORT + 5, and prints "done" at the end.
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { connect } from "../../src/client/index.js";
import { createReplica, jsonMachine } from "../../src/index.js";
import { lockDirectory } from "../../src/library/node/directory/directory-lock.js";
import { sqliteMachine } from "../../src/sqlite/index.js";
import { simulate } from "../../src/testing/index.js";
import { start, startSynod } from "../support/process.js";
import { until } from "../support/until.js";

const part = process.argv[2]!;
const port = Number(process.argv[3]);
const at = (offset: number): string => `127.0.0.1:${port + offset}`;

const machine = () =>
  jsonMachine({
    initial: { total: 0 },
    commands: { add: (state, text: string) => (state.total += text.length) },
    queries: { total: (state) => state.total },
  });

const replicaOf = (id: number, members: Record<number, string>) =>
  createReplica({ id, members, dataDir: `data/${Object.keys(members).length}/${id}`, machine });

/** Three replicas write so much that they replace and remove files, and start again from these. */
async function library(): Promise<void> {
  const text = "x".repeat(500_000);
  const commands = 300;
  for (const round of [1, 2]) {
    const replicas = [1, 2, 3].map((id) => replicaOf(id, { 1: at(0), 2: at(1), 3: at(2) }));
    await Promise.all(replicas.map((replica) => replica.ready()));
    for (let i = 0; round === 1 && i < commands; i += 1) await replicas[i % 3]!.commands.add(text);
    for (const replica of replicas) assert.equal(await replica.queries.total(), commands * text.length);
    const names = () => readdirSync("data/3/1").sort().join(" ");
    await until(() => /snapshot-/.test(names()) && !/log-0{9}1/.test(names()), names);
    await Promise.all(replicas.map((replica) => replica.close()));
  }
}

/** A process keeps others out of its directory until it is killed. A replica that waits for it has its writes. */
async function lock(): Promise<void> {
  const holder = start(process.execPath, [fileURLToPath(import.meta.url), "hold", String(port)]);
  await holder.line("added");
  await assert.rejects(lockDirectory("data/1/1"), new RegExp(`is in use by process ${holder.pid}:`));
  const replica = replicaOf(1, { 1: at(0) });
  await holder.stop();
  await replica.ready();
  assert.equal(await replica.queries.total(), 3);
  await replica.close();
}

async function hold(): Promise<void> {
  const replica = replicaOf(1, { 1: at(0) });
  await replica.ready();
  await replica.commands.add("abc");
  console.log("added");
  throw await replica.crashed;
}

async function sqlite(): Promise<void> {
  const machine = () =>
    sqliteMachine({
      migrations: ["CREATE TABLE words (word TEXT)"],
      commands: { add: (db, word: string) => void db.prepare("INSERT INTO words VALUES (?)").run(word) },
      queries: { count: (db) => db.prepare("SELECT * FROM words").all().length },
    });
  for (const count of [1, 2]) {
    const replica = createReplica({ id: 1, members: { 1: at(0) }, dataDir: "data", machine });
    await replica.ready();
    await replica.commands.add("a");
    assert.equal(await replica.queries.count(), count);
    await replica.close();
  }
}

async function testing(): Promise<void> {
  await simulate({ machine, commands: () => ({ add: "a" }), seeds: 2 });
}

/** Needs a server at PORT. */
async function client(): Promise<void> {
  const store = connect({ endpoints: at(0) });
  const watch = store.watch("greeting");
  await watch.ready();
  await store.put("greeting", "hello");
  assert.equal((await store.get("greeting"))?.value, "hello");
  assert.equal((await watch[Symbol.asyncIterator]().next()).value?.kv.value, "hello");
  await store.close();
}

const synod = (...args: string[]): Promise<string> => startSynod(["--endpoints", at(0), ...args]).succeeded();

/** Runs a single server while `use` runs, and kills it. */
async function serving(dataDir: string, use: () => Promise<unknown>): Promise<void> {
  const urls = ["--listen-client-urls", `http://${at(0)}`, "--listen-peer-urls", `http://${at(1)}`];
  const member = startSynod(["serve", "--data-dir", dataDir, ...urls]);
  await member.line("ready");
  await use();
  assert.match(await synod("get", "greeting"), /hello/);
  await member.stop();
}

async function server(): Promise<void> {
  await serving("first", client);
  await serving("first", () => synod("snapshot", "save", "backup.db"));
}

/** The commands that open a store by themselves. */
async function offline(): Promise<void> {
  await server();
  await startSynod(["check", "first"]).succeeded();
  const place = [
    "--initial-cluster",
    `default=http://${at(1)}`,
    "--initial-advertise-peer-urls",
    `http://${at(1)}`,
  ];
  await startSynod(["snapshot", "restore", "backup.db", "--data-dir", "second", ...place]).succeeded();
  await serving("second", async () => {});
}

/** The cluster of `npm start` serves, and ends with its parent. */
async function dev(): Promise<void> {
  const ports = ["--client-port", String(port), "--peer-port", String(port + 1), "--port-step", "2"];
  const cluster = startSynod(["dev", ...ports], { ipc: true });
  await cluster.line("ready");
  await client();
  cluster.process.disconnect();
  await until(
    () => !cluster.isRunning,
    () => cluster.output,
  );
  assert.equal(cluster.process.exitCode, 0, cluster.output);
  // A member that is killed leaves this file.
  for (const id of [1, 2, 3]) assert.ok(!existsSync(`.synod/replica-${id}/lock`));
}

const PARTS: Record<string, () => Promise<void>> = {
  library,
  lock,
  hold,
  sqlite,
  testing,
  client,
  server,
  offline,
  dev,
};
await PARTS[part]!();
console.log("done");
