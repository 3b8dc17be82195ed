// `openDatabase` with software that takes long to install or compile, connected as docs/database/orms.md shows.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { openDatabase } from "../../../src/database/index.js";
import { pythonEnvironment } from "../../programs/python/environment.js";
import { readText } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { Example } from "../../support/example.js";
import { start } from "../../support/process.js";
import { addOrmPackages, ormPackages } from "../packages.js";

const HERE = "test/orms/large";
const GUIDE = "docs/database/orms.md";

async function projectOf(t: TestContext, program: string): Promise<Example> {
  const project = await Example.prepare(t, program);
  project.write(program, readText(`${HERE}/${program}`));
  project.write("database.js", blocksOf(GUIDE, "js")[0]!);
  await addOrmPackages(project.folder, HERE);
  return project;
}

test("database.sqlite3 answers as the package sqlite3 does", async (t) => {
  const project = await projectOf(t, "sqlite3.js");
  const cwd = join(await ormPackages(HERE), "sqlite3");
  // Optimizing would take minutes.
  const env = { CFLAGS: "-O0", CXXFLAGS: "-O0", npm_config_nodedir: resolve(process.execPath, "../..") };
  if (!existsSync(join(cwd, "build/Release/node_sqlite3.node")))
    await start(process.execPath, ["../node-gyp/bin/node-gyp.js", "rebuild"], { cwd, env }).succeeded();
  await start(process.execPath, ["sqlite3.js"], { cwd: project.folder }).succeeded();
});

for (const actions of [["push"], ["generate", "migrate"]])
  test(`Payload changes a table with ${actions.join(" and ")}, and recognises a duplicate`, async (t) => {
    const project = await projectOf(t, "payload.js");
    project.write("guide.js", blocksOf(GUIDE, "js", "## Payload")[0]!);
    for (const version of ["1", "2"])
      for (const action of actions) {
        const env = { NODE_ENV: action === "migrate" ? "production" : "development" };
        const output = await start(process.execPath, ["--import", "tsx", "payload.js", action, version], {
          cwd: project.folder,
          env,
        }).succeeded();
        // Payload exits with 0 when one of its questions gets no answer.
        assert.match(output, /finished/);
      }
  });

test("SQLAlchemy and Alembic rebuild a parent table on the port", async (t) => {
  // Debian's Python, because libsql-experimental has no build for 3.14 or later.
  const python = join(await pythonEnvironment(`${HERE}/requirements.txt`, ["/usr/bin"]), "bin/python");
  const project = await projectOf(t, "alchemy.py");
  const [engine, migrating] = blocksOf(GUIDE, "python");
  project.write("guide.py", engine!);
  project.write("guide_env.py", migrating!);
  const database = openDatabase({ dataDir: join(project.folder, "data"), idleTransactionMs: 60_000 });
  t.after(() => database.close());
  const authToken = "a".repeat(16);
  await database.ready();
  await database.listen({ address: project.onFreePorts("127.0.0.1:7011"), authToken });
  await start(python, ["alchemy.py"], {
    cwd: project.folder,
    env: { DATABASE_TOKEN: authToken },
  }).succeeded();
});
