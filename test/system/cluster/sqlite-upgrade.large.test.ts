// A cluster of `synod/sqlite` 0.3.0 is stopped and upgraded, with SQL that this release executes differently.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import * as library from "../../../src/index.js";
import * as sqlite from "../../../src/sqlite/index.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease } from "./earlier-release.js";

const rebuild = `CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM users;
  DROP TABLE users; ALTER TABLE next RENAME TO users`;
const MIGRATIONS = [
  `CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE); CREATE TABLE users (id INTEGER PRIMARY KEY);
    CREATE VIRTUAL TABLE words USING fts5(text)`,
  rebuild,
  rebuild,
];
const POST = "REPLACE INTO words (rowid, text) VALUES (1, random()); INSERT INTO posts VALUES (1)";
const IDS = [1, 2, 3];
/** Replicas compare their digests once in this many slots. */
const DIGEST_SLOTS = 1024;

test("the log of 0.3.0 gives the same rows", async (t) => {
  const old = (path: string) =>
    import(new URL(`../dist/src/${path}`, pathToFileURL(earlierRelease("0.3.0"))).href);
  const now = { ...library, ...sqlite };
  const earlier = { ...(await old("index.js")), ...(await old("sqlite/index.js")) } as typeof now;
  const folder = scratchFolder();
  const port = await freePorts(IDS);
  const members = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: string[] = [];
  const start = (id: number, { createReplica, sqliteMachine }: typeof now, version: number) => {
    const machine = sqliteMachine({
      migrations: MIGRATIONS.slice(0, version),
      commands: { exec: (db, sql: string) => db.exec(sql) },
      queries: {
        state: (db, _: undefined, { version }) => [version, db.prepare("SELECT * FROM posts").all().length],
      },
    });
    const replica = createReplica({ id, members, dataDir: join(folder, `${id}`), machine });
    t.after(() => replica.close());
    return replica.on("fault", ({ text }) => faults.push(text));
  };
  const replicas = IDS.map((id) => start(id, earlier, 1));
  const restart = async (id: number, release: typeof now, version: number) => {
    await replicas[id - 1]!.close();
    replicas[id - 1] = start(id, release, version);
    await replicas[id - 1]!.ready();
  };
  const exec = (sql: string) => replicas[0]!.commands.exec(sql);
  const state = () => replicas[0]!.queries.state();
  await replicas[0]!.ready();
  await exec(`INSERT INTO users VALUES (1); ${POST}`);

  for (const id of IDS) await restart(id, earlier, 2);
  await until(async () => (await state())[0] === 2);
  assert.deepEqual(await state(), [2, 0], "0.3.0 deletes the posts with the table");
  await assert.rejects(exec(`\ufeff${POST}`), /no statement begins with/);

  await Promise.all(replicas.map((replica) => replica.close()));
  // The last one executes the log from its beginning.
  rmSync(join(folder, "3/sqlite"), { recursive: true });
  for (const id of IDS) replicas[id - 1] = start(id, now, 2);
  await replicas[0]!.ready();
  for (let i = 0; i < DIGEST_SLOTS; i += 1) await exec(POST);
  assert.equal(replicas[2]!.status().counters.snapshotsInstalled, 0);
  for (const id of IDS) await restart(id, now, 3);
  await until(async () => (await state())[0] === 3, undefined, { timeoutMs: 60_000 });
  for (const replica of replicas) assert.deepEqual(await replica.queries.state(), [3, DIGEST_SLOTS]);
  assert.doesNotMatch(faults.join("\n"), /differ/);
});
