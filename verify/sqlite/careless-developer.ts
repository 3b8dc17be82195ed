// One run with a developer who deploys whatever a merge has left, calls new commands at once, and rolls back.
// Rule: acknowledged data stays as it was. A release either works, or the cluster says at once what is wrong with it,
// and then the release before it or a corrected one works.
//
// The developer also edits, squashes and batches migrations, checks out other line ends, changes an SQL function, and
// restarts a replica after `ANALYZE`. The rows must be those of plain SQLite running each migration once.

import assert from "node:assert/strict";
import { MachineMismatch, Unavailable } from "../../src/index.js";
import { type TestCluster, testCluster } from "../../src/testing/index.js";
import { Dice } from "../dice.js";
import { injects } from "../search/current-run.js";
import { Reference } from "./reference.js";
import {
  ASSIGN_TASKS,
  drawWrite,
  FIRST_RELEASE,
  FIRST_ROWS,
  type Migration,
  type MigrationKind,
  migrationOf,
  programOf,
  type Release,
  WORDS,
} from "./releases.js";

export const HABITS = [
  "a developer merges a migration before one that has run",
  "a developer edits a migration that has run",
  "a developer removes or squashes migrations",
  "a developer checks out other line ends",
  "a developer puts several migrations into one release",
  "a developer calls a new command at once",
  "a developer rolls back",
  "a developer changes an SQL function",
  "a developer restarts a replica after ANALYZE",
] as const;
type Habit = (typeof HABITS)[number];

const IDS = [1, 2, 3];
const HABITS_PER_RUN = 4;
/** Longer than the replicas need to agree on a version, and to commit. */
const RAISE_MS = 4000;
const SUCCEEDING: readonly MigrationKind[] = ["bonus", "purge", "rebuild", "analyze", "dropIndex", "table"];

