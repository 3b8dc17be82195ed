// Both databases with the real ORMs and their tools: the tutorial as three processes, and the programs of test/orms/.
import assert from "node:assert/strict";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { parseEnv } from "node:util";
import { addOrmPackages } from "../orms/packages.js";
import { PROGRAM, ROOT, readText } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { start } from "../support/process.js";
import { until } from "../support/until.js";

const TUTORIAL = "docs/database/drizzle.md";
/** Prisma's tool would report its use, and download an engine that `generate` does not need. */
const OFFLINE = { CHECKPOINT_DISABLE: "1", PRISMA_SCHEMA_ENGINE_BINARY: process.execPath };

async function projectOf(t: TestContext) {
  // The ports of `listen` are 7015 to 7017.
  const project = await Example.prepare(t, "server.ts", [...IDS, 5, 6, 7]);
  await addOrmPackages(project.folder);
  const run = (env: NodeJS.ProcessEnv, program: string, ...args: string[]) =>
    start(program, args, { cwd: project.folder, env: { ...env, NODE_TEST_CONTEXT: undefined } }).succeeded();
  return { project, run };
}

for (const command of [
  "libsql.js",
  "drizzle.js drizzle-orm",
  "drizzle.js drizzle-orm-1",
  "kysely.js",
  "prisma.js",
]) {
  for (const opener of ["openDatabase", "connectDatabase", "createDatabase"])
    test(`test/orms/programs/${command} on ${opener}`, async (t) => {
      const { project, run } = await projectOf(t);
      cpSync(join(ROOT, "test/orms/programs"), project.folder, { recursive: true });
      for (const name of ["replicas.js", "libsql.js"])
        project.write(name, readText(`test/orms/programs/${name}`));
      if (command === "prisma.js")
        await run(OFFLINE, process.execPath, "node_modules/prisma/build/index.js", "generate");
      await run({ OPENER: opener }, process.execPath, ...command.split(" "));
    });
}

test("the quick start's single replica compiles, and prints what its comment says", async (t) => {
  const { project, run } = await projectOf(t);
  const name = "database.ts";
  const program = programsOf("docs/database/quick-start.md").get(name)!;
  project.write(name, program);
  const [, printed] = /console\.log.* \/\/ (.*\n)/.exec(program)!;
  assert.equal((await run({}, process.execPath, "--no-warnings", name)).trim(), printed!.trim());
  const settings = ["--strict", "--noEmit", "--skipLibCheck", "--module", "nodenext"];
  await run({}, process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), ...settings, name);
});

/** `hunk` has lines of context around those that it changes. */
function withHunk(program: string, hunk: string): string {
  const without = (sign: string) => hunk.replace(new RegExp(`^[${sign}].*\n`, "gm"), "").replace(/^./gm, "");
  assert.ok(program.includes(without("+")), hunk);
  return program.replace(without("+"), () => without("-"));
}

