// One run: the same random commands, queries and migrations on SQLite alone and on a simulated cluster, whose replicas
// crash, are cut off, catch up from snapshots and are upgraded. Results, errors and rows must be equal. Then a careless
// developer gets a cluster of their own, and so do the sessions of `createDatabase`.

import assert from "node:assert/strict";
import { CommandRefused, OutcomeUnknown } from "../../src/index.js";
import { type SqlDatabase, sqliteMachine } from "../../src/sqlite/index.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import { type TestCluster, testCluster } from "../../src/testing/index.js";
import { Dice } from "../dice.js";
import { injects, trace } from "../search/current-run.js";
import { Alone } from "./alone.js";
import { CarelessDeveloper, HABITS } from "./careless-developer.js";
import { Schema } from "./schema.js";
import { SessionsRun } from "./sessions/run.js";
import { SESSION_SITUATIONS } from "./sessions/situations.js";
import {
  drawStatement,
  drawSteps,
  type Executor,
  runSteps,
  type Statement,
  type Step,
  textOf,
} from "./steps.js";

export const SITUATIONS = [
  "a deferred key is violated when a command ends",
  "a table has no ids left",
  "a table is rebuilt",
  "a migration fails on the rows",
  "a replica crashes",
  "a replica installs a snapshot",
  ...HABITS,
  ...SESSION_SITUATIONS,
] as const;
type Situation = (typeof SITUATIONS)[number];

const IDS = [1, 2, 3];
const ROUNDS = 3;
/** Longer than the replicas need to agree on a version. */
const RAISE_MS = 4000;

function executorOf(db: SqlDatabase): Executor {
  return {
    transaction: db.transaction,
    execute({ sql, values, isNamed, method }) {
      const named = Object.fromEntries(values.map((value, i) => [`p${i + 1}`, value]));
      const result = db
        .prepare(sql, { arrays: true, bigints: true })
        [method](...(isNamed ? [named] : values));
      return method === "run" ? (result as { changes: number }).changes : result;
    },
  };
}

const programOf = (migrations: readonly string[]) => () =>
  sqliteMachine({
    driver,
    migrations,
    commands: {
      steps: (db, steps: readonly Step[]) => runSteps(executorOf(db), steps),
      nothing: (_db, _padding: string) => {},
    },
    queries: {
      read: (db, statement: Statement) => textOf(executorOf(db).execute(statement)),
      version: (_db, _: undefined, { version }) => version,
    },
  });

async function outcomeOf(run: () => unknown): Promise<unknown> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof OutcomeUnknown) return error;
    return `failed: ${((error instanceof CommandRefused ? error.cause : error) as Error).message}`;
  }
}

