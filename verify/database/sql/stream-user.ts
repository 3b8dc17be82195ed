// Uses one stream as a program uses a connection: it keeps settings and temporary tables, and goes on after errors.

import assert from "node:assert/strict";
import { REBUILD_PAUSE_MS } from "../../../src/database/replica/sessions/table-rebuild.js";
import { Failure, type Query, type Rows } from "../../../src/sql/hrana/client-for-tests.js";
import { trace } from "../../search/current-run.js";
import { isSqlError, marked, type Transaction } from "./history.js";
import { failed, resultOf } from "./native.js";
import { CRASHED } from "./program-thread.js";
import { GONE, type Stage, TIMEOUTS } from "./stage.js";
import { COUNTERS, type Drawn, INERT_PRAGMAS, plain } from "./statements.js";

export type Request =
  | { readonly type: "close" | "get_autocommit" }
  | { readonly type: "describe"; readonly sql: string }
  | { readonly type: "execute"; readonly stmt: { readonly sql: string } };

export interface UsedStream {
  readonly isLasting?: boolean;
  readonly guardsRebuilds?: boolean;
  /** Its next read need only see what was committed by this time. */
  readonly freshAsOf?: number | undefined;
  execute(query: Exclude<Query, string>): Promise<Rows>;
  pipeline(request: Request): Promise<object[]>;
}

export function asFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  throw error;
}

/** Whether the error promises that its transaction is not committed. */
export function saysUndone({ code }: Failure): boolean {
  return code !== "OUTCOME_UNKNOWN" && code !== CRASHED && code !== GONE;
}

export class StreamUser {
  readonly #stage: Stage;
  readonly #client: number;
  readonly #stream: UsedStream;
  readonly #usesTemporary: boolean;
  /** The counters are refused before the first write. */
  #hasWritten = false;
  /** After a fault, nothing says how far a statement had got, and so what the counters are. */
  #hasMetFault = false;
  /** A commit may still take effect, after whatever this stream would do next. */
  #isInDoubt = false;

  constructor(stage: Stage, client: number, stream: UsedStream) {
    this.#stage = stage;
    this.#client = client;
    this.#stream = stream;
    this.#usesTemporary = stage.dice.chance(0.3);
  }

  async use(): Promise<void> {
    const { dice, statements } = this.#stage;
    const { isLasting, guardsRebuilds } = this.#stream;
    const acts = {
      single: () => this.#single(this.#draw()),
      upkeep: () => this.#single(statements.upkeep()),
      rebuild: () => this.#rebuild(),
      inert: () => this.#sendInert(),
      writing: () =>
        this.#transact(dice.pick(["BEGIN", "BEGIN IMMEDIATE", "SAVEPOINT outer"]), () =>
          dice.chance(0.2) ? statements.control() : this.#draw(),
        ),
      reading: () => this.#transact("BEGIN TRANSACTION READONLY", () => statements.read()),
    };
    for (let left = 1 + dice.below(10); left > 0 && !this.#isInDoubt; left -= 1) {
      if (this.#hasMetFault) this.#stage.reach("a stream goes on after a fault");
      await acts[
        dice.chooseWeighted("streamAct", {
          single: 10,
          upkeep: 2,
          inert: 1,
          writing: 4,
          reading: 2,
          rebuild: guardsRebuilds ? 1 : 0,
        })
      ]();
      // It goes on without the temporary table that it may have lost, so native SQLite must too.
      if (isLasting && this.#usesTemporary && this.#hasMetFault) await this.#dropTemporary();
    }
    await this.#unjudged({ type: "close" });
  }

  /** Runs one transaction on a new stream, as an ORM does. Any of its statements may need a worker. */
  async useForTransaction(): Promise<void> {
    const { dice, statements } = this.#stage;
    const draws = {
      quick: () => statements.quick(),
      control: () => statements.control(),
      any: () => this.#draw(),
    };
    await this.#transact(dice.pick(["BEGIN", "BEGIN IMMEDIATE"]), () =>
      draws[dice.weighted({ quick: 12, control: 1, any: 2 })](),
    );
    await this.#unjudged({ type: "close" });
  }

