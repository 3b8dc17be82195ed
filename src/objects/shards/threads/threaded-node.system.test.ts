// Nodes with real threads, files and sockets.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Registry } from "prom-client";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { until } from "../../../../test/support/until.js";
import {
  Closed,
  CommandRefused,
  ListenError,
  MemberError,
  OutcomeUnknown,
  Unavailable,
} from "../../../index.js";
import { createNode, type ModuleNodeOptions } from "../../index.js";
import { shardOf } from "../../machine/ids.js";
import { clusterOf } from "../../objects-for-tests.js";
import * as program from "./module-for-tests.js";

const objects = new URL("./module-for-tests.js", import.meta.url);
/** One for each shard. */
const KEYS = [0, 1].map((shard) => [..."abcdefgh"].find((key) => shardOf(`counter/${key}`, 2) === shard)!);

async function threadedCluster(t: TestContext, ids = [1]) {
  const { folder, members, faults } = await clusterOf(t, ids);
  const start = ({ id = 1, ...more }: Partial<ModuleNodeOptions> = {}) => {
    const dataDir = join(folder, `${id}`);
    const node = createNode<typeof program>({
      id,
      members,
      dataDir,
      objects,
      shards: 2,
      threads: 2,
      ...more,
    });
    t.after(() => node.close());
    return node.on("fault", (fault) => faults.push(fault));
  };
  return { folder, faults, start };
}

test("calls, refusals, watches, effects, the log, metrics and backups work across threads", async (t) => {
  const { start, folder, faults } = await threadedCluster(t);
  const metrics = new Registry();
  const lines: string[] = [];
  const log = (_: object, text: string) => lines.push(text);
  const node = start({ metrics, logger: { info: log, warn: log, error: log } });
  assert.deepEqual([node.status().role, node.members().length], ["starting", 1]);
  assert.equal(await new Promise((resolve) => node.once("leader", () => resolve(node.status().leader))), 1);
  await node.ready();
  const threads = await Promise.all(KEYS.map((key) => node.objects.counter.get(key).queries.thread()));
  assert.equal(new Set([0, ...threads]).size, 3);
  const { commands, watch } = node.objects.counter.get("a");
  const counts = watch("count");
  assert.equal((await counts.next()).value, 0);
  assert.equal((await commands.add(2)) satisfies number, 2);
  assert.equal((await counts.next()).value, 2);
  const value = { bytes: new Uint8Array(100_000).fill(7) };
  assert.deepEqual(await commands.echo(value), value);
  await assert.rejects(
    commands.refuse(),
    (error) => error instanceof CommandRefused && error.cause instanceof RangeError,
  );
  await assert.rejects(
    node.promoteMember(9),
    (error) => error instanceof MemberError && error.code === "MEMBER_NOT_FOUND",
  );
  await commands.cause(["write", join(folder, "effect")]);
  await until(() => existsSync(join(folder, "effect")));
  await commands.cause(["fail"]);
  const fault = await until(() => faults.find(({ text }) => text.includes("no mail")));
  assert.ok(fault.error instanceof Error && lines.includes(fault.text));
  await node.changeLeaderLease({ ms: 300 });
  assert.equal(node.status().leaderLease?.ms, 300);
  assert.match(await metrics.metrics(), /^synod_is_leader.* 1$/m);
  await assert.rejects(start({ dataDir: join(folder, "same port") }).ready(), ListenError);
  const restore = join(folder, "backup");
  await writeFile(restore, (await node.snapshot()).pieces);
  await node.close();
  await assert.rejects(node.promoteMember(9), Closed);
  for (const options of [{ threads: undefined }, { restore, shards: 3, dataDir: join(folder, "restored") }]) {
    await using next = start(options);
    await next.ready();
    assert.equal(await next.objects.counter.get("a").queries.count(), 2);
  }
});

test("a blocked program causes no election, and a node with threads can be drained", async (t) => {
  const { start, folder } = await threadedCluster(t, [1, 2, 3]);
  const options = { threads: 1, copies: 2, electionMs: 2500 };
  const first = start(options);
  await assert.rejects(first.ready({ signal: AbortSignal.abort("enough") }), {
    code: "UNAVAILABLE",
    cause: "enough",
  });
  const second = start({ ...options, id: 2 });
  await Promise.all([first.ready(), second.ready(), start({ ...options, id: 3 }).ready()]);
  const { ballot } = first.status();
  // Only a cluster that works meanwhile, for longer than an election takes, ends this block.
  const path = join(folder, "effect");
  await first.objects.counter.get("a").commands.writeLater(path);
  for (let i = 0; i < 600 && !existsSync(path); i++)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  assert.ok(existsSync(path));
  for (const key of KEYS) await first.objects.counter.get(key).commands.add(1);
  await Promise.all([first.ready(), second.ready()]);
  assert.deepEqual([first.status().ballot, second.status().ballot], [ballot, ballot]);
  await first.drain();
  for (const key of KEYS) assert.equal(await second.objects.counter.get(key).queries.count(), 1);
});

