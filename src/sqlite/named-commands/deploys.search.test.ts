// Releases whose migrations were merged, edited, renamed or batched, and commands that come before their version.
// `npm run sim -- sqlite` combines many more.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { SINCE } from "../../base/protocol-versions.js";
import { testCluster } from "../../testing/index.js";
import {
  type AnySql,
  anySql,
  column,
  execute,
  opened,
  prismaFolder,
  raiseVersion,
} from "../machines-for-tests.js";

const META = Uint8Array.of(7);
const USERS = `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT, credit DEFAULT 0);
  CREATE TABLE sessions (user REFERENCES users ON DELETE CASCADE); CREATE TABLE unused (a)`;
const ROWS = "INSERT INTO users (name) VALUES ('ann'), ('eve'); INSERT INTO sessions VALUES (1), (2)";
const BONUS = "UPDATE users SET credit = credit + 5";
const TAGS = "CREATE TABLE tags (name)";
const selected = (machine: AnySql, sql: string) => column(machine.query({ all: sql }));

/** The data directory of a replica that has run these releases, and got its rows with the first. */
async function deployed(
  releases: readonly (readonly string[] | string)[],
  protocolVersion = 7,
): Promise<string> {
  const folder = scratchFolder();
  for (const [index, migrations] of releases.entries()) {
    const machine = await opened(anySql(migrations), folder);
    machine.durable.useProtocol!(protocolVersion);
    if (protocolVersion >= SINCE.manifest) raiseVersion(machine);
    else machine.apply(machine.decode(machine.control!.first!.command()), 1);
    if (index === 0) execute(machine, { exec: ROWS });
    await machine.durable.commit(index + 1, META);
    await machine.durable.close();
  }
  return folder;
}

