// Follows docs/frameworks.md. It needs Node.js 24, and is a part of the nightly run.
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { addOrmPackages, ormPackages } from "../orms/packages.js";
import { ROOT } from "../support/checkout.js";
import { IDS } from "../support/example.js";
import { until } from "../support/until.js";
import { guideProject, type Project } from "./project.js";

const NEXT = "node_modules/next/dist/bin/next";
const VITE = "node_modules/vite/bin/vite.js";
const LAYOUT = "export default ({ children }) => <html><body>{children}</body></html>;";
/** It sets a synchronous connection up when it is loaded, which `next build` does too. */
const SYNC_PAGE = `import { drizzle } from "drizzle-orm/better-sqlite3";
import { sqliteTable, text } from "drizzle-orm/sqlite-core";
import { connection } from "next/server";
import { database } from "../../db";

const db = database.connectSync();
db.pragma("journal_mode = WAL");
const latest = db.prepare("SELECT max(rowid) FROM visits").pluck();
const insert = drizzle(db).insert(sqliteTable("visits", { at: text() })).values({ at: "now" }).prepare();
const visit = db.transaction(() => {
  insert.run();
  return "visit " + latest.get();
});

export default async function Page() {
  await connection();
  return <p>{visit()}</p>;
}`;

/** Bundlers treat a linked package differently from an installed one, so all are copied. */
async function installed(t: TestContext): Promise<Project> {
  const project = await guideProject(t);
  const modules = join(project.example.folder, "node_modules");
  unlinkSync(join(modules, "synod"));
  cpSync(await ormPackages("test/frameworks"), modules, { recursive: true, verbatimSymlinks: true });
  for (const part of ["package.json", "dist/src", "dist/cjs"])
    cpSync(join(ROOT, part), join(modules, "synod", part), { recursive: true });
  return project;
}

for (const bundler of ["--turbopack", "--webpack"]) {
  test(`Next.js with ${bundler}`, async (t) => {
    const { example, node, edit, visit } = await installed(t);
    const at = (id: number) => ["--hostname", "127.0.0.1", "--port", String(example.port + 10 + id)];
    const page = readFileSync(join(example.folder, "app/page.jsx"), "utf8");
    mkdirSync(join(example.folder, "app/[name]"));
    example.write("app/[name]/page.jsx", page.replace("../db", "../../db"));
    mkdirSync(join(example.folder, "app/sync"));
    example.write("app/sync/page.jsx", SYNC_PAGE);
    example.write("app/layout.jsx", LAYOUT);

    await t.test("next build starts no replica, and makes no static page from the database", async () => {
      edit("app/page.jsx", "await connection();", "");
      const refused = node([NEXT, "build", bundler]);
      assert.equal(await refused.ended, 1);
      assert.match(refused.output, /Synod starts no replica/);
      example.write("app/page.jsx", page);
      assert.doesNotMatch(await node([NEXT, "build", bundler]).succeeded(), /warning/i);
      assert.equal(existsSync(join(example.folder, "data")), false);
    });

    await t.test("next start runs on three processes, through a kill and a stop", async () => {
      const launch = (id: number) => node([NEXT, "start", ...at(id)], { REPLICA: String(id) });
      const servers = IDS.map(launch);
      for (const id of IDS) for (const path of ["/", "/sync"]) await visit(id, path);
      for (const id of IDS) {
        await servers[id - 1]!.stop(id === 2 ? "SIGTERM" : "SIGKILL");
        await visit((id % 3) + 1, "/ada");
        await visit((id % 3) + 1, "/sync");
        servers[id - 1] = launch(id);
        await visit(id, "/");
      }
      await Promise.all(servers.map((server) => server.stop("SIGTERM")));
    });

    await t.test("next dev keeps its replica through edits, also for a route with a parameter", async () => {
      // This is another database, so its numbers must begin above the cluster's.
      edit("db.ts", "lastInsertRowid}", "Number(lastInsertRowid) + 1000}");
      edit("app/sync/page.jsx", "max(rowid)", "max(rowid) + 1000");
      const dev = node([NEXT, "dev", bundler, ...at(1)]);
      for (const path of ["/", "/ada", "/sync"]) await visit(1, path);
      edit("db.ts", "`visit ", "`edited ");
      for (const path of ["/", "/ada"]) await visit(1, path, "edited");
      await visit(1, "/sync");
      assert.doesNotMatch(dev.output, /in use by/);
    });
  });
}

test("Vite builds without a replica, and keeps one through a reload and a restart", async (t) => {
  const { example, node, edit, visit } = await installed(t);
  await node([VITE, "build", "--ssr", "db.ts"]).succeeded();
  assert.equal(existsSync(join(example.folder, "data")), false);
  // Without CI, Vite stops at the end of its input.
  const vite = node([VITE, "--host", "127.0.0.1", "--port", String(example.port + 11)], { CI: "true" });
  await visit(1, "/visit");
  edit("db.ts", "`visit ", "`edited ");
  await visit(1, "/visit", "edited");
  edit("vite.config.js", '"/visit"', '"/again"');
  await vite.line(/server restarted/);
  await visit(1, "/again", "edited");
});

test("frameworks that replace or fake the globals", async (t) => {
  const { example, node } = await installed(t);
  cpSync(join(ROOT, "test/frameworks/globals"), example.folder, { recursive: true });
  const programs = {
    "Hono, started first": ["hono.mjs", "first"],
    "Hono, started after a query": ["hono.mjs"],
    Vitest: ["node_modules/vitest/vitest.mjs", "run", "vitest.test"],
    Jest: ["node_modules/jest/bin/jest.js", "--transform={}", "jest.test"],
  };
  for (const [name, args] of Object.entries(programs))
    await t.test(name, async () => {
      for (const FAKED of name.startsWith("Hono") ? ["never"] : ["before", "after"])
        await node(args, { FAKED, PORT: String(example.port) }).succeeded();
    });
});

test("the data outlives the restarts of node --watch, and the test in memory passes", async (t) => {
  const { example, node, edit, visit } = await guideProject(t);
  await addOrmPackages(example.folder);
  node(["--watch", "server.js"]);
  await visit(1, "/");
  edit("db.ts", "`visit ", "`edited ");
  await visit(1, "/", "edited");
  await node(["--test", "visits.test.js"]).succeeded();
});

test("three workers of node:cluster are replicas, and each comes back after a kill", async (t) => {
  const { example, node, edit, visit } = await guideProject(t);
  await addOrmPackages(example.folder);
  edit("server.js", '"127.0.0.1");', '"127.0.0.1", () => console.log("listening", process.pid));');
  const primary = node(["cluster.js"]);
  const listening = (count: number) =>
    until(
      () => primary.output.match(/^listening/gm)?.length === count,
      () => primary.output,
    );
  await listening(3);
  for (const [i, pid] of primary.output.match(/(?<=^listening )\d+/gm)!.entries()) {
    process.kill(Number(pid), "SIGKILL");
    await listening(4 + i);
    await visit(1, "/");
  }
});

test("workers that share a directory are told what to do", async (t) => {
  const { example, node, edit } = await guideProject(t);
  await addOrmPackages(example.folder);
  edit("cluster.js", "{ REPLICA: id }", "");
  await node(["cluster.js"]).line(/in use by .*workers of node:cluster cannot share/);
});
