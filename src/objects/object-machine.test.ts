// The machine alone, on disks that are full or damaged. The commands are spelled out in the released format of the log.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openFilesIn } from "../../test/support/open-files.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { stateBytes } from "../library/machine/json-state.js";
import { driver, execute, failingDriver, faulty, NOW, plainDatabase } from "../sqlite/machines-for-tests.js";
import { Draft } from "./machine/draft.js";
import { encodeOperation, MARK } from "./machine/formats/log.js";
import { accept } from "./machine/run/messages.js";
import { NotRun, type Run } from "./machine/run/run.js";
import { type LogCommand, type ObjectMachine, objectMachine } from "./object-machine.js";
import { cart } from "./objects-for-tests.js";

const META = Uint8Array.of(7);
const add = (key: string, item: string, once = ""): LogCommand => ({
  call: [`cart/${key}`, "add", once, item],
});
const itemsOf = (machine: ObjectMachine, key: string) =>
  machine.query({ answer: { id: `cart/${key}`, query: "items", argument: undefined } });
const fileIn = (dataDir: string) => join(dataDir, "objects/state-1.db");

async function opened(dataDir: string, ownDriver = driver) {
  const machine = objectMachine({ objects: { cart }, cacheSize: 0, driver: ownDriver });
  await machine.durable.openIn!({ dataDir, mustSync: false, tell: () => {} });
  execute(machine, { define: [0, machine.objects.ownEntries] });
  return machine;
}

for (const [at, slot] of [
  ["INSERT INTO objects", 1],
  ["COMMIT", 1],
  ["wal_checkpoint", 2],
] as const) {
  test(`a disk that is full at ${at} loses nothing, and the next commit saves it`, async () => {
    const { driver, fault } = faulty();
    const folder = scratchFolder();
    const machine = await opened(folder, driver);
    execute(machine, add("gone", "tea"));
    await machine.durable.commit(1, META);
    execute(machine, { call: ["cart/gone", "drop", ""] });
    execute(machine, add("ada", "tea", "1"));
    // This writes the changes to the transaction.
    assert.deepEqual(machine.query({ ids: { prefix: "cart/", after: "", limit: 10 } }), ["cart/ada"]);
    execute(machine, add("ada", "jam"));
    fault.at = at;
    await assert.rejects(machine.durable.commit(2, META), { code: "ENOSPC" });
    assert.equal(machine.durable.held().slot, slot);
    const stateOf = (each: ObjectMachine) => [
      itemsOf(each, "ada"),
      itemsOf(each, "gone"),
      execute(each, add("ada", "tea", "1")),
      each.digest!(),
    ];
    const expected = [["tea", "jam"], [], 1, machine.digest!()];
    assert.deepEqual(stateOf(machine), expected);
    await machine.durable.commit(3, META);
    await machine.durable.close();
    const again = await opened(folder);
    assert.deepEqual(stateOf(again), expected);
    await again.durable.close();
  });
}

for (const [name, find] of Object.entries<(machine: ObjectMachine) => unknown>({
  "a command": (machine) => execute(machine, add("ada", "jam", "1")),
  "a query": (machine) => itemsOf(machine, "ada"),
  "the scrub": (machine) => machine.durable.scrub!(() => false),
})) {
  test(`${name} finds a flipped bit, and the next start is empty, to be rebuilt`, async () => {
    const folder = scratchFolder();
    const first = await opened(folder);
    execute(first, add("ada", "marmalade"));
    await first.durable.commit(1, META);
    assert.deepEqual(
      first.durable.scrub!(() => false),
      { checked: 2, part: 1, isEnd: true },
    );
    await first.durable.close();
    const bytes = readFileSync(fileIn(folder));
    bytes[bytes.indexOf("marmalade")]! ^= 1;
    writeFileSync(fileIn(folder), bytes);
    const damaged = await opened(folder);
    assert.throws(() => find(damaged), {
      code: "STATE_CORRUPT",
      message: /"cart\/ada" has a wrong checksum/,
    });
    await damaged.durable.condemn!("damaged");
    await damaged.durable.close();
    const empty = await opened(folder);
    assert.equal(empty.durable.held().slot, 0);
    await empty.durable.close();
  });
}

test("removed objects and expired results take no room", async () => {
  const folder = scratchFolder();
  const machine = await opened(folder);
  for (const once of ["1", "2"]) execute(machine, add("ada", "tea", once));
  await machine.durable.commit(1, META);
  machine.apply(
    machine.decode(machine.encode({ call: ["cart/ada", "drop", "3"] }, { now: NOW + 86_400_000, seed: 1 })),
    2,
  );
  await machine.durable.commit(2, META);
  await machine.durable.close();
  const db = plainDatabase(fileIn(folder));
  assert.deepEqual(
    ["objects", "results"].map((table) => db.prepare(`SELECT id FROM ${table}`).all().length),
    [0, 1],
  );
  db.close();
});

