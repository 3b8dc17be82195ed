// Replicas with real files and sockets: backups, a witness, a new member, and the repair of a state that differs.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../test/support/free-port.js";
import { startSynod } from "../../../test/support/process.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { until } from "../../../test/support/until.js";
import { createReplica, jsonMachine, type ReplicaOptions } from "../../index.js";
import { CertificateFolder } from "../../transport/tls/certificates-for-tests.js";
import { type AnySql, anySql, column, driver, ORDERS, plainDatabase } from "../machines-for-tests.js";
import { extractDatabase } from "../shared/extract-database.js";
import { sqliteMachine } from "./sqlite-machine.js";

const ITEMS = "SELECT item FROM orders";

/** Returns a function that starts a replica; all are closed after the test. */
async function clusterOf(t: TestContext, ids: readonly number[]) {
  const folder = scratchFolder();
  const port = await freePorts([1, 2, 3, 4]);
  const address = (id: number) => `127.0.0.1:${port + id}`;
  const members = Object.fromEntries(ids.map((id) => [id, address(id)]));
  const faults: string[] = [];
  const start = (id: number, more: Partial<ReplicaOptions<AnySql>> = {}) => {
    const place = more.join === undefined ? { id, members } : { address: address(id) };
    const replica = createReplica({
      ...place,
      dataDir: join(folder, `${id}`),
      machine: () => anySql(),
      ...more,
    });
    replica.on("fault", ({ text }) => faults.push(text));
    t.after(() => replica.close());
    return replica;
  };
  return { folder, address, faults, start };
}

test("a backup has what was acknowledged, gives an SQLite file, and starts a new cluster", async (t) => {
  const { folder, start } = await clusterOf(t, [1]);
  const backup = join(folder, "backup");
  const file = join(folder, "shop.db");
  const old = start(1);
  await old.commands.order("tea");
  const snapshot = old.snapshot();
  await old.commands.order("jam");
  await snapshot;
  await writeFile(backup, (await old.snapshot()).pieces);
  await old.close();

  const printed = await startSynod(["snapshot", "extract", backup, file]).succeeded();
  assert.ok(printed.split("\n").includes(`Database saved at ${file}`), printed);
  const db = plainDatabase(file);
  const answers = [ITEMS, "PRAGMA integrity_check", "PRAGMA journal_mode"].map((sql) =>
    db.prepare(sql).all(),
  );
  assert.deepEqual(answers.map(column), [["tea", "jam"], ["ok"], ["delete"]]);
  db.close();
  await assert.rejects(extractDatabase(backup, file), { code: "EEXIST" });

  const restored = start(1, { dataDir: join(folder, "new"), restore: backup });
  assert.equal(await restored.commands.order("rum"), 3);
  await restored.close();
  assert.deepEqual(column(await start(1, { dataDir: join(folder, "new") }).queries.all(ITEMS)), [
    "tea",
    "jam",
    "rum",
  ]);
});

test("a backup of another machine is refused", async (t) => {
  const { folder, start } = await clusterOf(t, [1]);
  const backup = join(folder, "backup");
  const file = join(folder, "shop.db");
  const machine = jsonMachine({ initial: { n: 0 }, commands: { order: (s) => ++s.n }, queries: {} });
  const other = start(1, { machine: machine as never });
  await other.commands.order("tea");
  await writeFile(backup, (await other.snapshot()).pieces);
  await other.close();
  await assert.rejects(extractDatabase(backup, file), {
    code: "BAD_BACKUP",
    message: /another state machine/,
  });
  assert.ok(!existsSync(file));
  await assert.rejects(start(1, { dataDir: join(folder, "new"), restore: backup }).ready(), {
    code: "BAD_BACKUP",
  });
});

