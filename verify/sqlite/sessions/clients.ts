// What programs do with the database, careless ones included. Each notes in the history what it is told.

import assert from "node:assert/strict";
import {
  Failure,
  type Query,
  type Rows,
  type TestClient,
  type TestStream,
} from "../../../src/sql/hrana/client-for-tests.js";
import type { StoredValue } from "../../../src/sql/queries/stored-value.js";
import { splitScript } from "../../../src/sqlite/create-database/statements/statement.js";
import { CRASHED, type DatabaseCluster, TIMEOUTS } from "../../../test/support/logged-sql-cluster.js";
import type { Dice } from "../../dice.js";
import { trace } from "../../search/current-run.js";
import type { Schema } from "../schema.js";
import { drawStatement, literalOf, type Statement, textOf } from "../steps.js";
import { type Attempt, DONE, type History, isOfRows, marked, plain } from "./history.js";
import type { Situation } from "./situations.js";

/** With these, the client has learned nothing about the rows. */
const OF_CLUSTER = ["SQLITE_BUSY", "OUTCOME_UNKNOWN", "CLOSED", "STREAM_EXPIRED", CRASHED];
const IN_DOUBT = ["OUTCOME_UNKNOWN", CRASHED];
/** SQLite alone cannot repeat these, so it gets the values that the client has seen. */
const OF_THE_MOMENT = ["random()", "randomblob(3)", "CURRENT_TIMESTAMP", "unixepoch('subsec')", "changes()"];

export interface Stage {
  readonly world: DatabaseCluster;
  readonly dice: Dice;
  readonly schema: Schema;
  readonly history: History;
  /** Nothing disturbs the cluster, so no call may fail because of it. */
  isCalm: boolean;
  reach(situation: Situation): void;
}

export class Clients {
  readonly #stage: Stage;
  #lastMigrator = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** One piece of work on a replica that is running. */
  async act(id: number): Promise<void> {
    const { dice, world, isCalm } = this.#stage;
    const client = world.client(id);
    const some = (most: number): Statement[] =>
      Array.from({ length: 1 + dice.below(most) }, () => this.#draw(dice.chance(0.7)));
    const kind = dice.chooseWeighted("act", {
      single: 6,
      burst: 2,
      batch: 2,
      transaction: 7,
      reader: 3,
      schema: 1,
      long: 0.15,
    });
    if (kind === "single") await this.single(client, some(1)[0]!);
    else if (kind === "burst") await Promise.all(some(6).map((statement) => this.single(client, statement)));
    else if (kind === "batch") await this.batch(client, some(4));
    else if (kind === "schema") await this.#changeSchema(client);
    else if (kind === "reader") await this.#read(client);
    else if (kind === "long") await this.transaction(client, this.#manyInserts(), 0.02);
    else
      await this.transaction(client, this.#withSavepoints(some(5)), dice.pick([0, 1, 1, isCalm ? 20 : 400]));
  }

  #draw(writes: boolean): Statement {
    const { dice, schema } = this.#stage;
    if (dice.decide("usesLogTable", 0.1))
      return writes ? plain(`INSERT INTO log VALUES ('${"x".repeat(dice.below(900))}', 0)`) : LOG;
    const statement = drawStatement(dice, schema, writes);
    // When a table has no ids left, SQLite alone may end its transaction.
    if (statement.sql.includes("sqlite_sequence")) return this.#draw(writes);
    return { ...statement, method: writes && !statement.sql.includes("RETURNING") ? "run" : "all" };
  }

  #manyInserts(): Statement[] {
    this.#stage.reach("a long transaction runs beside others");
    return Array.from({ length: 130 }, (_, i) => plain(`INSERT INTO turns VALUES (${-1 - (i % 3)})`));
  }

  #withSavepoints(statements: readonly Statement[]): Statement[] {
    const { dice } = this.#stage;
    return statements.flatMap((statement) => {
      const name = dice.pick(["a", "b", "s0"]);
      const before = dice.weighted({ nothing: 12, savepoint: 4, back: 2, release: 1, moment: 3, rowid: 1 });
      if (before === "nothing") return [statement];
      const sql = {
        savepoint: `SAVEPOINT ${name}`,
        back: `ROLLBACK TO ${name}`,
        release: `RELEASE SAVEPOINT ${name}`,
        moment: `INSERT INTO log VALUES ('moment', ${dice.pick(OF_THE_MOMENT)}) RETURNING id`,
        rowid: "INSERT INTO log VALUES ('rowid', last_insert_rowid()) RETURNING id",
      }[before];
      return [plain(sql, sql.startsWith("INSERT") ? "all" : "run"), statement];
    });
  }