test("a node that restarts with its copies is ready while another is down", async (t) => {
  const { start } = await threadedCluster(t, [1, 2, 3, 4]);
  const nodes = [1, 2, 3, 4].map((id) => start({ id, shards: 4, threads: undefined }));
  await Promise.all(nodes.map((node) => node.ready()));
  for (const node of nodes.slice(0, 2)) await node.close();
  await assert.doesNotReject(start({ shards: 4, threads: 1 }).ready({ signal: AbortSignal.timeout(60_000) }));
});

describe("a command that never returns", { concurrency: true }, () => {
  const alarm = new RegExp(`the command spin of counter "${KEYS[0]}" has not returned`);

  test("is reported with its key, and stops only its thread", async (t) => {
    const { start, faults } = await threadedCluster(t);
    const node = start();
    await node.ready();
    const call = assert.rejects(node.objects.counter.get(KEYS[0]!).commands.spin(), OutcomeUnknown);
    await until(
      () => faults.some(({ text }) => alarm.test(text)) && alarm.test(String(node.status().alarms)),
    );
    await node.ready();
    assert.equal(await node.objects.counter.get(KEYS[1]!).commands.add(1), 1);
    assert.deepEqual((await node.snapshot({ local: true })).caveats, { stale: [], missing: [0] });
    await node.close();
    await call;
  });

  test("makes ready reject if no shard is left", async (t) => {
    const node = (await threadedCluster(t)).start({ threads: 1 });
    await node.ready();
    await assert.rejects(node.objects.counter.get(KEYS[0]!).commands.spin(), OutcomeUnknown);
    await until(() => alarm.test(String(node.status().alarms)));
    await assert.rejects(node.ready(), (error) => error instanceof Unavailable && alarm.test(error.message));
  });
});

test("a query that never returns fails with its key, and stops only one copy", async (t) => {
  const { start, faults } = await threadedCluster(t, [1, 2, 3]);
  const nodes = [1, 2, 3].map((id) => start({ id, threads: 1, electionMs: 3000, requestTimeoutMs: 30_000 }));
  await Promise.all(nodes.map((node) => node.ready()));
  const counters = nodes.map((node) => node.objects.counter.get("a"));
  // One that is only slow can be repeated.
  for (const ms of [700, 0]) await counters[0]!.queries.block(ms);
  const failure = { code: "UNAVAILABLE", message: /the query block of counter "a" has not returned/ };
  for (const { queries, watch } of counters) {
    await assert.rejects(queries.block(1e9), failure);
    await assert.rejects(watch({ block: 1e9 }).next(), failure);
    assert.equal(await queries.count(), 0);
  }
  assert.equal(faults.filter(({ text }) => failure.message.test(text)).length, 1);
});

test("an uncaught exception in a thread resolves crashed", async (t) => {
  const node = (await threadedCluster(t)).start({ threads: 1 });
  await node.ready();
  await Promise.allSettled([node.objects.counter.get("a").commands.cause(["crash"])]);
  assert.equal(String(await node.crashed), "RangeError: nobody catches this");
});

test("bad options throw at once", async (t) => {
  const { start } = await threadedCluster(t);
  const moduleWith = (source: string) => {
    const path = join(scratchFolder(), "objects.mjs");
    writeFileSync(path, source);
    return pathToFileURL(path);
  };
  const cases: [object, RegExp][] = [
    [{ shards: 1 }, /threads needs at least two shards/],
    [{ threads: 3 }, /threads must be a whole number from 1 to 2/],
    [{ objects: { counter: program.counter } }, /must be the URL of a module/],
    [{ objects: "./objects.js" }, /must be a file: URL/],
    [{ objects: new URL("missing.js", objects) }, /no such file/],
    [{ objects: moduleWith("await 1;") }, /top-level await/],
    [{ objects: moduleWith("export const one = 1;") }, /exports no jsonObject/],
    [{ network: {} }, /remove network or threads/],
    [{ driver: program.driver }, /export driver from/],
    [{ id: 2 }, /id must be a key of members/],
    [{ cacheSize: -1 }, /cacheSize must be/],
    [{ logger: {} }, /logger must have/],
    [{ metrics: {} }, /metrics must/],
  ];
  for (const [options, message] of cases) assert.throws(() => start(options), { name: "TypeError", message });
});

test("a node waits for the directory until the previous node has closed", async (t) => {
  const { start } = await threadedCluster(t);
  const first = start();
  await first.ready();
  void first.close();
  const next = start({ logger: { info() {}, warn() {}, error() {} } });
  // The first node's hub hears of the close only when this callback ends, and the next hub starts meanwhile.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
  await next.ready();
});
