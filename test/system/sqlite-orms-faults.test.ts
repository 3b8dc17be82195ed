// The ORMs of docs/database/orms.md, with its code, as three processes that migrate, lose a commit and lose their
// leader.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { start } from "../support/process.js";
import { SqlCluster } from "../support/sql-cluster.js";
import { SQL_ENV, sql } from "../support/sql-server.js";
import { until } from "../support/until.js";

const GUIDE = "docs/database/orms.md";

interface App {
  readonly heading: string;
  readonly folder: string;
  readonly edit?: (program: string) => string;
  /** It has `tryCarelessly`, which makes the usual mistakes with that ORM. */
  readonly canBeCareless?: boolean;
  /** A process then makes one call at a time. */
  readonly mixesTransactions?: boolean;
}

const TYPEORM = { heading: "TypeORM", folder: "typeorm", canBeCareless: true };
const older = (program: string): string => program.replace('"typeorm"', '"typeorm-0"');
const onSqlite3 = (program: string): string =>
  older(program).replace(
    "typeormSource(database, DataSource, {",
    'new DataSource({ type: "sqlite", database: "synod", driver: database.sqlite3,',
  );
const APPS: Readonly<Record<string, App>> = {
  Knex: { heading: "Knex", folder: "knex", canBeCareless: true },
  Sequelize: { heading: "Sequelize", folder: "sequelize", canBeCareless: true },
  "TypeORM 1": TYPEORM,
  "TypeORM 0.3": { ...TYPEORM, edit: older },
  "TypeORM 0.3 on sqlite3": { ...TYPEORM, edit: onSqlite3, mixesTransactions: true, canBeCareless: false },
  MikroORM: { heading: "MikroORM", folder: "mikro-orm" },
};

async function prepare(t: TestContext, { heading, folder, edit = String }: App) {
  const project = await Example.prepare(t, "server.js");
  await addOrmPackages(project.folder);
  for (const path of ["test/orms/apps", `test/orms/apps/${folder}`])
    for (const name of readdirSync(join(ROOT, path)))
      if (name.endsWith(".js")) project.write(name, edit(readText(`${path}/${name}`)));
  project.write("guide.js", edit(blocksOf(GUIDE, "js", `## ${heading}`)[0]!));
  const call = async (id: number, path: string) => {
    const answer = await project.ask(id, "POST", `/${path}`);
    assert.equal(answer?.status, 200, `${path} on ${id}: ${answer?.text}`);
    return JSON.parse(answer!.text);
  };
  const names: string[] = [];
  const add = (id: number) => call(id, `add/${names[names.push(`user${names.length}`) - 1]}`);
  return { project, call, names, add };
}

for (const [name, app] of Object.entries(APPS))
  test(`${name} rebuilds a parent table beside writers, and outlasts a lost commit and a kill of the leader`, async (t) => {
    const { project, call, names, add } = await prepare(t, app);
    for (const id of IDS) project.launch(id);
    await project.allSay("listening");
    const onAll = (path: string) => Promise.all(IDS.map((id) => call(id, path)));

    await onAll("create");
    await Promise.all((app.mixesTransactions ? IDS : [...IDS, ...IDS, ...IDS]).map(add));
    if (app.canBeCareless) await call(1, "tryCarelessly");
    assert.equal(await call(2, "isRebuilt"), false);
    let migrating = IDS.length;
    const rebuildAndWrite = async (id: number): Promise<void> => {
      const rebuilding = call(id, "rebuild").finally(() => migrating--);
      if (app.mixesTransactions) await rebuilding;
      while (migrating > 0) await add(id);
      await rebuilding;
    };
    await Promise.all(IDS.map(rebuildAndWrite));
    assert.equal(await call(2, "isRebuilt"), true);
    await onAll("addDuplicate/user0");

    const about = await onAll("about");
    const paused = (about[0].leader % 3) + 1;
    await call(paused, "begin/lost");
    process.kill(about[paused - 1].pid, "SIGSTOP");
    await add((paused % 3) + 1).finally(() => process.kill(about[paused - 1].pid, "SIGCONT"));
    assert.match(await call(paused, "finish"), /SQLITE_BUSY/);
    await call(paused, "addAndUndo/undone");
    await add(paused);

    const { leader } = await call(paused, "about");
    const survivors = IDS.filter((id) => id !== leader);
    await call(survivors[0]!, "begin/across");
    await project.kill(leader);
    await until(async () => survivors.includes((await call(survivors[0]!, "about")).leader));
    assert.equal(await call(survivors[0]!, "finish"), "committed");
    for (const id of survivors) {
      await call(id, "add/removed");
      assert.equal(await call(id, "remove/removed"), 1);
    }
    const expected = [...names, "across"].sort().map((name) => ({ name }));
    for (const list of ["users", "owners"]) assert.deepEqual(await call(survivors[1]!, list), expected);
  });

