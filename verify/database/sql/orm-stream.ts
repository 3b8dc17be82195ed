// A stream that sends a transaction as `@libsql/client` does: it stores SQL texts, and a statement travels with BEGIN.
import { kindOf } from "../../../src/database/engine/statement-kind.js";
import {
  Failure,
  type Query,
  type Rows,
  rowsOf,
  stmtOf,
  type TestStream,
} from "../../../src/sql/hrana/client-for-tests.js";
import type { Dice } from "../../dice.js";
import type { Request, UsedStream } from "./stream-user.js";

/** They have no effect, so native SQLite need not repeat them. The last one needs a worker. */
const AFTER_BEGIN = ["SELECT 1", "SELECT 2", "SELECT 3", "SELECT instr('a', 'a')"];

export class OrmStream implements UsedStream {
  readonly #dice: Dice;
  readonly #stream: TestStream;
  readonly #ids = new Map<string, number>();

  constructor(dice: Dice, stream: TestStream) {
    this.#dice = dice;
    this.#stream = stream;
  }

  async execute(query: Exclude<Query, string>): Promise<Rows> {
    if (kindOf(query.sql) === "begin") return this.#begin(query);
    const { sql } = query;
    const stores = this.#ids.has(sql) ? [] : [{ type: "store_sql", sql_id: this.#ids.size, sql }];
    if (stores.length > 0) this.#ids.set(sql, this.#ids.size);
    const stmt = { ...stmtOf(query), sql: null, sql_id: this.#ids.get(sql) };
    const responses = await this.#stream.pipeline(...stores, { type: "execute", stmt });
    return rowsOf(responses.at(-1).result);
  }

  pipeline(request: Request): Promise<object[]> {
    return this.#stream.pipeline(request);
  }

  async #begin(begin: Query): Promise<Rows> {
    if (this.#dice.chance(0.5)) return this.#stream.execute(begin);
    const steps = [
      { stmt: stmtOf(begin) },
      { condition: { type: "ok", step: 0 }, stmt: stmtOf(this.#dice.pick(AFTER_BEGIN)) },
    ];
    const [{ result }] = await this.#stream.pipeline({ type: "batch", batch: { steps } });
    const error = result.step_errors.find(Boolean);
    if (error !== undefined) throw new Failure(error);
    return rowsOf(result.step_results[0]);
  }
}