  async single(client: TestClient, statement: Statement): Promise<Rows | Failure> {
    const attempt = this.#stage.history.begin();
    const outcome = await client.execute(queryOf(statement, attempt)).catch(failureOf);
    this.#note(attempt, statement, outcome);
    this.#end(attempt, outcome);
    return outcome;
  }

  /** Resolves with whether it is known to be committed. */
  async batch(client: TestClient, statements: readonly Statement[], hasForeignKeys = true): Promise<boolean> {
    const attempt = this.#stage.history.begin(hasForeignKeys);
    const queries = statements.map((statement) => queryOf(statement, attempt));
    const outcomes = await client.batch(queries, hasForeignKeys).catch(failureOf);
    if (outcomes instanceof Failure)
      for (const statement of statements) this.#note(attempt, statement, outcomes);
    else
      for (const [i, outcome] of outcomes.slice(0, statements.length).entries())
        this.#note(attempt, statements[i]!, outcome);
    this.#end(attempt, outcomes instanceof Failure ? outcomes : outcomes.at(-1)!);
    return attempt.outcome === "committed";
  }

  /** `between` runs before the commit. Resolves with whether it is known to be committed. */
  async transaction(
    client: TestClient,
    statements: readonly Statement[],
    pauseMs: number,
    between?: () => Promise<void>,
  ): Promise<boolean> {
    const { dice, world, history, isCalm, reach } = this.#stage;
    const attempt = history.begin();
    const stream = await this.#begin(client, dice.pick(["BEGIN IMMEDIATE", "BEGIN DEFERRED"]));
    if (stream === null) return false;
    // It goes on after errors, also after those that have ended the transaction.
    for (const statement of statements) {
      await world.sleep(dice.next() * pauseMs);
      this.#note(attempt, statement, await stream.execute(queryOf(statement, attempt)).catch(failureOf));
    }
    await between?.();
    attempt.to = history.commits;
    const ending = between
      ? "commit"
      : dice.weighted({ commit: 16, rollback: 2, close: 1, abandon: isCalm ? 0 : 0.3 });
    if (ending === "abandon") {
      await world.sleep(TIMEOUTS.idleTransactionMs + 1);
      reach("a transaction is abandoned");
    }
    const last = ending === "rollback" ? "ROLLBACK" : ending === "close" ? "SELECT 1" : "COMMIT";
    const outcome = await stream.execute(last, { type: "close" }).catch(failureOf);
    assert.ok(
      ending !== "abandon" || outcome instanceof Failure,
      "endsAbandoned: it was committed after its time",
    );
    if (last === "COMMIT") this.#end(attempt, outcome);
    if (outcome instanceof Failure && outcome.code === "SQLITE_CONSTRAINT")
      reach("a deferred key is violated at a commit");
    return attempt.outcome === "committed";
  }

