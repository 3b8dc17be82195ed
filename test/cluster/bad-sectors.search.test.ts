// An unreadable log sector (EIO), found at startup or while the replica runs: no replica stops, nothing is lost, and
// the lost records are fetched from the others without an operator.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const SECTOR = 512;
const COMMANDS = 12;

const machine = () =>
  jsonMachine({
    initial: { texts: [] as string[] },
    apply: (state, { text }: { text: string }) => state.texts.push(text),
    query: ({ texts }, _query: "texts") => texts.join(),
  });

type Cluster = MemoryCluster<{ text: string }, number, "texts", string>;

const textOf = (n: number) => `<${n}>`.padEnd(700, "x");

async function written(): Promise<Cluster> {
  const c: Cluster = new MemoryCluster({ replicas: 3, machine, segmentBytes: 1 << 14 });
  await c.startAll();
  for (let n = 0; n < COMMANDS; n += 1) await put(c, 1, n);
  await c.level();
  await c.clock.pass(1000);
  return c;
}

async function put(c: Cluster, at: number, n: number): Promise<void> {
  await c.clock.settle(c.replica(at).propose({ text: textOf(n) }));
}

async function textsAt(c: Cluster, id: number, local = false): Promise<string> {
  return c.clock.settle(c.replica(id).read("texts", { local }));
}

const expected = (count: number) => Array.from({ length: count }, (_, n) => textOf(n)).join();

/** Every sector of the log files that has been written. */
function sectorsOf(disk: MemoryDisk): { name: string; at: number }[] {
  const sectors: { name: string; at: number }[] = [];
  for (const name of disk.names().filter((name) => /^(log|promise)-/.test(name))) {
    const end = disk.bytesOf(name).findLastIndex((byte) => byte !== 0) + 1;
    for (let at = 0; at <= end; at += SECTOR) sectors.push({ name, at });
  }
  return sectors;
}

test("whichever sector of one log is unreadable at startup, the replica heals and goes on", async () => {
  const c = await written();
  const places = sectorsOf(c.disks.get(2)!);
  assert.ok(places.length > 20);
  let count = COMMANDS;
  for (const { name, at } of places) {
    c.crash(2);
    if (!c.disks.get(2)!.has(name) || c.disks.get(2)!.bytesOf(name).length <= at) {
      await c.start(2);
      continue;
    }
    c.disks.get(2)!.loseSectors(name, at, at + 1);
    await c.start(2);
    await put(c, 3, count);
    count += 1;
    await c.level();
    assert.equal(await textsAt(c, 2, true), expected(count), `${name}, ${at}`);
  }
  // Its votes count again: it forms a quorum with one other replica.
  c.crash(3);
  await c.clock.settle(c.replica(1).propose({ text: textOf(count) }), 30_000);
  assert.equal(await textsAt(c, 2), expected(count + 1));
  assert.deepEqual(c.replica(2).status().alarms, []);
});

test("if the scrub finds a bad sector, the replica goes on, and one that is behind can still catch up", async () => {
  const c = await written();
  c.crash(3);
  for (let n = COMMANDS; n < COMMANDS + 4; n += 1) await put(c, 1, n);
  await c.level();
  for (const { name, at } of sectorsOf(c.disks.get(2)!)) c.disks.get(2)!.loseSectors(name, at, at + 1);
  await c.clock.until(() => c.replica(2).status().counters.damagedLogReads! > 0, 24 * 3_600_000);
  // Listeners are told at the end of the turn.
  await c.clock.pass(0);
  assert.ok(c.faults(2).some((text) => /slot/.test(text)));
  // The only other replica with all values may be the one that is away, so the state is sent instead.
  const leader = await c.leader();
  assert.equal(await textsAt(c, leader), expected(COMMANDS + 4));
  await c.start(3);
  await c.level();
  await put(c, 2, COMMANDS + 4);
  await c.level();
  for (const id of c.ids) assert.equal(await textsAt(c, id), expected(COMMANDS + 5));
  for (const id of c.ids) assert.deepEqual(c.replica(id).status().alarms, []);
});
