// Rewinds every form of the library with real files: from its archive, and from its data directory.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Registry } from "prom-client";
import { type DatabaseFetch, type DatabaseOptions, openDatabase } from "../../src/database/index.js";
import { createReplica, jsonMachine, rewind } from "../../src/index.js";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { createNode, jsonObject } from "../../src/objects/index.js";
import { createDatabase } from "../../src/sqlite/index.js";
import { anySql, driver } from "../../src/sqlite/machines-for-tests.js";
import { PROGRAM } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { runSql, sql, startSqlServer } from "../support/sql-server.js";
import { until } from "../support/until.js";

type Options = Pick<DatabaseOptions, "id" | "members" | "dataDir" | "backups" | "restore" | "metrics">;

const TABLE = "CREATE TABLE IF NOT EXISTS notes (text)";
const INSERT = "INSERT INTO notes VALUES ('a')";
const COUNT = "SELECT count(*) AS n FROM notes";

const counter = (step = 1) => ({
  initial: { count: 0 },
  commands: { add: (state: { count: number }) => (state.count += step) },
  queries: { count: (state: { count: number }) => state.count },
});

function throughFetch<Database extends { fetch: DatabaseFetch }>(replica: Database) {
  const send = async (request: object) =>
    (
      await replica.fetch("http://synod/v2/pipeline", {
        method: "POST",
        body: JSON.stringify({ requests: [request, { type: "close" }] }),
      })
    ).text();
  return {
    replica,
    add: () => send({ type: "sequence", sql: `${TABLE}; ${INSERT}` }),
    count: async () =>
      Number(
        JSON.parse(await send({ type: "execute", stmt: { sql: COUNT } })).results[0].response.result
          .rows[0][0].value,
      ),
  };
}

/** By the name that `snapshot status` shows. */
const FORMS = {
  "synod/database": (options: Options) => throughFetch(openDatabase(options)),
  createDatabase: (options: Options) => throughFetch(createDatabase({ ...options, driver })),
  "synod/objects"(options: Options) {
    const replica = createNode({ ...options, driver, objects: { counter: jsonObject(counter()) } });
    const { commands, queries } = replica.objects.counter.get("one");
    return { replica, add: () => commands.add(), count: () => queries.count() };
  },
  "synod/sqlite"(options: Options) {
    const replica = createReplica({ ...options, machine: anySql([TABLE], driver) });
    return {
      replica,
      add: () => replica.commands.exec(INSERT),
      count: async () => (await replica.queries.all("SELECT * FROM notes")).length,
    };
  },
  "state machine"(options: Options) {
    const replica = createReplica({ ...options, machine: jsonMachine(counter()) });
    return { replica, add: () => replica.commands.add(), count: () => replica.queries.count() };
  },
};
type Form = keyof typeof FORMS;

const PROGRAMS: Partial<Record<Form, () => StateMachine<unknown, unknown, unknown, unknown>>> = {
  "synod/sqlite": () => anySql([TABLE], driver),
  "state machine": () => jsonMachine(counter()),
};

const snapshot = (...args: string[]) => start(process.execPath, [PROGRAM, "snapshot", ...args]).succeeded();
const newFile = () => join(scratchFolder(), "rewound.snap");

async function open(t: TestContext, form: Form, options: Partial<Options>) {
  const opened = FORMS[form]({
    id: 1,
    members: { 1: `127.0.0.1:${await freePort()}` },
    dataDir: scratchFolder(),
    ...options,
  });
  t.after(() => opened.replica.close());
  await opened.replica.ready();
  return opened;
}

/**
 * Counts to 2, notes the moment, counts to 3, and closes. Only an orderly stop archives anything, in so short a time.
 */
async function withPast(t: TestContext, form: Form) {
  const from = scratchFolder();
  const dataDir = scratchFolder();
  const metrics = new Registry();
  const { replica, add } = await open(t, form, {
    dataDir,
    metrics,
    backups: { to: from, logEveryMs: 600_000 },
  });
  await add();
  await until(() => existsSync(join(from, "log")));
  await add();
  await sleep(300);
  const moment = { time: new Date().toISOString(), slot: replica.status().appliedUpTo };
  await add();
  assert.match(await metrics.metrics(), /^synod_archive_age_seconds\{.*\} [\d.]+$/m);
  await replica.close();
  return { from, dataDir, backup: join(from, readdirSync(from).sort().at(-1)!), ...moment };
}

