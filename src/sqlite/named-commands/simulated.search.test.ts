// The machine in `synod/testing`: crashes, catching up from snapshots, and upgrades.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate, testCluster } from "../../testing/index.js";
import { anySql, column, driver, ORDERS } from "../machines-for-tests.js";
import { sqliteMachine } from "./sqlite-machine.js";

const SCHEMA = `${ORDERS}; CREATE VIRTUAL TABLE words USING fts5(item);
  CREATE TABLE notes (key TEXT PRIMARY KEY DEFAULT (hex(randomblob(4))), at DEFAULT CURRENT_TIMESTAMP,
    about INTEGER REFERENCES orders ON DELETE CASCADE) WITHOUT ROWID;
  CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT, of INTEGER REFERENCES counted ON DELETE RESTRICT);
  INSERT INTO counted VALUES (1, NULL), (2, 1);
  CREATE TRIGGER found AFTER INSERT ON orders BEGIN INSERT INTO words VALUES (new.item); END`;
const SECOND =
  "ALTER TABLE orders ADD price DEFAULT 1; UPDATE orders SET price = random() % 9; ALTER TABLE notes DROP at";
const first = () => anySql([SCHEMA]);
const second = () => anySql([SCHEMA, SECOND]);

function commands(random: () => number) {
  const n = Math.floor(random() * 20);
  return [
    { order: "tea ".repeat(10 * n) },
    { run: `INSERT INTO notes (about) VALUES (${n})` },
    { run: `DELETE FROM orders WHERE id = ${n}` },
    { all: "INSERT INTO counted DEFAULT VALUES RETURNING id, (SELECT count(*) FROM words('tea'))" },
    { all: "SELECT * FROM orders ORDER BY random() LIMIT 1" },
  ][Math.floor(random() * 5)]!;
}

test("replicas agree through crashes, cuts and an upgrade", () =>
  simulate({
    machine: first,
    commands,
    query: { all: "SELECT * FROM pragma_foreign_key_check" },
    invariant: (rows) => column(rows).length === 0,
    upgrade: { machine: second },
    seeds: 3,
  }));

test("a simulation finds a changed migration beside a new one", () => {
  const machine = () => anySql([`${SCHEMA}; SELECT 1`, "SELECT 2"]);
  const run = simulate({ machine: first, commands, upgrade: { machine }, seeds: 1 });
  return assert.rejects(run, /migration 1 differs from the one that the cluster has run/);
});

test("a version waits until all replicas have the same text of its migration", async () => {
  const world = await testCluster({ machine: first });
  const adding = (name: string) => () => anySql([SCHEMA, `ALTER TABLE orders ADD COLUMN ${name}`]);
  for (const id of [1, 2, 3]) await world.upgrade(id, adding(id === 1 ? "shiped" : "shipped"));
  await world.sleep(5000);
  assert.equal(await world.replica(2).queries.version(), 1);
  await world.upgrade(1, adding("shipped"));
  await world.settled();
  assert.equal(await world.replica(2).queries.version(), 2);
  await world.close();
});

test("a command that uses the process's clock is found", () => {
  const machine = () =>
    sqliteMachine({
      driver,
      migrations: [ORDERS],
      commands: { order: (db) => void db.prepare("INSERT INTO orders VALUES (NULL, '', ?)").run(Date.now()) },
      queries: {},
    });
  const run = simulate({ machine, commands: () => "order", commandsPerSeed: 2 });
  return assert.rejects(run, /after the command .*order.*, replicas \d and \d have different states/);
});

test("a replica that was away gets a snapshot, and survives a crash after it", async () => {
  const world = await testCluster({ machine: first });
  world.crash(3);
  for (let i = 0; i < 60; i += 1) await world.replica(1).commands.order("tea ".repeat(200));
  await world.sleep(1000);
  await world.restart(3);
  await world.settled();
  assert.equal(world.replica(3).status().counters.snapshotsInstalled, 1);
  world.crash(3);
  await world.restart(3);
  assert.equal(await world.replica(3).commands.order("jam"), 61);
  await world.settled();
  await world.close();
});

test("a migration runs once all have it; a later replica replays the old schema first", async () => {
  const world = await testCluster({ machine: first });
  const counts = world.replica(3).watch({ all: "SELECT count(*) FROM orders" });
  assert.deepEqual(column((await counts.next()).value), [0]);
  // Nothing is committed yet, so this replica starts from an empty database, with the new program.
  world.crash(1);
  await world.upgrade(1, second);
  await world.replica(1).commands.run("INSERT INTO orders VALUES (1, 'tea', 0)");
  assert.deepEqual(column((await counts.next()).value), [1]);
  await world.upgrade(2, second);
  await world.settled();
  assert.equal(await world.replica(1).queries.version(), 1);
  await world.upgrade(3, second);
  await world.settled();
  assert.equal(await world.replica(1).queries.version(), 2);
  await world.replica(2).commands.run("INSERT INTO orders VALUES (2, 'jam', 0, 5)");
  await world.sleep(1000);
  await assert.rejects(world.upgrade(3, first), { code: "MACHINE_MISMATCH" });
  await world.close();
});

test("a migration that fails on the data leaves the old version in force, and a changed one is reported", async () => {
  for (const [migrations, message] of [
    [
      [SCHEMA, "DELETE FROM notes; CREATE UNIQUE INDEX once ON orders (item)"],
      /migration 2 has failed \(UNIQUE/,
    ],
    [[`${SCHEMA}; SELECT 1`], /migration 1 differs from the one that the cluster has run/],
  ] as const) {
    const world = await testCluster({ machine: first, replicas: 1 });
    const twice = "INSERT INTO orders (item) VALUES ('tea'), ('tea'); INSERT INTO notes (about) VALUES (1)";
    await world.replica(1).commands.exec(twice);
    await world.upgrade(1, () => anySql(migrations));
    const faults: string[] = [];
    world.replica(1).on("fault", ({ text }) => faults.push(text));
    await world.sleep(5000);
    assert.match(faults.join("\n"), message);
    assert.equal(await world.replica(1).queries.version(), 1);
    assert.deepEqual(column(await world.replica(1).commands.all("SELECT count(*) FROM notes")), [1]);
    await world.close();
  }
});