describe("a migration is known by what it is", () => {
  const FIRST = { "1_init": USERS };
  const SECOND = { ...FIRST, "3_bonus": BONUS };

  test("a program that would run one twice or skip one does not start, and says why", async () => {
    const folder = await deployed([prismaFolder(FIRST), prismaFolder(SECOND)]);
    const wrong: [Record<string, string>, RegExp][] = [
      [{ ...SECOND, "2_tags": TAGS }, /migration 2 \(2_tags\) comes before migration 3 \(3_bonus\)/],
      [{ ...FIRST, "4_tags": TAGS }, /has run migration 2 \(3_bonus\), which this program lacks/],
      [{ ...FIRST, "3_bonus": `${BONUS}0`, "4_tags": TAGS }, /migration 2 \(3_bonus\) differs/],
      [{ "0_squashed": `${USERS}; ${BONUS}` }, /put back the migrations that were removed or squashed/],
      [{ "0_squashed": `${USERS}; ${BONUS}`, "4_tags": TAGS }, /has run migration 1 \(1_init\), which/],
    ];
    for (const [migrations, message] of wrong)
      await assert.rejects(opened(anySql(prismaFolder(migrations)), folder), {
        code: "MACHINE_MISMATCH",
        message,
      });

    const renamed = { "1_first": `-- the tables\r\n${USERS}`, "2_gift": BONUS, "4_tags": TAGS };
    const machine = await opened(anySql(prismaFolder(renamed)), folder);
    raiseVersion(machine);
    assert.deepEqual(selected(machine, "SELECT credit FROM users"), [5, 5]);
    assert.deepEqual(selected(machine, "SELECT * FROM tags"), []);
    await machine.durable.close();
  });

  test("so it is in a cluster of 0.4.0, which has only recorded its first state", async () => {
    const folder = await deployed([[USERS, BONUS]], SINCE.plainSqlite);
    const machine = await opened(anySql([USERS, TAGS, BONUS]), folder);
    assert.equal(machine.control!.manifest!.isUsed(SINCE.manifest), false);
    assert.throws(() => machine.control!.raise(3), /migration 2 comes before migration 3/);
    await machine.durable.close();
  });

  test("a replay runs the SQL that is in the log, whatever the program has", async () => {
    const folder = await deployed([[USERS]]);
    const leader = await opened(anySql([USERS, BONUS]), folder);
    const raise = leader.control!.raise(2);
    await leader.durable.close();
    const edited = await opened(anySql([USERS, `${BONUS}00`]), folder);
    edited.apply(edited.decode(raise), 2);
    assert.deepEqual(selected(edited, "SELECT credit FROM users"), [5, 5]);
    assert.match(
      edited.control!.first!.complaint()!,
      /migration 2 differs from the one that the cluster has run/,
    );
    await edited.durable.close();
  });

  test("one that fails on a row written after its dry run leaves the old version in force", async () => {
    const machine = await opened(
      anySql([USERS, "CREATE UNIQUE INDEX names ON users (name)"]),
      await deployed([[USERS]]),
    );
    const raise = machine.control!.raise(2);
    execute(machine, { exec: "INSERT INTO users (name) VALUES ('ann')" });
    assert.throws(() => machine.apply(machine.decode(raise), 2), {
      name: "Error",
      message: /2 has failed \(UNIQUE/,
    });
    assert.equal(machine.control!.inForce(), 1);
    await machine.durable.close();
  });

  test("one that is too large for the log runs from the program, if that has the same", async () => {
    const large = (letter: string) => `UPDATE users SET name = '${letter.repeat(5 << 20)}' WHERE id = 1`;
    const folder = await deployed([[USERS]]);
    const leader = await opened(anySql([USERS, large("a")]), folder);
    const raise = leader.control!.raise(2);
    assert.ok(raise.length < 1000);
    leader.apply(leader.decode(raise), 2);
    assert.deepEqual(selected(leader, "SELECT length(name) FROM users"), [5 << 20, 3]);
    await leader.durable.close();
    const other = await opened(anySql([USERS, large("b")]), folder);
    assert.throws(() => other.apply(other.decode(raise), 2), {
      code: "MACHINE_MISMATCH",
      message: /as it was/,
    });
    await other.durable.close();
  });
});

describe("migrations that need foreign keys on and off in one release", () => {
  const REPLACE = "DELETE FROM users WHERE name = 'eve'; INSERT INTO users (name) VALUES ('admin')";
  const BATCH = [USERS, REPLACE, "DROP TABLE unused"];
  const OWNERS = "SELECT name FROM sessions JOIN users ON id = user ORDER BY id";

  test("each gets what it needs", async () => {
    const folder = await deployed([[USERS], BATCH]);
    assert.deepEqual(readdirSync(join(folder, "sqlite")), ["state-1.db"]);
    const machine = await opened(anySql(BATCH), folder);
    assert.deepEqual(selected(machine, OWNERS), ["ann"]);
    await machine.durable.close();
  });

  test("none takes effect if the last one fails", async () => {
    const machine = await opened(
      anySql([...BATCH, "CREATE UNIQUE INDEX names ON users (name)"]),
      await deployed([[USERS]]),
    );
    const raise = machine.control!.raise(4);
    execute(machine, { exec: "INSERT INTO users (name) VALUES ('ann')" });
    assert.throws(() => machine.apply(machine.decode(raise), 2), /migration 4 has failed/);
    await machine.durable.commit(2, META);
    assert.deepEqual(selected(machine, OWNERS), ["ann", "eve"]);
    assert.deepEqual(selected(machine, "SELECT * FROM unused"), []);
    await machine.durable.close();
  });

  test("they wait while a member may run 0.4.0", async () => {
    const machine = await opened(anySql(BATCH), await deployed([[USERS]], SINCE.plainSqlite));
    assert.throws(() => machine.control!.raise(3), /first run Synod 0.5.0 or later on all replicas/);
    await machine.durable.close();
  });
});

test("a migration learns nothing of the one before it in the same release", async () => {
  const migrations = [USERS, ROWS, "INSERT INTO unused VALUES (last_insert_rowid())"];
  const machine = await opened(anySql(migrations), await deployed([[USERS], migrations]));
  assert.deepEqual(selected(machine, "SELECT * FROM unused"), [0]);
  await machine.durable.close();
});

test("a command that needs a new table waits for it, and is refused before the log if it does not come", async () => {
  const world = await testCluster({ machine: () => anySql([USERS]) });
  const tag = (id: number) => world.replica(id).commands.exec("INSERT INTO tags VALUES ('new')");
  for (const id of [1, 2]) await world.upgrade(id, () => anySql([USERS, TAGS]));
  await world.replica(1).commands.exec(ROWS);
  await assert.rejects(tag(1), {
    code: "UNAVAILABLE",
    message: /"exec" needs version 2.*no such table: tags/,
  });
  assert.doesNotMatch(world.history(), /tags/);
  await assert.rejects(world.replica(1).commands.exec("DELETE FROM typo"), { code: "COMMAND_REFUSED" });
  await Promise.all([tag(2), world.upgrade(3, () => anySql([USERS, TAGS]))]);
  assert.deepEqual(column(await world.replica(3).queries.all("SELECT * FROM tags")), ["new"]);
  assert.deepEqual(column(await world.replica(3).queries.all("SELECT name FROM users")), ["ann", "eve"]);
  await world.close();
});

describe("a restart changes no result", () => {
  test("after a migration has changed what the query planner knows", async () => {
    const first = `${USERS}; CREATE INDEX by_name ON users (name); CREATE TABLE tasks (title); CREATE TABLE todos (a, b)`;
    const tasks = `INSERT INTO tasks VALUES ${Array(50).fill("('task')").join()}; ANALYZE`;
    const folder = await deployed([[first], [first, tasks]]);
    const program = () => anySql([first, tasks, "DROP INDEX by_name"]);
    const plan = { all: "EXPLAIN QUERY PLAN SELECT users.id, tasks.rowid FROM tasks, users" };
    const running = await opened(program(), folder);
    raiseVersion(running);
    const before = running.query(plan);
    await running.durable.commit(3, META);
    await running.durable.close();
    const restarted = await opened(program(), folder);
    assert.deepEqual(restarted.query(plan), before);
    await restarted.durable.close();
  });

  test("a command cannot change that, but can read it", () => {
    const machine = anySql([`${USERS}; ANALYZE`]);
    for (const sql of ["DELETE FROM sqlite_stat1", `UPDATE OR IGNORE main."sqlite_stat1" SET stat = '1'`])
      assert.throws(() => execute(machine, { exec: sql }), /change them in a migration/);
    execute(machine, { exec: "INSERT INTO unused SELECT stat FROM sqlite_stat1" });
  });
});

test("a default that no command can use, and another order than Prisma's, are reported at the start", async () => {
  const faults: string[] = [];
  const folder = prismaFolder({
    "20260301_tags": TAGS,
    "20260301120000_visits": "CREATE TABLE visits (day DEFAULT (date('now', 'localtime')))",
  });
  await (await opened(anySql(folder), scratchFolder(), faults)).durable.close();
  assert.match(faults.join(), /table visits would make writes fail.*20260301_tags runs later/);
});