class Run {
  readonly reached = new Set<Situation>();
  readonly alone = new Alone();
  readonly #dice: Dice;
  readonly #schema: Schema;
  readonly #migrations: string[];
  #world!: TestCluster<ReturnType<ReturnType<typeof programOf>>>;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
    this.#schema = new Schema(this.#dice);
    this.#migrations = [this.#schema.create()];
  }

  async all(seed: number): Promise<void> {
    assert.ok(this.alone.migrate(this.#migrations[0]!, false));
    this.#world = await testCluster({ machine: programOf([...this.#migrations]), seed });
    try {
      for (let round = 0; round < ROUNDS; round += 1) {
        await this.#work(IDS, 10);
        await this.#withoutOne();
        await this.#upgrade();
        await this.#compareRows();
      }
    } finally {
      await this.#world.close();
    }
  }

  async #work(ids: readonly number[], commands: number): Promise<void> {
    const dice = this.#dice;
    for (let i = 0; i < commands; i += 1) {
      // A replica executes the commands of one turn together, and in their order.
      const replica = this.#world.replica(dice.pick(ids));
      const burst = Array.from({ length: dice.pick([1, 1, 1, 6]) }, () => drawSteps(dice, this.#schema));
      const outcomes = await Promise.all(
        burst.map((steps) => outcomeOf(() => replica.commands.steps(steps))),
      );
      for (const [at, steps] of burst.entries()) {
        const found = outcomes[at];
        trace?.(`${literalsOf(steps)}: ${found}`);
        const expected = await outcomeOf(() => this.alone.command(steps));
        // A replica that has needed a snapshot lacks the result. The rows still show whether the command has run.
        if (found instanceof OutcomeUnknown) continue;
        assert.deepEqual(found, expected, `${found} instead of ${expected}: ${literalsOf(steps)}`);
        if (this.alone.hasFailedAtCommit) this.reached.add("a deferred key is violated when a command ends");
        if (/is full/.test(String(found))) this.reached.add("a table has no ids left");
      }
      if (dice.chance(0.3)) await this.#compare(dice.pick(ids), drawStatement(dice, this.#schema, false));
      // Replicas commit four times a second.
      if (dice.chance(0.1)) await this.#world.sleep(300);
    }
  }

  async #compare(id: number, statement: Statement): Promise<void> {
    const expected = await outcomeOf(() => textOf(this.alone.execute(statement)));
    const found = await outcomeOf(() => this.#world.replica(id).queries.read(statement));
    assert.equal(found, expected, `replica ${id} has ${found} instead of ${expected}: ${statement.literal}`);
  }

  async #withoutOne(): Promise<void> {
    const dice = this.#dice;
    const world = this.#world;
    const away = dice.pick(IDS);
    const others = IDS.filter((id) => id !== away);
    const crashes = dice.chance(0.6);
    if (!injects(`replica ${away} ${crashes ? "crashes" : "is cut off"}`)) return;
    if (crashes) world.crash(away);
    else world.cut([away], others);
    await this.#work(others, 8);
    // The others then remove from their logs what it has missed.
    if (dice.chance(0.3)) {
      for (let i = 0; i < 12; i += 1) await world.replica(others[0]!).commands.nothing("x".repeat(4000));
      await world.sleep(1000);
    }
    if (crashes) await world.restart(away);
    else world.heal();
    await world.settled();
    if (crashes) this.reached.add("a replica crashes");
    if (world.replica(away).status().counters.snapshotsInstalled! > 0)
      this.reached.add("a replica installs a snapshot");
  }

  async #upgrade(): Promise<void> {
    const dice = this.#dice;
    const world = this.#world;
    const { sql, rebuilds, undo } = this.#schema.change();
    trace?.(`a release with ${sql}`);
    const next = programOf([...this.#migrations, sql]);
    for (const id of IDS) {
      await this.#work(IDS, 2);
      if (dice.chance(0.5)) world.crash(id);
      await world.upgrade(id, next);
    }
    const succeeds = this.alone.migrate(sql, rebuilds);
    if (succeeds) this.#migrations.push(sql);
    await world.sleep(RAISE_MS);
    assert.equal(
      await world.replica(1).queries.version(),
      this.#migrations.length,
      `the version after ${sql}`,
    );
    if (succeeds && rebuilds) this.reached.add("a table is rebuilt");
    if (succeeds) return;
    this.reached.add("a migration fails on the rows");
    undo();
    for (const id of IDS) await world.upgrade(id, programOf([...this.#migrations]));
  }

  async #compareRows(): Promise<void> {
    const tables = [...this.#schema.tables.map(({ name }) => name), "log", "words"];
    const all = [
      ...tables.map((name) => `SELECT * FROM ${name} ORDER BY 1`),
      "SELECT name, sql FROM sqlite_schema WHERE name <> '_synod' ORDER BY name",
    ];
    for (const id of IDS)
      for (const sql of all)
        await this.#compare(id, { sql, literal: sql, values: [], isNamed: false, method: "all" });
  }
}

function literalsOf(steps: readonly Step[]): string {
  return steps.map((step) => ("steps" in step ? `{ ${literalsOf(step.steps)} }` : step.literal)).join("; ");
}

export async function runSqlite(seed: number): Promise<{ failure: Error | null; reached: Set<Situation> }> {
  const run = new Run(seed);
  try {
    await run.all(seed);
    const developer = new CarelessDeveloper(seed);
    await developer.run();
    const sessions = new SessionsRun(seed);
    await sessions.run();
    return { failure: null, reached: new Set([...run.reached, ...developer.reached, ...sessions.reached]) };
  } catch (error) {
    return { failure: error as Error, reached: run.reached };
  } finally {
    run.alone.close();
  }
}