for (const [name, app] of Object.entries(APPS))
  test(`${name} does so through connectDatabase too, and outlasts the replica of its transaction`, async (t) => {
    const { project, call, names, add } = await prepare(t, app);
    project.write("database.js", readText("test/orms/apps/connected.js"));
    const cluster = await SqlCluster.start(project);
    for (const id of [1, 2]) project.launchWith(SQL_ENV, id);
    await project.allSay("listening");
    await call(1, "create");
    await Promise.all((app.mixesTransactions ? [1, 2] : [1, 1, 1, 2, 2]).map(add));
    if (app.canBeCareless) await call(1, "tryCarelessly");
    let isMigrating = true;
    const rebuilding = call(1, "rebuild").finally(() => {
      isMigrating = false;
    });
    while (isMigrating) await add(2);
    await rebuilding;
    assert.equal(await call(2, "isRebuilt"), true);
    await call(2, "addDuplicate/user0");

    await call(1, "begin/lost");
    await cluster.replica(await cluster.lockHolder()).stop();
    assert.match(await call(1, "finish"), /SQLITE_BUSY/);
    for (const path of ["addAndUndo/undone", "add/removed", "remove/removed"]) await call(1, path);
    await add(1);
    const expected = names.sort().map((each) => ({ name: each }));
    for (const list of ["users", "owners"]) assert.deepEqual(await call(2, list), expected);
  });

test("Knex's own command runs a migration with the files of docs/database/connecting.md, although a replica is down", async (t) => {
  const project = await Example.prepare(t, "");
  await addOrmPackages(project.folder);
  const [database, knexfile] = blocksOf("docs/database/connecting.md", "js");
  project.write("database.js", database!);
  project.write("knexfile.js", knexfile!);
  mkdirSync(join(project.folder, "migrations"));
  project.write(
    "migrations/1.js",
    'export const up = (knex) => knex.schema.createTable("users", (table) => table.increments()); export function down() {}',
  );
  const cluster = await SqlCluster.start(project);
  await cluster.replica(1).stop();
  const env = { ...SQL_ENV, DATABASE_URLS: cluster.urls.join() };
  const knex = start(process.execPath, ["node_modules/knex/bin/cli.js", "migrate:latest"], {
    cwd: project.folder,
    env,
  });
  assert.match(await knex.succeeded(), /1 migrations/);
  assert.match(await sql([cluster.urls[1]!, ".tables"]), /users/);
});

for (const opener of ["openDatabase", "connectDatabase"])
  test(`Keyv shares its keys between replicas, with ${opener}`, async (t) => {
    const project = await Example.prepare(t, "keyv.js");
    await addOrmPackages(project.folder);
    for (const name of ["keyv.js", "replicas.js"])
      project.write(name, readText(`test/orms/programs/${name}`));
    project.write(
      "database.js",
      'import { databases } from "./replicas.js"; export const [database] = databases;',
    );
    project.write("guide.js", blocksOf(GUIDE, "js", "## Keyv")[0]!);
    await start(process.execPath, ["keyv.js"], {
      cwd: project.folder,
      env: { OPENER: opener },
    }).succeeded();
  });

test("the guide names the versions that are tested", () => {
  const pinned = ["package.json", "large/package.json", "large/requirements.txt"]
    .map((name) => readText(`test/orms/${name}`))
    .join()
    .replaceAll(/": "|==/g, "@");
  const named = [...readText(GUIDE).matchAll(/`([\w@/-]+)` (\d+\.\d+\.\d[\w.-]*)/g)];
  assert.ok(named.length > 0);
  for (const [, name, version] of named) assert.ok(pinned.includes(`${name}@${version}`), name);
});