describe("rewinding", { concurrency: 3 }, () => {
  for (const form of Object.keys(FORMS) as Form[]) {
    test(`${form} goes back to a time, and to its last write`, async (t) => {
      const { from, dataDir, backup, time, slot } = await withPast(t, form);
      const machine = PROGRAMS[form];
      const countAt = async (
        source: string,
        options: { until?: string; untilSlot?: number; dataDir?: string },
      ) => {
        const to = newFile();
        const flags = Object.entries(options).map(
          ([name, value]) => `--${name.replace(/[A-Z]/, "-$&").toLowerCase()}=${value}`,
        );
        await (machine
          ? rewind({ from: source, to, machine, ...options })
          : snapshot("rewind", source, to, ...flags));
        return (await open(t, form, { restore: to })).count();
      };
      assert.ok((await snapshot("status", from)).includes(`, ${form}, `));
      for (const restore of [backup, from])
        await assert.rejects(open(t, form, { restore }), /would lose the writes .* synod snapshot rewind/);
      assert.equal(await countAt(from, { until: time }), 2);
      assert.equal(await countAt(from, { until: "latest" }), 3);
      rmSync(join(from, "log"), { recursive: true });
      const moment = form === "createDatabase" ? { untilSlot: slot } : { until: time };
      assert.equal(await countAt(from, { ...moment, dataDir }), 2);
      assert.equal(await countAt(dataDir, moment), 2);
      const last = newFile();
      const saving = snapshot("save", last, "--data-dir", dataDir);
      if (machine) return assert.rejects(saving, /save the pieces of snapshot\(\)/);
      await saving;
      assert.equal(await (await open(t, form, { restore: last })).count(), 3);
    });
  }

  test("a folder is restored once, and not while its archive has later writes", async (t) => {
    const { from } = await withPast(t, "synod/database");
    await assert.rejects(snapshot("extract", from, newFile()), /lacks the writes .* synod snapshot rewind/);
    assert.match((await runSql([from, "SELECT 1"])).stderr, /Warning: it lacks the writes/);
    rmSync(join(from, "log"), { recursive: true });
    const options = { restore: from, dataDir: scratchFolder(), backups: { to: from } };
    const first = await open(t, "synod/database", options);
    await first.add();
    const count = await first.count();
    await until(() => readdirSync(from).filter((name) => name.endsWith(".snap")).length === 2);
    await first.replica.close();
    assert.equal(await (await open(t, "synod/database", options)).count(), count);
    await assert.rejects(open(t, "synod/database", { restore: from }), /several clusters/);
  });

  test("the directory of a killed database is saved with its last write, unless it is damaged", async (t) => {
    const dataDir = scratchFolder();
    const url = `http://127.0.0.1:${await freePort()}`;
    const server = startSqlServer(url, "--data-dir", dataDir);
    t.after(() => server.stop());
    await server.line("ready");
    const last = newFile();
    await assert.rejects(snapshot("save", last, "--data-dir", dataDir), /in use/);
    await sql([url, `${TABLE}; ${INSERT}`]);
    await server.stop("SIGKILL");
    const state = join(dataDir, "database");
    const files = () => readdirSync(state).map((name) => readFileSync(join(state, name)));
    const before = files();
    await snapshot("save", last, "--data-dir", dataDir);
    assert.deepEqual(files(), before);
    const restoredDir = scratchFolder();
    const { replica, count } = await open(t, "synod/database", { restore: last, dataDir: restoredDir });
    assert.equal(await count(), 1);

    await replica.close();
    const pages = join(
      restoredDir,
      "database",
      readdirSync(join(restoredDir, "database")).find((name) => name.endsWith(".pages"))!,
    );
    writeFileSync(pages, readFileSync(pages).fill(7, 5000, 5010));
    await assert.rejects(snapshot("save", newFile(), "--data-dir", restoredDir), /its state is damaged; use/);
  });

  test("mistakes are refused, and leave no file", async (t) => {
    const { from, backup } = await withPast(t, "state machine");
    const usual = { from, to: newFile(), until: "latest", machine: () => jsonMachine(counter()) };
    for (const [options, error] of [
      [{ machine: jsonMachine(counter(2)) }, /gives another state than the cluster had/],
      [{ until: "1d" }, /the archive begins later. The nearest that can be reached:\n.*\(slot \d+\)/],
      [{ until: "2999-01-01 00:00Z" }, /has not come that far/],
      [{ untilSlot: 3 }, /either until or untilSlot/],
      [{ to: backup }, /exists: remove it/],
      [{ from: scratchFolder() }, /has no archived log.*the option dataDir/],
    ] as const)
      await assert.rejects(rewind({ ...usual, ...options }), error);
    await assert.rejects(snapshot("rewind", from, usual.to, "--until=latest"), /only its own program/);
    assert.deepEqual(readdirSync(dirname(usual.to)), []);
    const sharded = { shards: 2, backups: { to: from, logEveryMs: 1000 } };
    await assert.rejects(open(t, "synod/objects", sharded), /logEveryMs does not work with several shards/);
  });
});
