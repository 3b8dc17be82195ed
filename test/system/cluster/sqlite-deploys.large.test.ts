// What careless deploys have left in a cluster of Synod 0.4.0, and what this release makes of it.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { integer, sqliteTable } from "drizzle-orm/sqlite-core";
import * as drizzle from "../../../src/drizzle/index.js";
import * as library from "../../../src/index.js";
import * as sqlite from "../../../src/sqlite/index.js";
import { type DriverStatement, withRoundedRowids } from "../../../src/sqlite/shared/native/driver.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease } from "./earlier-release.js";

const NOW = { ...library, ...sqlite, ...drizzle };
type Synod = typeof NOW;

async function earlier(): Promise<Synod> {
  const program = pathToFileURL(earlierRelease("0.4.0"));
  const paths = ["index.js", "sqlite/index.js", "drizzle/index.js"];
  const modules = await Promise.all(
    paths.map((path) => import(new URL(`../dist/src/${path}`, program).href)),
  );
  return Object.assign({}, ...modules) as Synod;
}

async function placeOf(ids: readonly number[]) {
  const folder = scratchFolder();
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  return (id: number) => ({ id, members, dataDir: join(folder, `${id}`) });
}

function closedAfter<Replica extends { close(): Promise<void> }>(t: TestContext, replica: Replica): Replica {
  t.after(() => replica.close());
  return replica;
}

const USERS = `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE notes (value);
  CREATE TABLE sessions (user REFERENCES users ON DELETE CASCADE); CREATE TABLE a (x); CREATE TABLE b (x)`;
const REPLACE_USER = "DELETE FROM users; INSERT INTO users VALUES (1)";
const MIGRATIONS = [USERS, REPLACE_USER, "DROP TABLE a", `${REPLACE_USER}; SELECT 2`, "DROP TABLE b"];

/** 0.4.0 ran on versions whose `run` rounds a large rowid. On Node.js 26, such a rowid would stop it. */
class DriverOfNode24 extends DatabaseSync {
  override prepare(sql: string) {
    const statement = super.prepare(sql);
    const { run } = withRoundedRowids(super.prepare(sql) as DriverStatement);
    return Object.assign(statement, { run });
  }
}

test("the log of 0.4.0 gives the same rows, and new migrations wait for the end of the upgrade", async (t) => {
  const old = await earlier();
  const ids = [1, 2, 3];
  const place = await placeOf(ids);
  const faults: string[] = [];
  const start = (id: number, { createReplica, sqliteMachine }: Synod, version: number) => {
    const machine = sqliteMachine({
      ...(sqliteMachine === old.sqliteMachine && { driver: DriverOfNode24 }),
      migrations: MIGRATIONS.slice(0, version),
      commands: {
        exec: (db, sql: string) => db.exec(sql),
        note(db) {
          const insert = db.prepare("REPLACE INTO notes (rowid) VALUES (1234567890123456789)");
          db.prepare("REPLACE INTO notes (rowid, value) VALUES (1, ?)").run(
            typeof insert.run().lastInsertRowid,
          );
        },
      },
      queries: {
        state: (db, _: undefined, { version }) => ({
          version,
          sessions: db.prepare("SELECT * FROM sessions").all().length,
          note: db.prepare("SELECT value FROM notes WHERE rowid = 1").get()?.value,
        }),
      },
    });
    return closedAfter(t, createReplica({ ...place(id), machine })).on("fault", ({ text }) =>
      faults.push(text),
    );
  };
  const replicas = ids.map((id) => start(id, old, 1));
  const restart = async (id: number, release: Synod, version: number, losesDatabase = false) => {
    await replicas[id - 1]!.close();
    if (losesDatabase) rmSync(join(place(id).dataDir, "sqlite"), { recursive: true });
    replicas[id - 1] = start(id, release, version);
    await replicas[id - 1]!.ready();
  };
  const isInForce = (version: number) =>
    until(async () => (await replicas[0]!.queries.state()).version === version, undefined, {
      timeoutMs: 60_000,
    });
  const assertState = async (expected: object, running = replicas) => {
    for (const replica of running) assert.deepEqual(await replica.queries.state(), expected);
  };
  await replicas[0]!.ready();
  await replicas[0]!.commands.exec("INSERT INTO users VALUES (1); INSERT INTO sessions VALUES (1)");
  for (const id of ids) await restart(id, old, 3);
  await isInForce(3);

  await replicas[0]!.commands.note();
  await Promise.all(replicas.map((replica) => replica.close()));
  await Promise.all([restart(1, NOW, 5), restart(2, NOW, 5, true)]);
  // 0.4.0 has run both migrations with foreign keys off, and rounds the rowid.
  await assertState({ version: 3, sessions: 1, note: "number" }, replicas.slice(0, 2));

  await restart(3, NOW, 5);
  await isInForce(5);
  await replicas[0]!.commands.note();
  await restart(3, NOW, 5, true);
  await assertState({ version: 5, sessions: 0, note: "bigint" });
  assert.doesNotMatch(faults.join("\n"), /differ/);
});

test("a log of 0.4.0 with a command that came before its version starts with the line that the error gives", async (t) => {
  const old = await earlier();
  const place = await placeOf([1]);
  const users = sqliteTable("users", { id: integer().primaryKey() });
  const likes = sqliteTable("likes", { id: integer().primaryKey() });
  const migrations = ["users", "likes"].map((name) => `CREATE TABLE ${name} (id integer PRIMARY KEY)`);
  const first = old.drizzleMachine({
    schema: { users },
    migrations: migrations.slice(0, 1),
    commands: { join: (db) => void db.insert(users).values({}).run() },
    queries: {},
  });
  const second = ({ drizzleMachine }: Synod, hasLine: boolean) =>
    drizzleMachine({
      schema: { users, likes },
      migrations,
      commands: {
        join: (db) => void db.insert(users).values({}).run(),
        like(db, _: undefined, { version }) {
          if (hasLine && version <= 1) throw new Error("too early");
          return db.insert(likes).values({}).returning().get().id;
        },
      },
      queries: { users: (db) => db.select().from(users).all().length },
    });
  const before = closedAfter(t, old.createReplica({ ...place(1), machine: first }));
  await before.commands.join();
  await before.close();
  const stopped = closedAfter(t, old.createReplica({ ...place(1), machine: second(old, false) }));
  await assert.rejects(stopped.on("fault", () => {}).commands.like());
  await stopped.close();

  const unchanged = closedAfter(t, NOW.createReplica({ ...place(1), machine: second(NOW, false) }));
  await assert.rejects(
    unchanged.on("fault", () => {}).ready(),
    /the command like .* if it is new, begin it with: if \(version <= 1\) throw/,
  );
  await unchanged.close();
  const corrected = closedAfter(t, NOW.createReplica({ ...place(1), machine: second(NOW, true) }));
  await corrected.ready();
  assert.equal(await corrected.queries.users(), 1);
  await until(() => corrected.commands.like().catch(() => null));
});
