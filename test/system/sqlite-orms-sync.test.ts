// Five libraries for better-sqlite3 on `connectSync`, with the code of docs/database/orms.md. They share three
// processes, which lose their leader and then their majority.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { until } from "../support/until.js";

const LIBRARIES = ["drizzle", "drizzleAsync", "kysely", "knex", "betterAuth", "langGraph"];
const ENV = {
  BETTER_AUTH_SECRET: "only-for-this-test-0123456789-ABCDEFGHIJ",
  BETTER_AUTH_URL: "http://127.0.0.1",
  BETTER_AUTH_TELEMETRY: "0",
  LANGSMITH_TRACING: "false",
  LANGSMITH_TRACING_V2: "false",
  LANGCHAIN_TRACING: "false",
  LANGCHAIN_TRACING_V2: "false",
};
const STEP = { timeout: 120_000 };
/** The libraries of a process meet each other's transactions. On a slow machine, sign-ups can outlast a timeout too. */
const LOCKED = /database is locked/;
const UNAVAILABLE = /SQLITE_BUSY|OUTCOME_UNKNOWN/;
const NO_MAJORITY = /cannot catch up with a majority/;

interface Write {
  readonly id: number;
  readonly library: string;
  readonly name: string;
}

/** The processes, and what they have said about each write. */
class Application {
  readonly project: Example;
  readonly acknowledged: Write[] = [];
  readonly #refused: Write[] = [];
  #sent = 0;

  constructor(project: Example) {
    this.project = project;
  }

  async launch(ids: readonly number[]): Promise<void> {
    for (const id of ids) this.project.launchWith(ENV, id);
    await this.project.allSay("listening");
  }

  async call(id: number, path: string, status = 200) {
    const answer = await this.project.ask(id, "POST", `/${path}`);
    assert.equal(answer?.status, status, `${path} on ${id}: ${answer?.text}`);
    return status === 200 ? JSON.parse(answer!.text) : answer!.text;
  }

  /** Resolves with whether the write was acknowledged. A failure must be an `expected` one. */
  async write(id: number, library: string, expected: RegExp): Promise<boolean> {
    const write = { id, library, name: `name${this.#sent++}` };
    const answer = await this.project.ask(id, "POST", `/${library}/add/${write.name}`);
    if (answer?.status === 200) return this.acknowledged.push(write) > 0;
    const failure = answer?.text ?? "no answer";
    assert.match(failure, expected, `${library} on ${id}: ${failure}`);
    // A run of a graph has several commits, of which some may have succeeded.
    if (failure.includes("SQLITE_BUSY") && library !== "langGraph") this.#refused.push(write);
    return false;
  }

  /** All libraries write at once on these processes, until each has succeeded. */
  async writeWithAll(ids: readonly number[], expected: RegExp): Promise<void> {
    const succeed = (id: number, library: string) =>
      until(() => this.write(id, library, expected), undefined, { everyMs: 50 });
    await Promise.all(ids.flatMap((id) => LIBRARIES.map((library) => succeed(id, library))));
  }

  async checkWritesOn(id: number): Promise<void> {
    const has = ({ library, name }: Write) => this.call(id, `${library}/has/${name}`);
    for (const write of this.acknowledged) assert.ok(await has(write), `lost: ${JSON.stringify(write)}`);
    for (const write of this.#refused) assert.ok(!(await has(write)), `refused: ${JSON.stringify(write)}`);
    const numbers: number[] = await this.call(id, "drizzle/numbers");
    assert.deepEqual(numbers, [...numbers.keys()]);
  }
}

async function projectOf(t: TestContext): Promise<Example> {
  const project = await Example.prepare(t, "server.js");
  await addOrmPackages(project.folder);
  cpSync(join(ROOT, "test/orms/apps/sync"), project.folder, { recursive: true });
  project.write("database.js", readText("test/orms/apps/database.js"));
  project.write("server.js", readText("test/orms/apps/sync/server.js"));
  for (const block of blocksOf("docs/database/orms.md", "js", "## Libraries on `connectSync`"))
    project.write(/^\/\/ (\S+)/.exec(block)![1]!, block);
  return project;
}

test("Drizzle, Kysely, Knex, better-auth and LangGraph on connectSync", async (t) => {
  const app = new Application(await projectOf(t));
  await app.launch(IDS);

  await t.test("processes that have migrated together write concurrently", STEP, async () => {
    await app.writeWithAll(IDS, LOCKED);
    await app.checkWritesOn(1);
    assert.doesNotMatch(String(await app.call(1, "server/nativeModules")), /better.sqlite3/);
  });

  await t.test("beside a transaction of the same process, a write fails and a read works", STEP, async () => {
    await app.call(1, "server/writeBesideTransaction");
    assert.ok(await app.call(2, "knex/has/within"));
    assert.equal(await app.call(2, "knex/has/beside"), null);
  });

  const leader: number = await until(async () => (await app.call(1, "server/leader")) || null);
  const [second, last] = IDS.filter((id) => id !== leader) as [number, number];

  await t.test("no acknowledged write is lost in a kill of the leader", STEP, async () => {
    const killAt = app.acknowledged.length + LIBRARIES.length;
    await Promise.all([
      ...LIBRARIES.map((library) => app.write(leader, library, /database is locked|^no answer$/)),
      app.writeWithAll([second, last], UNAVAILABLE),
      until(() => app.acknowledged.length >= killAt, undefined, { everyMs: 1 }).then(() =>
        app.project.kill(leader),
      ),
    ]);
    await app.writeWithAll([second, last], UNAVAILABLE);
    await app.checkWritesOn(last);
  });

  await t.test(
    "without a majority, only the first call blocks, and the process answers HTTP",
    STEP,
    async () => {
      await app.project.kill(second);
      assert.match(await app.call(last, "server/write/250", 500), UNAVAILABLE);
      for (const library of LIBRARIES) {
        // If this call waited for its timeout, it would outlast the test.
        assert.match(await app.call(last, `server/write/${10 * STEP.timeout}`, 500), NO_MAJORITY);
        assert.equal(await app.write(last, library, NO_MAJORITY), false);
        assert.equal(await app.call(last, "server/id"), last);
      }
    },
  );

  await t.test("the same connections work again when the majority is back", STEP, async () => {
    await app.launch([leader]);
    await app.writeWithAll([leader, last], UNAVAILABLE);
    await app.checkWritesOn(leader);
  });

  await t.test("a login and a paused graph of a dead process go on in another", STEP, async () => {
    const [user, thread] = ["betterAuth", "langGraph"].map(
      (wanted) => app.acknowledged.find(({ id, library }) => id === second && library === wanted)!.name,
    );
    assert.equal(await app.call(last, `betterAuth/signIn/${user}`), user);
    assert.equal(await app.call(last, `langGraph/resume/${thread}`), `${thread}, drafted, sent`);
  });
});
