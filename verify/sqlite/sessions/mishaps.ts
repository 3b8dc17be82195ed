// What goes wrong in ordinary use, beside writers that must not notice: clients that count on their connection or give
// up, migrations that are slow or too large, and entries that cannot be applied as they were tried.
import assert from "node:assert/strict";
import { Failure, TestClient, TestStream } from "../../../src/sql/hrana/client-for-tests.js";
import { encodeEntry, type Step } from "../../../src/sqlite/create-database/machine/entry.js";
import type { DatabaseMachine } from "../../../src/sqlite/create-database/machine/machine.js";
import { type Runnable, statementOf } from "../../../src/sqlite/create-database/statements/statement.js";
import { TIMEOUTS } from "../../../test/support/logged-sql-cluster.js";
import type { Stage } from "./clients.js";
import type { Situation } from "./situations.js";

const IDS = [1, 2, 3];
const PER_RUN = 2;
/** No such row may ever be committed. */
const WRONG = "INSERT INTO marks (name) VALUES ('wrong')";
const RIGHT = "INSERT INTO marks (name) VALUES ('right')";

/** Happens on replica `id`, while another one writes. */
type Mishap = (stage: Stage, id: number) => Promise<void>;

export async function stageMishaps(stage: Stage, hasOneEngine: boolean): Promise<void> {
  const { dice, world, reach } = stage;
  const mishaps = new Map<Situation, Mishap>([
    ["a call counts on the one before it", countOnConnection],
    ["a stream outlives its replica", keepStream],
    ["clients give up in the queue", giveUp],
    ["a migration blocks its replica", migrateSlowly],
    ["a replica lacks room for a migration", lackRoom],
    ["a violated key is dropped", dropDeferredKey],
  ]);
  if (hasOneEngine) mishaps.set("a damaged replica proposes an entry", proposeFromDamage);
  await world.client(1).execute("CREATE TABLE marks (id INTEGER PRIMARY KEY, name NOT NULL)");
  for (let i = 0; i < PER_RUN; i += 1) {
    const situation = dice.choose("mishap", [...mishaps.keys()]);
    const mishap = mishaps.get(situation)!;
    const id = dice.pick(IDS);
    const other = dice.pick(IDS.filter((each) => each !== id));
    let isOver = false;
    const write = async (): Promise<void> => {
      for (; !isOver; await world.sleep(dice.below(400))) await world.client(other).execute(RIGHT);
    };
    await Promise.all([
      write(),
      mishap(stage, id).finally(() => {
        isOver = true;
      }),
    ]);
    // Each replica commits to its file meanwhile.
    await world.sleep(600);
    for (const each of IDS)
      assert.deepEqual(
        await world.client(each).rows("SELECT name FROM marks WHERE name <> 'right'"),
        [],
        `leavesNothing: ${situation}`,
      );
    reach(situation);
  }
}

async function countOnConnection({ dice, world }: Stage, id: number): Promise<void> {
  const statements = dice.pick([
    ["BEGIN"],
    ["SAVEPOINT a"],
    ["BEGIN IMMEDIATE", WRONG],
    ["PRAGMA foreign_keys = OFF"],
    ["PRAGMA foreign_keys = 0", "PRAGMA journal_mode = WAL"],
    ["INSERT INTO marks (name) VALUES (last_insert_rowid())"],
    ["BEGIN", "INSERT INTO marks (name) VALUES (changes())", "COMMIT"],
  ]);
  const requests = dice.pick<object[]>([
    statements.map((sql) => ({ type: "execute", stmt: { sql } })),
    [{ type: "sequence", sql: statements.join(";") }],
    [{ type: "batch", batch: { steps: statements.map((sql) => ({ stmt: { sql } })) } }],
  ]);
  if (dice.chance(0.5)) requests.push({ type: "get_autocommit" });
  const request = JSON.stringify({ requests: [...requests, { type: "close" }] });
  const { body } = await world.client(id).send("/v3/pipeline", request);
  assert.ok(body.includes('"code":"SQLITE_AUTH"'), `refusesCarryOver: ${request} gives ${body}`);
}

async function keepStream({ dice, world }: Stage, id: number): Promise<void> {
  const open = (): TestStream => new TestStream((path, body) => world.client(id).send(path, body));
  const idle = open();
  const writer = open();
  const keys = BigInt(dice.below(2));
  const { rowid } = await idle.execute(RIGHT);
  await idle.execute(`PRAGMA foreign_keys = ${keys}`);
  await writer.execute("BEGIN");
  world.crash(id);
  await world.cluster.start(id);
  assert.deepEqual(
    (await idle.execute("SELECT last_insert_rowid()")).rows,
    [[rowid]],
    "keepsStream: its rowid",
  );
  assert.deepEqual((await idle.execute("PRAGMA foreign_keys")).rows, [[keys]], "keepsStream: its pragma");
  for (const sql of [WRONG, "COMMIT"])
    await assert.rejects(writer.execute(sql), { code: "STREAM_EXPIRED" }, "a lost transaction goes on");
}

