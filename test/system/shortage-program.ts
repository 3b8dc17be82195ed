// An application that uses up what it shares with its replica: PRODUCT SHORTAGE FOLDER PORT. It ends with 0 by itself
// if the replica has come through.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { open, stat } from "node:fs/promises";
import { join } from "node:path";
import { NO_DESCRIPTORS } from "../../src/base/no-descriptors.js";
import { createReplica, jsonMachine } from "../../src/index.js";
import { until } from "../support/until.js";

const [product, shortage, folder, port] = process.argv.slice(2) as [string, string, string, string];
const options = { id: 1, members: { 1: `127.0.0.1:${port}` }, dataDir: join(folder, "data") };
/** Together they fill more than one segment of the log. */
const WRITES = 80;
const TEXT_BYTES = 256 << 10;

interface Product {
  readonly replica: {
    ready(): Promise<unknown>;
    close(): Promise<void>;
    on(event: "fault", listener: (fault: { readonly text: string }) => void): unknown;
    status(): { readonly alarms: readonly string[] };
  };
  prepare?(): void;
  add(text: string): Promise<unknown>;
  count(): Promise<unknown>;
}

const counter = {
  initial: { count: 0 },
  commands: { add: (state: { count: number }, _text: string) => ++state.count },
  queries: { count: (state: { count: number }) => state.count },
};

async function objects(shards?: number): Promise<() => Product> {
  const { createNode, jsonObject } = await import("../../src/objects/index.js");
  return () => {
    const replica = createNode({ ...options, shards, objects: { counter: jsonObject(counter) } });
    const one = replica.objects.counter.get("one");
    return { replica, add: (text) => one.commands.add(text), count: () => one.queries.count() };
  };
}

/** Each loads its modules, and resolves with the function that starts it. */
const PRODUCTS: Record<string, () => Promise<() => Product>> = {
  machine: async () => () => {
    const replica = createReplica({ ...options, machine: jsonMachine(counter) });
    return { replica, add: (text) => replica.commands.add(text), count: () => replica.queries.count() };
  },
  objects: () => objects(),
  shards: () => objects(2),
  async database() {
    const { openDatabase } = await import("../../src/database/index.js");
    return () => {
      const replica = openDatabase(options);
      const db = replica.connectSync();
      const add = db.transaction((text: string) => void db.prepare("INSERT INTO t VALUES (?)").run(text));
      return {
        replica,
        prepare: () => void db.exec("CREATE TABLE t (text)"),
        add: (text) => add.async(text),
        count: async () => db.prepare("SELECT count(*) FROM t").pluck().get(),
      };
    };
  },
  async commands() {
    const { sqliteMachine } = await import("../../src/sqlite/index.js");
    const machine = sqliteMachine({
      migrations: ["CREATE TABLE t (text TEXT)"],
      commands: { add: (db, text: string) => void db.prepare("INSERT INTO t VALUES (?)").run(text) },
      queries: { count: (db) => db.prepare<{ n: number }>("SELECT count(*) AS n FROM t").get()!.n },
    });
    return () => {
      const replica = createReplica({ ...options, machine });
      return { replica, add: (text) => replica.commands.add(text), count: () => replica.queries.count() };
    };
  },
};

/** Every thread of the pool waits for a writer of a named pipe. Returns the function that ends this. */
function fillPool(): () => Promise<void> {
  const pipe = join(folder, "pipe");
  execFileSync("mkfifo", [pipe]);
  const readers = Array.from({ length: Number(process.env.UV_THREADPOOL_SIZE) }, () => open(pipe, "r"));
  let hasRun = false;
  const behind = stat(pipe).then(() => {
    hasRun = true;
  });
  return async () => {
    assert.equal(hasRun, false, "the pool was full all the time");
    const writer = openSync(pipe, "w");
    for (const reader of await Promise.all(readers)) await reader.close();
    closeSync(writer);
    await behind;
  };
}

/** Takes every descriptor, also those that become free later. Returns the function that ends this. */
function takeDescriptors(): () => void {
  const taken: number[] = [];
  const take = (): void =>
    assert.throws(() => {
      for (;;) taken.push(openSync("/dev/null", "r"));
    }, /EMFILE/);
  take();
  const timer = setInterval(take, 1);
  return () => {
    clearInterval(timer);
    for (const descriptor of taken) closeSync(descriptor);
  };
}

const start = await PRODUCTS[product]!();
if (shortage === "refusal") {
  const free = takeDescriptors();
  const refused = start().replica;
  refused.on("fault", () => {});
  await assert.rejects(refused.ready(), /too many files and sockets are open: .* open the database again/);
  free();
}
const freeAtStart = shortage === "start" ? takeDescriptors() : null;
const { replica, prepare, add, count } = start();
replica.on("fault", ({ text }) => assert.doesNotMatch(text, /has stopped/));
const hasAlarm = (): boolean => replica.status().alarms.some((alarm) => alarm.includes(NO_DESCRIPTORS));

async function addAll(): Promise<void> {
  for (let i = 0; i < WRITES; i += 1) await add(String(i % 10).repeat(TEXT_BYTES));
}

if (freeAtStart !== null) {
  await until(hasAlarm);
  freeAtStart();
}
await replica.ready();
prepare?.();
await add("first");
if (shortage === "pool") {
  const free = fillPool();
  await addAll();
  assert.equal(await count(), 1 + WRITES);
  await free();
} else if (shortage === "descriptors") {
  const free = takeDescriptors();
  const added = addAll();
  await until(hasAlarm);
  free();
  await added;
  assert.equal(await count(), 1 + WRITES);
}
await until(() => !hasAlarm());
await add("last");
await replica.close();
