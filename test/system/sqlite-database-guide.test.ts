// Follows the database's quick start and guide, and checks the limitations and workarounds that its pages describe.
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, unlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { openDatabase } from "../../src/database/open-database.js";
import { addOrmPackages } from "../orms/packages.js";
import { PROGRAM, readText } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { start } from "../support/process.js";
import { followPage } from "../support/shell-page.js";

/** Runs the page's commands, and saves each `.mjs` file at the point where the page shows it. */
async function follow(t: TestContext, project: Example, page: string): Promise<void> {
  const scripts = blocksOf(page, "sh");
  const steps = blocksOf(page, "(?:sh|js)").map((block) => {
    if (scripts.includes(block)) return block.replaceAll("701$1", () => "$((7010 + $1))");
    const name = /^\/\/ (\S+\.mjs)\n/.exec(block)?.[1];
    return name === undefined ? "" : `cat > ${name} <<'END'\n${block}END\n`;
  });
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}` };
  await followPage(t, project.onFreePorts(steps.join("")), { cwd: project.folder, env });
}

test("the quick start survives a kill, with no other package", { timeout: 120_000 }, async (t) => {
  await follow(t, await Example.prepare(t, ""), "docs/database/quick-start.md");
});

test("the guide migrates, backs up, undoes a delete and replaces a machine", async (t) => {
  // The ports of `listen` are 7015 to 7017.
  const project = await Example.prepare(t, "", [...IDS, 5, 6, 7]);
  await addOrmPackages(project.folder);
  // This is a link into the shared packages, which must not get our command.
  const commands = join(project.folder, "node_modules/.bin");
  unlinkSync(commands);
  mkdirSync(commands);
  symlinkSync(PROGRAM, join(commands, "synod"));
  await t.test("its commands", { timeout: 180_000 }, (step) =>
    follow(step, project, "docs/database/guide.md"),
  );

  const query = "require('better-sqlite3')('copy.db').prepare('SELECT body FROM notes').pluck().all().join()";
  assert.equal(
    await start(process.execPath, ["-p", query], { cwd: project.folder }).succeeded(),
    "milk,eggs",
  );
});

test("the reference's missing features are missing, and its alternatives work", async (t) => {
  const database = openDatabase({ dataDir: ":memory:" });
  t.after(() => database.close());
  await database.ready();
  const db = database.connectSync();
  const page = readText("docs/database/reference.md");
  const alternative = (name: string) => new RegExp(`Use a ${name}: \`(.*?)\``).exec(page)![1]!;
  const pages = () => Number(db.pragma("page_count", { simple: true }));

  db.exec("PRAGMA auto_vacuum = FULL; VACUUM");
  assert.equal(db.pragma("auto_vacuum", { simple: true }), 0);

  assert.throws(() => db.exec("SELECT * FROM generate_series(1, 100)"), /no such table/);
  db.exec(`CREATE TABLE t AS SELECT value, zeroblob(5000) FROM (${alternative("recursive CTE")})`);
  assert.equal(db.prepare("SELECT sum(value) FROM t").pluck().get(), 5050);

  const full = pages();
  assert.throws(() => db.exec("DELETE FROM t LIMIT 10"), /syntax error/);
  assert.throws(() => db.exec("UPDATE t SET value = 0 LIMIT 10"), /syntax error/);
  assert.equal(db.prepare(alternative("subquery")).run().changes, 10);
  assert.equal(pages(), full);
  db.exec("VACUUM");
  assert.ok(pages() < full);

  assert.throws(() => db.exec("SELECT soundex('Ada')"), /no such function/);
  db.function("soundex", (name: string) => `${name[0]}300`);
  assert.equal(db.prepare("SELECT soundex('Ada')").pluck().get(), "A300");
});

test("a rolled-back release with Knex starts only with the documented setting", async (t) => {
  const project = await Example.prepare(t, "");
  await addOrmPackages(project.folder);
  mkdirSync(join(project.folder, "migrations"));
  project.write("migrations/new.js", "export async function up() {}\nexport async function down() {}");
  project.write("database.js", blocksOf("docs/database/orms.md", "js")[0]!);
  project.write(
    "app.js",
    `${blocksOf("docs/database/orms.md", "js", "## Knex")[0]}
    import assert from "node:assert/strict";
    import { rmSync } from "node:fs";
    await migrate();
    rmSync("migrations/new.js");
    await assert.rejects(migrate(), /The migration directory is corrupt/);
    await migrate({ disableMigrationsListValidation: true });
    await db.destroy();
    await database.close();`,
  );
  await start(process.execPath, ["app.js"], { cwd: project.folder }).succeeded();
});