async function giveUp({ dice, world }: Stage, id: number): Promise<void> {
  const holder = await world.client(dice.pick(IDS)).begin();
  for (let i = 0; i < 4; i += 1) {
    const gone = new AbortController();
    const client = new TestClient((path, body) => world.client(id).send(path, body, gone.signal));
    const requests = dice
      .pick([["BEGIN", WRONG], [WRONG]])
      .map((sql) => ({ type: "execute", stmt: { sql } }));
    await Promise.all([
      assert.rejects(client.stream().pipeline(...requests), Failure, "leavesQueue: it has got its turn"),
      world.sleep(dice.below(200)).then(() => gone.abort()),
    ]);
  }
  await holder.execute("COMMIT");
}

/** Virtual time stands still while SQL runs. To the others, a blocked process looks like one that is cut off. */
async function migrateSlowly({ dice, world }: Stage, id: number): Promise<void> {
  const client = world.client(id);
  // If an earlier cut has swallowed an answer, the replica believes that it has the lock until its question expires.
  await world.sleep(world.replica(id).options.requestTimeoutMs);
  const block = async (mostMs: number): Promise<void> => {
    world.cluster.cut([[id], IDS.filter((each) => each !== id)]);
    await world.sleep(dice.below(mostMs));
    world.cluster.heal();
  };
  if (dice.chance(0.5)) {
    return world.exclusively(id, async () => {
      await client.execute(RIGHT);
      await block(TIMEOUTS.busyTimeoutMs / 2);
      await client.execute(RIGHT);
    });
  }
  const stream = await client.begin();
  for (const sql of ["CREATE TABLE copied (id)", "INSERT INTO copied SELECT id FROM marks"])
    await stream.execute(sql);
  await block(TIMEOUTS.idleTransactionMs - 1000);
  for (const sql of ["DROP TABLE copied", "COMMIT"]) await stream.execute(sql);
}

async function lackRoom({ dice, world }: Stage, id: number): Promise<void> {
  const { durable } = world.replica(dice.pick(IDS)).machine as DatabaseMachine;
  const { room } = durable;
  durable.room = () => 4096;
  await assert.rejects(
    world.client(id).batch([WRONG], false),
    { code: "SQLITE_FULL" },
    "a migration is accepted without room",
  );
  durable.room = room;
}

async function dropDeferredKey(stage: Stage, id: number): Promise<void> {
  const { dice, world } = stage;
  const client = world.client(id);
  const migration = [
    "CREATE TABLE teams (id INTEGER PRIMARY KEY)",
    "CREATE TABLE players (name, team REFERENCES teams DEFERRABLE INITIALLY DEFERRED)",
    `INSERT INTO players VALUES ${Array(1 + dice.below(9)).fill("('a', 1)")}`,
    "ALTER TABLE players DROP COLUMN team",
    "DROP TABLE players",
    "DROP TABLE teams",
  ];
  const last = (await client.batch([WRONG, ...migration])).at(-1);
  assert.ok(
    last instanceof Failure && last.code === "SQLITE_CONSTRAINT",
    "checksDroppedKey: it was committed",
  );
  // Synod 0.5.0 has proposed it if no other key was deferred.
  if ((await client.rows("SELECT 1 FROM sqlite_schema WHERE sql LIKE '%deferred%'")).length === 0)
    assert.ok(await proposeUntried(stage, id, migration), "appliesOldEntry: it was skipped");
}

/** Its trial has succeeded on rows that no other replica has. */
async function proposeFromDamage(stage: Stage, id: number): Promise<void> {
  const before = stage.dice.pick([WRONG, "DROP TABLE turns", "ALTER TABLE marks RENAME TO others"]);
  assert.equal(await proposeUntried(stage, id, [before, "INSERT INTO marks (name) VALUES (NULL)"]), false);
}

/** Resolves with whether the entry is applied. */
async function proposeUntried({ world }: Stage, id: number, statements: readonly string[]): Promise<boolean> {
  const replica = world.replica(id);
  const steps = statements.map(
    (sql): Step => ({
      kind: (statementOf(sql) as Runnable).kind,
      sql,
      values: [],
      now: 0,
      seed: null,
      fails: false,
    }),
  );
  const turn = await world.client(id).begin();
  const base = (replica.machine as DatabaseMachine).durable.state.commits;
  const isApplied = await replica.propose(
    encodeEntry({ base, hasForeignKeys: true, grows: true, transactions: [{ rowid: 0n, steps }] }),
  );
  await turn.close();
  return isApplied;
}