test("with a witness, a new member replaces a lost one, and leads with a ballot", async (t) => {
  const { address, start } = await clusterOf(t, [1, 2, 3]);
  const [one, two] = [1, 2, 3].map((id) => start(id, { witness: 3 }));
  await one!.commands.order("tea");
  await two!.close();
  await until(() => one!.status().role === "leader");
  const { ballot: old } = one!.status();
  await one!.addMember({ address: address(4), replaces: 2 });
  const fourth = start(4, { join: [address(1)] });
  await until(() => one!.members().every(({ id, isVoter }) => id !== 2 && isVoter));
  const led = new Promise((resolve) =>
    fourth.lead(({ ballot }) => resolve(fourth.commands.order("jam", { ballot }))),
  );
  await one!.transferLeadership(4);
  assert.equal(await led, 2);
  await assert.rejects(one!.commands.order("late", { ballot: old }), { code: "NOT_LEADING" });
  assert.deepEqual(column(await fourth.queries.all(ITEMS)), ["tea", "jam"]);
});

test("a replica whose file was changed is noticed, and repaired from the others over TLS", async (t) => {
  const { folder, faults, start } = await clusterOf(t, [1, 2, 3]);
  const certificates = await CertificateFolder.make(t);
  const { cert, key } = await certificates.issue();
  const tls = { cert, key, ca: certificates.caFile };
  const [one, , three] = [1, 2, 3].map((id) => start(id, { tls }));
  await three!.commands.order("tea");
  await three!.snapshot();
  await three!.close();
  const db = plainDatabase(join(folder, "3/sqlite/state-1.db"));
  db.exec("UPDATE orders SET item = 'coffee'");
  db.close();
  const changed = start(3, { tls });
  await changed.ready();
  assert.deepEqual(column(await changed.queries.all(ITEMS)), ["coffee"]);
  while (one!.status().appliedUpTo < 1030) await one!.commands.run("SELECT 1");
  await until(() => changed.status().counters.snapshotsInstalled === 1 && changed.status().isServing);
  assert.match(faults.join("\n"), /differs from the majority's/);
  assert.deepEqual(column(await changed.queries.all(ITEMS)), ["tea"]);
});

test("while their versions of SQLite differ, replicas say so and find a difference at its command", async (t) => {
  const { faults, start } = await clusterOf(t, [1, 2, 3]);
  const machine = (id: number) => () => ({
    ...sqliteMachine({
      driver,
      migrations: [ORDERS],
      functions: { computed: () => (id === 3 ? "new" : "old") },
      commands: { exec: (db, sql: string) => db.exec(sql) },
      queries: { all: (db, sql: string) => db.prepare(sql).all() },
    }),
    engine: id === 3 ? "SQLite 4" : "SQLite 3",
  });
  const [one, two, three] = [1, 2, 3].map((id) => start(id, { machine: machine(id) as never }));
  const told = /^replica 1 has SQLite 3, replica 2 has SQLite 3, replica 3 has SQLite 4: .* run the same/;
  await Promise.all([one!.ready(), two!.ready(), three!.ready()]);
  await until(() => faults.filter((text) => told.test(text)).length === 3);
  await one!.commands.exec("INSERT INTO orders (item) VALUES (computed())");
  await until(() => three!.status().counters.snapshotsInstalled === 1 && three!.status().isServing);
  assert.match(faults.join("\n"), /differs from the majority's after slot \d\d?:/);
  assert.deepEqual(column(await three!.queries.all(ITEMS)), ["old"]);
  assert.match(anySql().engine, /^SQLite 3\.\d+\.\d+ \((?:node:sqlite|better-sqlite3)\)$/);
});

test("a migration that needs a copy of the database waits for a replica without room", async (t) => {
  const { faults, start } = await clusterOf(t, [1]);
  const first = `${ORDERS}; CREATE TABLE lines (id REFERENCES orders)`;
  const old = start(1, { machine: anySql([first]) });
  await old.commands.order("tea");
  await old.close();
  let room = 0;
  const machine = anySql([first, "DROP TABLE lines"]);
  Object.assign(machine.durable, { room: () => room });
  const replica = start(1, { machine });
  await replica.ready();
  await until(() => /need a copy of .* free some space/.test(faults.join()));
  assert.equal(await replica.queries.version(), 1);
  room = 2 ** 30;
  await until(async () => (await replica.queries.version()) === 2);
});