test("docs/database/drizzle.md can be followed: from a file to three processes, through a kill of the leader, and back", async (t) => {
  const { project, run } = await projectOf(t);
  const programs = programsOf(TUTORIAL);
  for (const [name, text] of programs) project.write(name, text);
  let env: NodeJS.ProcessEnv = {};
  const shell = (script: string) =>
    run(
      env,
      "sh",
      "-ec",
      project
        .onFreePorts(script)
        .replaceAll("npx drizzle-kit", "node node_modules/drizzle-kit/bin.cjs")
        .replaceAll(/\bsynod (?=sql|snapshot)/g, `node ${PROGRAM} `),
    );
  const follow = (words: string) =>
    shell(
      blocksOf(TUTORIAL, "sh")
        .find((block) => block.includes(words))!
        .replace("curl ", "curl -sS --fail-with-body "),
    );
  const launch = async (ids: readonly number[]) => {
    for (const id of ids) project.launchWith(env, id);
    await project.allSay("listening");
  };

  await follow("openssl");
  env = parseEnv(await shell("cat .env"));
  await launch([1]);
  assert.match(await follow("sign-up"), /"name":"Ada"/);
  await project.kill(1, "SIGINT");

  await follow("VACUUM INTO");
  const [replicating, biography] = blocksOf(TUTORIAL, "diff");
  project.write("db.ts", withHunk(programs.get("db.ts")!, replicating!));
  const listening = blocksOf(TUTORIAL, "js", "## Using drizzle-kit and the shell")[0]!;
  project.write("replica.ts", programs.get("replica.ts")! + listening);
  await launch(IDS);
  assert.match(await follow("sign-in"), /"name":"Ada"/);

  assert.match(await follow("synod sql"), /Ada +\| ada@example.com/);

  const post = (id: number, path: string, email: string) =>
    fetch(`http://127.0.0.1:${project.port + 10 + id}/api/auth/${path}/email`, {
      method: "POST",
      headers: { "content-type": "application/json", origin: `http://127.0.0.1:${project.port + 10 + id}` },
      body: JSON.stringify({ name: email, email, password: "a long secret" }),
    }).then(
      ({ status }) => status,
      () => 0,
    );
  const leader = await project.says((id) => `the leader is ${id}`);
  const confirmed: string[] = [];
  let next = 0;
  const signUp = async (): Promise<void> => {
    while (confirmed.length < 30) {
      const id = IDS[next % 3]!;
      const email = `${next++}@example.com`;
      const status = await post(id, "sign-up", email);
      assert.ok(status === 200 || id === leader, `a sign-up on replica ${id} has got ${status}`);
      if (status === 200 && confirmed.push(email) === 10) await project.kill(leader);
    }
  };
  await Promise.all([signUp(), signUp(), signUp(), signUp()]);
  await launch([leader]);
  assert.equal(await until(async () => (await post(leader, "sign-in", confirmed.at(-1)!)) === 200), true);

  project.write("schema.ts", withHunk(programs.get("schema.ts")!, biography!));
  await follow("drizzle-kit migrate");
  const kit = (command: string) => shell(`DATABASE_URL=http://127.0.0.1:7016 npx drizzle-kit ${command}`);
  assert.match(await kit("push"), /No changes detected/);
  // This rebuilds the table to which the accounts refer.
  const checked = "bio: text(),\n}, () => [check(\"named\", sql`name <> ''`)]);";
  const schema = withHunk(programs.get("schema.ts")!, biography!).replace("bio: text(),\n});", () => checked);
  project.write(
    "schema.ts",
    `import { sql } from "drizzle-orm";\nimport { check } from "drizzle-orm/sqlite-core";\n${schema}`,
  );
  assert.match(await kit("push --force --verbose"), /DROP TABLE `user`[\s\S]*Changes applied/);

  for (const id of IDS) await project.kill(id, "SIGINT");
  const backUp =
    'await (await import("node:fs/promises")).writeFile("app.backup", (await database.snapshot()).pieces);';
  project.write("replica.ts", `${programs.get("replica.ts")!}if (id === 1) ${backUp}`);
  await launch(IDS);
  for (const id of IDS) await project.kill(id, "SIGINT");
  await shell("rm app.db");
  await follow("snapshot extract");
  writeFileSync(join(project.folder, "db.ts"), programs.get("db.ts")!);
  project.launchWith(env, 1);
  for (const email of ["ada@example.com", ...confirmed])
    await until(async () => (await post(1, "sign-in", email)) === 200);
});

test("the guide's single replica counts its visits", async (t) => {
  const { project, run } = await projectOf(t);
  project.write("visits.mjs", blocksOf("docs/database/guide.md", "js", "## Running a single replica")[0]!);
  for (const visit of [1, 2]) assert.equal(await run({}, process.execPath, "visits.mjs"), `visit ${visit}`);
});

test("three processes move from createDatabase as docs/other-sql/create-database.md says", async (t) => {
  const { project } = await projectOf(t);
  const move = blocksOf("docs/other-sql/create-database.md", "diff")[0]!;
  const program = `
    import { writeFile } from "node:fs/promises";
    import { createClient } from "@libsql/client";
    const id = Number(process.argv[2]);
    const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
    ${move.replace(/^\+.*\n|^./gm, "")}
    await database.ready();
    const client = createClient({ url: "http://synod", fetch: database.fetch });
    if (process.argv[3] === "fill") {
      await client.executeMultiple("CREATE TABLE notes (text); INSERT INTO notes VALUES ('kept')");
      await writeFile("app.backup", (await database.snapshot()).pieces);
      console.log("saved");
    }
    if (process.argv[3] === "write")
      console.log((await client.execute("UPDATE notes SET text = text || '!' RETURNING text")).rows[0].text);`;
  project.write("server.ts", program);
  for (const id of IDS) project.launch(id, id === 1 ? "fill" : "wait");
  await project.says("saved");
  for (const id of IDS) await project.kill(id);
  project.write("server.ts", withHunk(program, move));
  for (const id of IDS) project.launch(id, "write");
  await project.says("kept!!!");
});
