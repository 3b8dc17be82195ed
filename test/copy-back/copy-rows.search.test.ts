// Random schemas, mistakes, later writes and writes just before the lock, against an oracle. `SEED` picks the runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { countOf } from "../../src/cli/copy-back/report.js";
import { type TestDatabase, TestDatabases } from "../../src/cli/copy-back/rows/databases-for-tests.js";
import { quoted } from "../../src/sql/text/quoted.js";
import { Dice } from "../../verify/dice.js";
import { SEED } from "../support/seeded.js";
import { assertIntact, emptying, rebuilding } from "./indexes.js";
import { type Contents, expectedContents, type Row } from "./oracle.js";
import {
  type DrawnTable,
  drawCondition,
  drawDelete,
  drawInsert,
  drawSchema,
  drawTables,
  drawUpdate,
  drawWrite,
} from "./schemas.js";

const RUNS = 12;
const SCHEMA = "SELECT name, sql FROM sqlite_schema WHERE name <> 'sqlite_sequence' ORDER BY name";
const TRIGGERED = "SELECT count(*) FROM audit";

async function tryWrite(database: TestDatabase, sql: string): Promise<void> {
  const { error } = await database.attempt(sql);
  if (error !== null) assert.match(error.message, /constraint failed|no such table/);
}

/** Leaves out `spare`, which may be dropped. */
async function rowsOf(database: TestDatabase, { name }: DrawnTable, where = "true"): Promise<Row[]> {
  const info = await database.run(`PRAGMA table_xinfo(${quoted(name)})`);
  const columns = info.map(([, column]) => String(column)).filter((column) => column !== "spare");
  if (columns.length === 0) return [];
  const values = columns
    .map(quoted)
    .map((one) => `typeof(${one}), iif(typeof(${one}) = 'text', CAST(${one} AS BLOB), ${one})`);
  const rows = await database.run(`SELECT ${values} FROM ${quoted(name)} WHERE ${where}`);
  return rows.map((row) =>
    Object.fromEntries(
      columns.map((column, i) => {
        const value = row[2 * i + 1];
        const content = value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value;
        return [column, value === null ? null : `${row[2 * i]} ${content}`];
      }),
    ),
  );
}

async function contentsOf(database: TestDatabase, tables: readonly DrawnTable[]): Promise<Contents> {
  const contents = new Map<DrawnTable, Row[]>();
  for (const table of tables) contents.set(table, await rowsOf(database, table));
  return contents;
}

function linesOf(contents: Contents): string[] {
  return [...contents]
    .flatMap(([{ name }, rows]) => rows.map((row) => JSON.stringify([name, { added: "integer 7", ...row }])))
    .sort();
}

async function fill(dice: Dice, databases: TestDatabases, tables: readonly DrawnTable[]): Promise<void> {
  const writes = Array.from({ length: 16 * tables.length }, () =>
    (dice.chance(0.8) ? drawInsert : drawUpdate)(dice, dice.pick(tables)),
  );
  await databases.reset(`${drawSchema(dice, tables)} ${writes.join(";")}`);
}

async function run(dice: Dice, databases: TestDatabases): Promise<void> {
  const { live } = databases;
  const tables = drawTables(dice);
  await fill(dice, databases, tables);
  const parents = tables.flatMap(({ references }) => references.map(({ parent }) => parent));
  const victim = dice.pick([...tables, ...parents]);
  const isDropped = dice.chance(0.15);
  const writeSome = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i += 1) await tryWrite(live, drawWrite(dice, dice.pick([victim, ...tables])));
  };
  for (const drawMistake of [drawUpdate, drawDelete])
    if (dice.chance(0.85)) await tryWrite(live, drawMistake(dice, victim));
  await writeSome(dice.below(14));
  for (const { name } of tables.filter((table) => table !== victim || !isDropped)) {
    if (dice.chance(0.2)) await live.run(`ALTER TABLE ${quoted(name)} DROP spare`);
    if (dice.chance(0.2))
      await live.run(
        `ALTER TABLE ${quoted(name)} ADD added INT DEFAULT 7; UPDATE ${quoted(name)} SET added = 8`,
      );
  }
  const schema = await live.run(SCHEMA);
  for (const { search } of tables) await live.run(rebuilding(search));
  if (isDropped)
    await live.run(
      `PRAGMA foreign_keys = OFF; DROP TABLE ${quoted(victim.name)}; PRAGMA foreign_keys = ON; ${emptying(victim.search)}`,
    );

  const named = tables.filter((table) => table === victim || dice.chance(0.3));
  const options = {
    tables: named.map(({ name }) => name),
    where: dice.chance(0.3) ? drawCondition(dice) : undefined,
    overwrite: dice.chance(0.6) && named.every(({ kind }) => kind !== "none"),
    trustIds: tables.filter(() => dice.chance(0.3)).map(({ name }) => name),
    pageRows: dice.pick([2, 5, 100]),
  };
  const backup = await contentsOf(databases.backup, tables);
  const selected = new Set<Row>();
  for (const table of named) {
    const matching = (await rowsOf(databases.backup, table, options.where)).map((row) => JSON.stringify(row));
    for (const row of backup.get(table)!) if (matching.includes(JSON.stringify(row))) selected.add(row);
  }
  const compared = await contentsOf(live, tables);
  const races = dice.pick([0, 6]);
  const plan =
    races > 0
      ? null
      : await databases.copy(
          { ...options, apply: false },
          databases.racing(() => assert.fail("a plan takes the lock")),
        );

  let locked = compared;
  let triggered = await live.text(TRIGGERED);
  const report = await databases.copy(
    options,
    databases.racing(async () => {
      await writeSome(races);
      for (const { search } of isDropped ? tables.filter((one) => one !== victim) : tables)
        await live.run(rebuilding(search));
      locked = await contentsOf(live, tables);
      triggered = await live.text(TRIGGERED);
    }),
  );
  const after = linesOf(await contentsOf(live, tables));
  assert.deepEqual(after, linesOf(expectedContents({ ...options, backup, selected, compared, locked })));
  assert.equal(countOf(report.groups, "insert"), after.length - linesOf(locked).length);
  assert.equal(await live.text(TRIGGERED), triggered);
  assert.deepEqual(await live.run(SCHEMA), schema);
  for (const { search } of tables) await assertIntact(live, search);
  // Dropping a table has left orphans, of which some may never have been in the backup.
  const orphans = await live.run("PRAGMA foreign_key_check");
  assert.deepEqual(
    orphans.filter(([child, , parent]) => !isDropped || parent !== victim.name || child === parent),
    [],
  );
  if (plan === null) return;
  assert.deepEqual(report, plan);
  await databases.copy(
    options,
    databases.racing(() => assert.fail("a second run takes the lock")),
  );
  assert.deepEqual(linesOf(await contentsOf(live, tables)), after);
}

test("rows come back as the oracle says", async (t) => {
  const databases = new TestDatabases();
  t.after(() => databases.close());
  for (let seed = (SEED - 1) * RUNS + 1; seed <= SEED * RUNS; seed += 1)
    await t.test(`run ${seed}`, () => run(new Dice(seed), databases));
});