  async #begin(client: TestClient, how: string): Promise<TestStream | null> {
    const stream = await client.begin(how).catch(failureOf);
    if (!(stream instanceof Failure)) return stream;
    assert.ok(OF_CLUSTER.includes(stream.code), stream);
    this.#checkCalm(stream);
    return null;
  }

  async #read(client: TestClient): Promise<void> {
    const { dice, world, history, reach } = this.#stage;
    const attempt = history.begin();
    const stream = await this.#begin(client, "BEGIN TRANSACTION READONLY");
    if (stream === null) return;
    const statements = [this.#draw(false), this.#draw(false)];
    for (const statement of [...statements, ...statements]) {
      await world.sleep(dice.below(8));
      const outcome = await stream.execute(queryOf(statement, attempt)).catch(failureOf);
      if (outcome instanceof Failure && OF_CLUSTER.includes(outcome.code)) {
        if (outcome.code === "SQLITE_BUSY") reach("a read-only transaction loses its state");
        break;
      }
      this.#note(attempt, statement, outcome);
    }
    attempt.to = history.commits;
    await stream.close().catch(failureOf);
  }

  async #changeSchema(client: TestClient): Promise<void> {
    const { dice, schema, reach } = this.#stage;
    const { sql, rebuilds, undo } = schema.change();
    // It must leave no orphans. On a table with triggers, such as those of the digest, SQLite lets a row that mends one
    // violate another key.
    const statements = splitScript(sql.replace("WHERE id <> 1", "")).map((text) => plain(text));
    // With a savepoint, a later statement may take the change back.
    const isCommitted =
      rebuilds || dice.chance(0.4)
        ? await this.batch(client, statements, !rebuilds)
        : await this.transaction(
            client,
            this.#withSavepoints([...statements, this.#draw(true), this.#draw(false)]),
            2,
          );
    if (isCommitted)
      reach(
        rebuilds ? "a table is rebuilt without foreign keys" : "the schema changes beside open transactions",
      );
    else undo();
  }

  /** Like Drizzle's migrator on replicas that start together: it looks first, and writes later. */
  async migrateEverywhere(ids: readonly number[]): Promise<void> {
    const { world, dice, reach } = this.#stage;
    this.#lastMigrator += 1;
    const number = this.#lastMigrator;
    const migrate = async (client: TestClient): Promise<void> => {
      const found = await this.single(client, plain(`SELECT n FROM turns WHERE n = ${number}`, "all"));
      if (found instanceof Failure) throw found;
      if (found.rows.length > 0) return reach("a migrator finds that another one has had its turn");
      await world.sleep(dice.pick([5, 300]));
      const written = await this.single(client, plain(`INSERT INTO turns VALUES (${number})`));
      if (written instanceof Failure) throw written;
    };
    const start = (id: number, client = world.client(id)) => world.exclusively(id, () => migrate(client));
    // Any error that is about the cluster may end it.
    await Promise.all(
      ids.map((id) => start(id).catch((error) => this.#stage.isCalm && Promise.reject(error))),
    );
  }

  #note(attempt: Attempt, statement: Statement, outcome: Rows | Failure): void {
    if (outcome instanceof Failure) {
      // It has not run, because no statement before it had anything to tell.
      if (outcome.code === "SQLITE_AUTH" && isPremature(statement, attempt)) return;
      this.#checkCalm(outcome);
      const seen = OF_CLUSTER.includes(outcome.code) ? null : `failed: ${outcome.message}`;
      trace?.(`transaction ${attempt.number}: ${statement.literal}: ${outcome.message}`);
      attempt.observed.push({ statement, seen });
      return;
    }
    const seen =
      statement.method === "all"
        ? textOf(outcome.rows)
        : isOfRows(statement.sql)
          ? String(outcome.changes)
          : DONE;
    const ofMoment = OF_THE_MOMENT.find((expression) => statement.sql.includes(expression));
    const literal =
      ofMoment === undefined
        ? statement.literal
        : statement.literal.replace(ofMoment, literalOf(outcome.rows[0]![0]!));
    trace?.(`transaction ${attempt.number}: ${literal}: ${seen}`);
    attempt.observed.push({ statement: { ...statement, literal }, seen });
  }

  #end(attempt: Attempt, last: Rows | Failure): void {
    attempt.to = this.#stage.history.commits;
    if (!(last instanceof Failure)) attempt.outcome = "committed";
    else if (IN_DOUBT.includes(last.code)) attempt.outcome = "unknown";
    if (!(last instanceof Failure)) return;
    this.#checkCalm(last);
    if (last.code === "OUTCOME_UNKNOWN") this.#stage.reach("the outcome of a commit is unknown");
    if (/has changed what this one has seen/.test(last.message))
      this.#stage.reach("a writer fails after a lost lock");
  }

  #checkCalm({ code, message }: Failure): void {
    assert.ok(
      !this.#stage.isCalm || !OF_CLUSTER.includes(code),
      `queuesWriters: ${code} without any fault: ${message}`,
    );
  }
}

const LOG = plain("SELECT substr(name, 1, 9), id FROM log ORDER BY rowid DESC LIMIT 5", "all");

function isPremature({ sql }: Statement, { observed }: Attempt): boolean {
  const earlier = observed.map(({ statement }) => statement.sql);
  if (sql.includes("last_insert_rowid()")) return !earlier.some((text) => text.startsWith("INSERT"));
  return sql.includes("changes()") && !earlier.some(isOfRows);
}

function queryOf({ sql, values, isNamed }: Statement, { number }: Attempt): Query {
  const stored = values.map((value) => (typeof value === "boolean" ? BigInt(value) : value)) as StoredValue[];
  const args = isNamed ? Object.fromEntries(stored.map((value, i) => [`p${i + 1}`, value])) : stored;
  return { sql: sql.startsWith("SELECT") ? sql : marked(sql, number), args };
}

function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  throw error;
}