const scrub = (machine: ObjectMachine) => machine.durable.scrub!(() => false);
for (const [index, finders] of Object.entries<((machine: ObjectMachine) => unknown)[]>({
  sqlite_autoindex_objects_1: [
    scrub,
    (machine) => itemsOf(machine, "ada"),
    (machine) => machine.query({ ids: { prefix: "cart/", after: "", limit: 9 } }),
  ],
  sqlite_autoindex_results_1: [scrub, (machine) => execute(machine, add("ada", "tea", "1"))],
  objects_due: [scrub, (machine) => machine.objects.store.database.objects.nextDue(9)],
  sqlite_autoindex_head_1: [],
})) {
  test(`a flipped bit in ${index} gives no wrong answer`, async () => {
    const folder = scratchFolder();
    const first = await opened(folder);
    execute(first, add("ada", "tea", "1"));
    execute(first, { call: ["cart/ada", "addAt", "", NOW] });
    await first.durable.commit(1, META);
    await first.durable.close();
    const db = plainDatabase(fileIn(folder));
    const { rootpage } = db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").get(index) as {
      rootpage: number;
    };
    db.close();
    const bytes = readFileSync(fileIn(folder));
    // The only entry is at the end of the page.
    bytes[rootpage * 4096 - 2]! ^= 1;
    writeFileSync(fileIn(folder), bytes);
    for (const find of finders) {
      const damaged = await opened(folder);
      assert.throws(() => find(damaged), { code: "STATE_CORRUPT" });
      await damaged.durable.close();
    }
    if (finders.length > 0) return;
    const empty = await opened(folder);
    assert.deepEqual([empty.durable.held().slot, itemsOf(empty, "ada")], [0, []]);
    await empty.durable.close();
  });
}

test("a command from a fast clock delays neither alarms nor effects", async () => {
  const machine = await opened(scratchFolder());
  machine.apply(machine.decode(machine.encode(add("bob", "tea"), { now: NOW + 86_400_000, seed: 1 })), 1);
  execute(machine, { call: ["cart/ada", "addAt", "", NOW] });
  execute(machine, { call: ["cart/ada", "order", ""] });
  const { objects, effects } = machine.objects.store.database;
  execute(machine, { effectFailed: [effects.nextDue(1)[0]!.id, NOW] });
  assert.deepEqual(
    [objects, effects].map((table) => table.nextDue(1)[0]!.due),
    [NOW, NOW + 1000],
  );
  await machine.durable.close();
});

test("a proposal for one command's alarm leaves that of another alone", async () => {
  const machine = await opened(scratchFolder());
  execute(machine, { call: ["cart/ada", "addAt", "", NOW] });
  execute(machine, { alarm: ["cart/ada", NOW, "take"] });
  execute(machine, { postpone: ["cart/ada", NOW, "take"] });
  assert.deepEqual(itemsOf(machine, "ada"), []);
  execute(machine, { alarm: ["cart/ada", NOW, "add"] });
  assert.deepEqual(itemsOf(machine, "ada"), ["late"]);
  await machine.durable.close();
});

test("a leader that lacks the earlier messages of a channel leaves a parcel to the next attempt", async () => {
  const { objects, durable } = await opened(scratchFolder());
  const draft = new Draft(objects.store, objects.sessions, 0);
  const parcel = { channel: "1>0", first: 2, records: [new Uint8Array(1)], receivers: [] };
  assert.throws(() => accept({ draft, time: NOW } as Run, parcel), NotRun);
  assert.deepEqual(draft.seal(), []);
  await durable.close();
});

test("objects migration late: of two nodes' logged migrations of an object, the second has no effect", async () => {
  const machine = await opened(scratchFolder());
  execute(machine, add("ada", "tea"));
  const entry = { ...machine.objects.ownEntries.get("cart")!, migrations: [2] };
  execute(machine, { define: [1, new Map([["cart", entry]])] });
  const migration: LogCommand = {
    migrate: ["cart/ada", 1, 2, stateBytes(machine.objects.store.get("cart/ada")!.state)],
  };
  execute(machine, migration);
  execute(machine, add("ada", "milk"));
  execute(machine, migration);
  assert.deepEqual(itemsOf(machine, "ada"), ["tea", "milk"]);
  await machine.durable.close();
});

test("objects logged late: a logged call has no effect after the first batch, and a mark is not refused", async () => {
  const machine = await opened(scratchFolder());
  execute(machine, add("ada", "tea"));
  const empty = { isReservation: false, effectCount: 0, writes: [], endings: [], slow: null };
  const batch = { ...empty, id: "first", after: null, generation: machine.objects.catalogRevision };
  assert.equal(execute(machine, encodeOperation({ kind: "batch", batch })), true);
  assert.throws(() => execute(machine, add("ada", "jam")), /no longer logged/);
  execute(machine, MARK);
  assert.deepEqual(itemsOf(machine, "ada"), ["tea"]);
  await machine.durable.close();
});

test("objects batch outdated: a batch is skipped if the catalog has changed since its commands ran", async () => {
  const machine = await opened(scratchFolder());
  const empty = { isReservation: false, effectCount: 0, writes: [], endings: [], slow: null };
  const batchFor = (generation: number): LogCommand =>
    encodeOperation({ kind: "batch", batch: { ...empty, id: "first", after: null, generation } });
  const outdated = batchFor(machine.objects.catalogRevision);
  const entry = { ...machine.objects.ownEntries.get("cart")!, migrations: [2] };
  execute(machine, { define: [1, new Map([["cart", entry]])] });
  assert.equal(execute(machine, outdated), false);
  assert.equal(execute(machine, batchFor(machine.objects.catalogRevision)), true);
  await machine.durable.close();
});

test("a start that fails while it rewrites an old file leaves no file open", async () => {
  const dataDir = scratchFolder();
  await (await opened(dataDir)).durable.close();
  const old = plainDatabase(fileIn(dataDir));
  old.exec("PRAGMA auto_vacuum = NONE; VACUUM");
  old.close();
  const failing = failingDriver((sql) => assert.doesNotMatch(sql, /VACUUM/, "the driver says no"));
  await assert.rejects(opened(dataDir, failing), /the driver says no/);
  assert.deepEqual(openFilesIn(dataDir), []);
});