  #draw(): Drawn {
    const { dice, statements, isCalm, hasMigrators } = this.#stage;
    if (!isCalm && !hasMigrators && dice.chance(0.01)) return statements.endless();
    if (this.#hasWritten && !this.#hasMetFault && dice.chance(0.2)) return plain(COUNTERS);
    return statements.any(this.#usesTemporary);
  }

  /** Null if it has failed. */
  async #single(statement: Drawn): Promise<Transaction | null> {
    const transaction = this.#stage.history.begin(this.#client, this, this.#stream.freshAsOf);
    return (await this.#execute(transaction, statement)) ? transaction : null;
  }

  /** The first attempt may only report the loss. */
  async #dropTemporary(): Promise<void> {
    const { dice, statements } = this.#stage;
    // Few other faults meet a BEGIN.
    if (!this.#isInDoubt && dice.chance(0.7)) await this.#transact("BEGIN", () => statements.write());
    for (let attempts = 0; attempts < 2 && !this.#isInDoubt; attempts += 1)
      if (await this.#single(plain("DROP TABLE IF EXISTS temp.notes"))) return;
    this.#isInDoubt = true;
  }

  /** Without a transaction, as Sequelize does it. */
  async #rebuild(): Promise<void> {
    const { dice, world, isCalm, reach } = this.#stage;
    const table = `x${dice.below(3)}`;
    const spare = `spare${this.#client}`;
    const step = async (sql: string) => (await this.#single(plain(sql)))?.sightings.at(-1);
    for (const name of [table, spare]) if (!(await step(`CREATE TABLE IF NOT EXISTS ${name} (a, b)`))) return;
    const copied = await step(`INSERT INTO ${spare} SELECT * FROM ${table}`);
    if (copied === undefined) return;
    if (!isCalm && dice.decide("pausesInRebuild", 0.3)) await world.sleep(2 * REBUILD_PAUSE_MS);
    const dropped = await step(`DROP TABLE ${table}`);
    if (dropped === undefined) return;
    assert.ok(
      [copied.base, copied.draft].includes(dropped.base),
      `losesNoWrite: ${table} is dropped although its copy is old`,
    );
    if (await step(`ALTER TABLE ${spare} RENAME TO ${table}`))
      reach("a table is rebuilt without a transaction");
  }

  /** Native SQLite does not get these, so any effect of theirs shows later. */
  async #sendInert(): Promise<void> {
    const { dice } = this.#stage;
    await this.#unjudged(
      dice.chance(0.5)
        ? { type: "describe", sql: `PRAGMA foreign_keys = ${dice.below(2)}` }
        : { type: "execute", stmt: { sql: dice.pick(INERT_PRAGMAS) } },
    );
  }

  async #transact(begin: string, draw: () => Drawn): Promise<void> {
    const { dice, world, history, isCalm } = this.#stage;
    const transaction = history.begin(this.#client, this, this.#stream.freshAsOf);
    const goesOn = async (statement: Drawn): Promise<boolean> =>
      (await this.#execute(transaction, statement)) || (transaction.lost === null && (await this.#isOpen()));
    const pauses = begin.endsWith("READONLY") ? [0, 30, 300] : [0, 0, 2, 30];
    let isOpen = await goesOn(plain(begin));
    for (let left = 1 + dice.below(5); isOpen && left > 0; left -= 1) {
      isOpen = await goesOn(draw());
      await world.sleep(!isCalm && dice.chance(0.005) ? 1.1 * TIMEOUTS.idleTransactionMs : dice.pick(pauses));
    }
    const commit = begin.startsWith("SAVEPOINT") ? "RELEASE outer" : "COMMIT";
    // If a refused row violates a deferred key too, some versions of SQLite go on counting that, and refuse the commit.
    const mayMiscount = transaction.seen.some(
      ({ sql, result }) => sql.startsWith("INSERT") && result.includes("FOREIGN KEY"),
    );
    if (isOpen)
      await this.#execute(transaction, plain(dice.chance(0.8) && !mayMiscount ? commit : "ROLLBACK"));
    if (await this.#isOpen()) await this.#unjudged({ type: "execute", stmt: { sql: "ROLLBACK" } });
  }

  async #isOpen(): Promise<boolean> {
    return (await this.#unjudged({ type: "get_autocommit" }))?.is_autocommit === false;
  }

  /** Resolves with whether it has succeeded. */
  async #execute(transaction: Transaction, { sql, args, literal }: Drawn): Promise<boolean> {
    const outcome = await this.#stream.execute({ sql: marked(this.#client, sql), args }).catch(asFailure);
    const result =
      outcome instanceof Failure ? failed(outcome) : resultOf(literal, outcome.rows, outcome.changes);
    trace?.(`client ${this.#client}: ${literal}: ${result}`);
    if (!(outcome instanceof Failure)) {
      transaction.seen.push({ sql: literal, method: "execute", result });
      this.#hasWritten ||= outcome.changes > 0;
      return true;
    }
    if (isSqlError(outcome.code)) transaction.seen.push({ sql: literal, method: "execute", result });
    else {
      this.#stage.excuse(outcome, literal);
      transaction.lost = { statements: [literal], code: outcome.code, isUndone: saysUndone(outcome) };
      this.#hasMetFault = true;
      this.#isInDoubt = !saysUndone(outcome);
    }
    return false;
  }

  /** For a request that native SQLite does not repeat. If a fault ends it, the stream is given up. */
  async #unjudged(request: Request): Promise<{ readonly is_autocommit?: boolean } | null> {
    const outcome = await this.#stream.pipeline(request).catch(asFailure);
    if (!(outcome instanceof Failure)) return outcome[0]!;
    this.#stage.excuse(outcome, JSON.stringify(request));
    this.#isInDoubt = true;
    return null;
  }
}
