// Follows docs/database/frameworks.md.

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, unlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { addOrmPackages, ormPackages } from "../orms/packages.js";
import { ROOT } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { IDS } from "../support/example.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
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

const SVELTEKIT_CONFIG = `import adapter from "@sveltejs/adapter-node";
import { sveltekit } from "@sveltejs/kit/vite";
export default { plugins: [sveltekit({ adapter: adapter() })] };`;

/** Bundlers treat a linked package differently from an installed one, so all are copied. */
async function installed(t: TestContext): Promise<Project> {
  const project = await guideProject(t);
  const modules = join(project.example.folder, "node_modules");
  unlinkSync(join(modules, "synod"));
  cpSync(await ormPackages("test/frameworks"), modules, { recursive: true, verbatimSymlinks: true });
  for (const part of ["package.json", "dist/program", "dist/cjs", "dist/src/packages"])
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
      assert.match(refused.output, /Synod does not start a replica/);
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

test("SvelteKit builds without a replica, runs on three processes, and keeps one through edits", async (t) => {
  const { example, node, edit, visit } = await installed(t);
  const portOf = (id: number) => String(example.port + 10 + id);
  example.write(
    "package.json",
    JSON.stringify({ type: "module", dependencies: { synod: "*", "@libsql/client": "*" } }),
  );
  example.write("vite.config.js", SVELTEKIT_CONFIG);
  example.write("src/app.html", "<html><head>%sveltekit.head%</head><body>%sveltekit.body%</body></html>");
  edit("src/routes/+server.js", "export", "export const prerender = true; export");
  await assert.rejects(
    node([VITE, "build"]).succeeded(),
    /Synod does not start a replica in SvelteKit's build/,
  );
  edit("src/routes/+server.js", "true", "false");
  await node([VITE, "build"], { REPLICA: "1" }).succeeded();
  assert.equal(existsSync(join(example.folder, "data")), false);

  const launch = (id: number) =>
    node(["build"], { NODE_ENV: "production", REPLICA: String(id), HOST: "127.0.0.1", PORT: portOf(id) });
  const servers = IDS.map(launch);
  for (const id of IDS) await visit(id, "/");
  await servers[0]!.stop("SIGKILL");
  await visit(2, "/");
  servers[0] = launch(1);
  await visit(1, "/");
  for (const server of servers) assert.equal(await server.stop("SIGTERM"), 0);

  // This is another database, so its numbers must begin above the cluster's.
  edit("db.ts", "lastInsertRowid}", "Number(lastInsertRowid) + 1000}");
  node([VITE, "dev", "--host", "127.0.0.1", "--port", portOf(1)], { CI: "true" });
  await visit(1, "/");
  edit("db.ts", "`visit ", "`edited ");
  await visit(1, "/", "edited");
});

test("a deploy with pm2 stops one replica at a time, and ends at a release that dies", async (t) => {
  const { example, edit, visit } = await guideProject(t);
  const cwd = example.folder;
  await addOrmPackages(cwd, "test/frameworks");
  const env = {
    PATH: `${cwd}/node_modules/.bin:${dirname(process.execPath)}:${process.env.PATH}`,
    PM2_HOME: scratchFolder(),
    PM2_DISABLE_VERSION_CHECK: "true",
    PM2_NO_INTERACTION: "true",
  };
  // Without this file, pm2 reports its installation over the internet.
  writeFileSync(join(env.PM2_HOME, "touch"), "");
  const run = (command: string) => start("bash", ["-c", command], { cwd, env }).succeeded();
  example.write("deploy.sh", blocksOf("docs/database/frameworks.md", "sh", "## pm2")[0]!);
  const note = (sign: string) =>
    `process.getBuiltinModule("fs").appendFileSync("events", "${sign}" + process.env.REPLICA)`;
  edit("shop.js", "process.once", `${note("+")}; process.on("exit", () => ${note("-")}); process.once`);
  try {
    await run("pm2 start ecosystem.config.cjs");
    for (const id of IDS) await visit(id, "/");
    edit("db.ts", "`visit ", "`edited ");
    await run("rm events; bash deploy.sh");
    assert.equal(readFileSync(join(cwd, "events"), "utf8"), "-1+1-2+2-3+3");

    const crash = 'throw new Error("broken"); const client';
    edit("db.ts", "const client", crash);
    await assert.rejects(run("bash deploy.sh"), /shop-1 is not ready/);
    for (const id of [2, 3]) await visit(id, "/", "edited");
    edit("db.ts", crash, "const client");
    await run("bash deploy.sh");
    await visit(1, "/", "edited");
  } finally {
    await run("pm2 kill");
  }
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
