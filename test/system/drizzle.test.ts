// The blog as three processes: examples/blog on `openDatabase`, and the guide of `synod/drizzle` with migrations from
// the real drizzle-kit.
import assert from "node:assert/strict";
import { cpSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { migrationsIn } from "../../src/sql/migrations/migration-folder.js";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { followCurls } from "../support/example-requests.js";
import { start } from "../support/process.js";
import { until } from "../support/until.js";

const GUIDE = "docs/other-sql/drizzle.md";
const WRITERS = 4;

interface Post {
  readonly id: number;
  readonly title: string;
  readonly likes?: number;
  readonly author: { readonly name: string; readonly role: string };
  readonly tags: readonly unknown[];
}

const sqlIn = (folder: string): string[] => migrationsIn(folder).map(({ sql }) => sql);

test("examples/blog: posts survive a failover, and a rejected post leaves nothing behind", async (t) => {
  const blog = await Example.prepare(t, "server.ts");
  await addOrmPackages(blog.folder);
  cpSync(join(ROOT, "examples/blog"), blog.folder, {
    recursive: true,
    filter: (path) => !path.endsWith("data"),
  });
  blog.write("server.ts", readText("examples/blog/server.ts"));
  for (const id of IDS) blog.launch(id);
  await blog.allSay("listening");
  const responses = await followCurls(blog, "examples/README.md", "## Calling the blog");
  assert.deepEqual(responses.at(-1), [{ title: "Hello", author: "ada" }]);

  const leader = await blog.says("leading");
  const survivor = IDS.find((id) => id !== leader)!;
  await blog.kill(leader);
  const post = async (path: string, body: string) =>
    (await until(() => blog.ask(survivor, "POST", path, body))).status;
  const draft = { authorId: 1, title: "Again", body: "more news", tags: ["a", "b"] };
  assert.equal(await post("/users", "ada"), 400);
  assert.equal(await post("/posts", "{"), 400);
  assert.equal(await post("/posts", JSON.stringify({ ...draft, authorId: 2 })), 400);
  assert.equal(await post("/posts", JSON.stringify({ ...draft, tags: ["a", "a"] })), 400);
  assert.equal(await post("/posts", JSON.stringify(draft)), 200);

  blog.launch(leader);
  await blog.allSay("listening");
  for (const id of IDS) {
    const get = async (path: string) => JSON.parse((await until(() => blog.ask(id, "GET", path))).text);
    const feed: Post[] = await get("/posts");
    const summaries = feed.map(({ title, author, tags }) => `${title} by ${author.name}: ${tags.length}`);
    assert.deepEqual(summaries, ["Again by ada: 2", "Hello by ada: 1"]);
    assert.deepEqual(await get("/search?q=news%22"), [{ title: "Again", author: "ada" }]);
  }
});

// So the next test also shows that the example's migrations are those that drizzle-kit generates from its schema.
test("the guide has the same schema as the example", () => {
  const withoutOpening = (text: string) => text.slice(text.indexOf("\n"));
  for (const name of ["schema.ts", "drizzle.config.ts"])
    assert.equal(
      withoutOpening(programsOf(GUIDE).get(name)!),
      withoutOpening(readText(`examples/blog/${name}`)),
    );
});

test("docs/other-sql/drizzle.md can be followed: a parent table is rebuilt under load, and no row is lost", async (t) => {
  const blog = await Example.prepare(t, "server.ts");
  for (const name of ["drizzle-orm", "drizzle-kit"])
    symlinkSync(join(ROOT, "node_modules", name), join(blog.folder, "node_modules", name));
  const programs = programsOf(GUIDE);
  for (const [name, text] of programs) blog.write(name, text);
  const run = (program: string, ...args: string[]) =>
    start(program, args, { cwd: blog.folder, env: { NODE_TEST_CONTEXT: undefined } }).succeeded();
  const follow = (heading: string) => {
    const block = blocksOf(GUIDE, "sh", heading).find((text) => text.includes("npx drizzle-kit"))!;
    const kit = `"${process.execPath}" node_modules/drizzle-kit/bin.cjs`;
    return run("sh", "-ec", block.replaceAll("npx drizzle-kit", kit));
  };
  const folder = join(blog.folder, "drizzle");
  await follow("## The schema");
  assert.deepEqual(sqlIn(folder), sqlIn(join(ROOT, "examples/blog/drizzle")));

  for (const id of IDS) blog.launch(id);
  await blog.allSay("listening");
  const ask = async <T>(id: number, path: string, body?: string): Promise<T | null> => {
    const answer = await blog.ask(id, body === undefined ? "GET" : "POST", path, body);
    if (answer !== null) assert.equal(answer.status, 200, answer.text);
    return answer && (JSON.parse(answer.text) as T);
  };
  const answers = await followCurls(blog, GUIDE, "## Running three replicas");
  assert.deepEqual(answers.at(-1), [{ title: "Hello", author: "ada" }]);

  // Each writer adds a user, then a post with two tags. A request that fails may or may not have had its effect.
  const acknowledged: Post[] = [];
  const roles = new Map<string, string>();
  let turn = 0;
  let isDone = false;
  t.after(() => (isDone = true));
  const write = async () => {
    while (!isDone) {
      const id = IDS[turn % 3]!;
      const name = `user ${turn++}`;
      const user = await ask<{ id: number; role: string }>(id, "/users", name);
      if (user === null) continue;
      roles.set(name, user.role);
      const draft = { authorId: user.id, title: name, body: "more news", tags: ["a", "b"] };
      const post = await ask<Post>(id, "/posts", JSON.stringify(draft));
      if (post !== null) acknowledged.push(post);
    }
  };
  const writers = Promise.all(Array.from({ length: WRITERS }, write));
  const wrote = (isEnough: () => boolean) => Promise.race([writers, until(isEnough)]);
  const wroteMore = (count = acknowledged.length + 30) => wrote(() => acknowledged.length >= count);
  await wroteMore();

  await run("sh", "-ec", blocksOf(GUIDE, "sh", "## Changing the schema")[0]!);
  let schema = programs.get("schema.ts")!;
  for (const hunk of blocksOf(GUIDE, "diff")) {
    const without = (sign: string) =>
      hunk.replace(new RegExp(`^[${sign}].*\n`, "gm"), "").replace(/^./gm, "");
    assert.ok(schema.includes(without("+")), hunk);
    schema = schema.replace(without("+"), without("-"));
  }
  blog.write("schema.ts", schema);
  await follow("## Changing the schema");
  assert.match(sqlIn(folder).at(-1)!, /DROP TABLE `users`/);
  for (const id of IDS) {
    await blog.kill(id, id === 2 ? "SIGKILL" : "SIGINT");
    blog.launch(id);
    await blog.allSay("listening");
    await wroteMore();
    if (id < 3) assert.deepEqual(new Set(roles.values()), new Set(["reader"]));
  }
  await wrote(() => acknowledged.at(-1)!.likes === 0);
  await wroteMore();
  isDone = true;
  await writers;

  assert.deepEqual(new Set(roles.values()), new Set(["reader", "writer"]));
  for (const id of IDS) {
    const feed = await until(() => ask<Post[]>(id, "/posts?limit=1000000"));
    const posts = new Map(feed.map((post) => [post.id, post]));
    for (const { id, title } of acknowledged) {
      const { author, tags, likes } = posts.get(id) ?? assert.fail(`post ${id} is lost`);
      assert.deepEqual([author.name, author.role, tags.length, likes], [title, roles.get(title), 2, 0]);
    }
    assert.equal((await until(() => ask<unknown[]>(id, "/search?q=news"))).length, feed.length - 1);
  }

  assert.match(await run(process.execPath, "--test", "--test-reporter=tap"), /# pass 1\n# fail 0\n/);
  const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types"), "--skipLibCheck"];
  const settings = ["--strict", "--module", "nodenext", "--noEmit", "--allowImportingTsExtensions", ...types];
  await run(process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), ...settings, ...programs.keys());
});