export class CarelessDeveloper {
  readonly reached = new Set<Habit>();
  readonly #seed: number;
  readonly #dice: Dice;
  readonly #reference = new Reference();
  #world!: TestCluster<ReturnType<ReturnType<typeof programOf>>>;
  /** The last one that has worked. */
  #release = FIRST_RELEASE;
  #faults: string[] = [];
  #lastNumber = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.#dice = new Dice(seed);
  }

  /** `habits`: those to choose from. */
  async run(habits: readonly Habit[] = HABITS): Promise<void> {
    try {
      this.#world = await testCluster({ machine: programOf(this.#release), seed: this.#seed });
      assert.ok(this.#reference.migrate(this.#release.migrations));
      await this.#write(FIRST_ROWS);
      await this.#deploy(this.#withMore(this.#draw(["bonus"])));
      for (let i = 0; i < HABITS_PER_RUN; i += 1) await this.#indulge(this.#dice.pick(habits));
    } finally {
      this.#reference.close();
      await this.#world?.close();
    }
  }

  async #indulge(habit: Habit): Promise<void> {
    if (!injects(habit)) return;
    const actions: Record<Habit, () => Promise<void>> = {
      "a developer merges a migration before one that has run": () => this.#merge(),
      "a developer edits a migration that has run": () => this.#edit(),
      "a developer removes or squashes migrations": () => this.#removeOrSquash(),
      "a developer checks out other line ends": () => this.#changeLineEnds(),
      "a developer puts several migrations into one release": () => this.#batch(),
      "a developer calls a new command at once": () => this.#callAtOnce(),
      "a developer rolls back": () => this.#rollBack(),
      "a developer changes an SQL function": () => this.#changeFunction(),
      "a developer restarts a replica after ANALYZE": () => this.#restartAfterAnalyze(),
    };
    try {
      await actions[habit]();
      await this.#work();
      await this.#compareRows();
    } catch (cause) {
      throw new Error(`${habit}: ${(cause as Error).message}`, { cause });
    }
    this.reached.add(habit);
  }

  async #merge(): Promise<void> {
    const merged = this.#draw();
    const { migrations } = this.#release;
    const at = 1 + this.#dice.below(migrations.length - 1);
    await this.#deployWrong([...migrations.slice(0, at), merged, ...migrations.slice(at)]);
    await this.#deploy(this.#withMore(merged));
  }

  async #edit(): Promise<void> {
    const migrations = [...this.#release.migrations];
    const at = this.#dice.below(migrations.length);
    const addition = this.#draw(["bonus"]);
    migrations[at] = { ...migrations[at]!, sql: `${migrations[at]!.sql};\n${addition.sql}` };
    await this.#deployWrong(this.#dice.chance(0.5) ? migrations : [...migrations, this.#draw()]);
    await this.#deploy(this.#withMore(addition));
  }

  async #removeOrSquash(): Promise<void> {
    const [first, second, ...rest] = this.#release.migrations;
    const kept = this.#dice.chance(0.5) ? first! : { ...first!, sql: `${first!.sql};\n${second!.sql}` };
    const added = Array.from({ length: this.#dice.below(3) }, () => this.#draw(["bonus"]));
    await this.#deployWrong([kept, ...rest, ...added]);
  }

  async #changeLineEnds(): Promise<void> {
    const next = this.#withMore(this.#draw());
    const migrations = next.migrations.map((migration) => ({
      ...migration,
      sql: `\ufeff${migration.sql.replaceAll("\n", "\r\n")}\r\n`,
    }));
    await this.#deploy(next, (id) => (id === 2 ? next : { ...next, migrations }));
  }

  async #batch(): Promise<void> {
    const kinds: MigrationKind[] = [...SUCCEEDING, "purge", "purge", "rebuild", "rebuild", "failing"];
    const batch = Array.from({ length: 2 + this.#dice.below(3) }, () => this.#draw(kinds));
    await this.#deploy(this.#withMore(...batch));
  }

  /** The command needs a new table, or only the new program. */
  async #callAtOnce(): Promise<void> {
    const dice = this.#dice;
    const hasTable = dice.chance(0.7);
    const migrations = hasTable ? [this.#draw(["table"])] : [];
    const sql = `INSERT INTO ${hasTable ? `extra_${this.#lastNumber}` : "notes"} VALUES ('early')`;
    const name = `command${this.#nextNumber()}`;
    const next = { ...this.#withMore(...migrations), commands: { ...this.#release.commands, [name]: sql } };
    const call = (id: number): Promise<unknown> =>
      this.#world.replica(id).propose(hasTable && dice.chance(0.4) ? { exec: sql } : (name as never));
    for (const id of IDS) {
      await this.#start(id, next);
      if (dice.chance(0.5)) await this.#world.replica(id).ready();
      if (id !== IDS.at(-1)) await assert.rejects(call(dice.pick(IDS.slice(0, id))), Unavailable);
    }
    await call(dice.pick(IDS));
    assert.ok(this.#reference.migrate(migrations));
    this.#reference.exec(sql);
    this.#release = next;
  }

  async #rollBack(): Promise<void> {
    const previous = this.#release;
    const next = this.#withMore(this.#draw());
    if (this.#dice.chance(0.5)) {
      await this.#deploy(next);
      return this.#deployWrong(previous.migrations);
    }
    const some = IDS.slice(this.#dice.below(2) + 1);
    for (const release of [next, previous]) {
      for (const id of some) await this.#start(id, release);
      await this.#work();
      await this.#world.sleep(RAISE_MS);
    }
  }

  async #changeFunction(): Promise<void> {
    const previous = this.#release;
    const spamWord = this.#dice.pick(WORDS.filter((word) => word !== previous.spamWord));
    this.#release = { ...previous, spamWord };
    for (const id of IDS) await this.#start(id, this.#release);
    await this.#work();
    await this.#compareRows();
    if (this.#dice.chance(0.5)) return;
    this.#release = previous;
    for (const id of IDS) await this.#start(id, previous);
  }

  async #restartAfterAnalyze(): Promise<void> {
    await this.#deploy(this.#withMore(this.#draw(["analyze"])));
    await this.#deploy(this.#withMore(this.#draw(["dropIndex", "dropIndex", "rebuild"])));
    await this.#start(this.#dice.pick(IDS), this.#release);
    await this.#write(ASSIGN_TASKS);
  }

  /** A rolling upgrade to a release that only adds migrations. If one fails on the rows, it is rolled back. */
  async #deploy(next: Release, checkoutOf = (_id: number): Release => next): Promise<void> {
    this.#faults = [];
    for (const id of IDS) {
      await this.#write(drawWrite(this.#dice));
      await this.#start(id, checkoutOf(id));
    }
    await this.#world.sleep(RAISE_MS);
    if (this.#reference.migrate(next.migrations.slice(this.#release.migrations.length))) {
      assert.doesNotMatch(this.#faults.join("\n"), /migration/);
      this.#release = next;
    } else {
      assert.match(this.#faults.join("\n"), /migration \d+ has failed/);
      await this.#compareRows();
      for (const id of IDS) await this.#start(id, this.#release);
    }
  }

  /** A rolling upgrade to migrations that do not continue the cluster's. It is rolled back once the cluster objects. */
  async #deployWrong(migrations: readonly Migration[]): Promise<void> {
    await this.#world.sleep(RAISE_MS);
    this.#faults = [];
    const upgraded: number[] = [];
    try {
      for (const id of IDS) {
        upgraded.push(id);
        await this.#start(id, { ...this.#release, migrations });
      }
      await this.#world.sleep(RAISE_MS);
      await this.#compareRows();
    } catch (error) {
      if (!(error instanceof MachineMismatch)) throw error;
      this.#faults.push(error.message);
    }
    assert.match(
      this.#faults.join("\n"),
      /migration \d+|start the newer program/,
      "nothing says what is wrong",
    );
    for (const id of upgraded) await this.#start(id, this.#release);
  }

  async #start(id: number, release: Release): Promise<void> {
    if (this.#dice.chance(0.3)) this.#world.crash(id);
    await this.#world.upgrade(id, programOf(release));
    this.#world.replica(id).on("fault", ({ text }) => this.#faults.push(text));
  }

  async #work(): Promise<void> {
    for (let i = 0; i < 6; i += 1) await this.#write(drawWrite(this.#dice));
  }

  async #write(sql: string): Promise<void> {
    await this.#world.replica(this.#dice.pick(IDS)).commands.exec(sql);
    this.#reference.exec(sql);
  }

  async #compareRows(): Promise<void> {
    const { migrations, spamWord } = this.#release;
    const extras = migrations.flatMap(({ sql }) => /extra_\d+/.exec(sql) ?? []);
    const tables = ["users", "sessions", "todos", "posts", "notes", ...extras];
    const comparisons = [
      ...tables.map((name) => `SELECT rowid, * FROM ${name} ORDER BY rowid`),
      "SELECT name FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND name <> '_synod' ORDER BY name",
    ].map((sql) => ({ sql, expected: this.#reference.rows(sql) }));
    comparisons.push({
      sql: "SELECT id FROM posts INDEXED BY spam WHERE is_spam(title) ORDER BY id",
      expected: this.#reference.rows(`SELECT id FROM posts WHERE title = '${spamWord}' ORDER BY id`),
    });
    for (const id of IDS) {
      const { queries } = this.#world.replica(id);
      for (const { sql, expected } of comparisons)
        assert.equal(await queries.rows(sql), expected, `replica ${id} has other rows for ${sql}`);
      assert.equal(await queries.version(), migrations.length, `replica ${id} has another version`);
    }
  }

  #withMore(...migrations: Migration[]): Release {
    return { ...this.#release, migrations: [...this.#release.migrations, ...migrations] };
  }

  #draw(kinds = SUCCEEDING): Migration {
    return migrationOf(this.#dice.pick(kinds), this.#nextNumber());
  }

  #nextNumber(): number {
    this.#lastNumber += 1;
    return this.#lastNumber;
  }
}
