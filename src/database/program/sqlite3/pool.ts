// Connections with promises, for the ORMs that take no `sqlite3`. As with better-sqlite3, foreign keys are on, and a
// query has one statement.
import { statementsOf } from "../../engine/sql-text.js";
import { ANY_FILE } from "../file-names.js";
import type { Sqlite3Database, Sqlite3Module } from "./api.js";
import type { Row } from "./values.js";

export interface QueryResult {
  readonly rows: Row[];
  readonly changes: number;
  readonly lastID: number;
}

const MOST_IDLE = 16;

export class Pool {
  readonly #sqlite3: Sqlite3Module;
  /** The last one is taken first, so that calls which follow each other see the same pragmas. */
  readonly #idle: Sqlite3Database[] = [];

  constructor(database: { readonly sqlite3: Sqlite3Module }) {
    if (database?.sqlite3 === undefined)
      throw new TypeError("the first argument must be the result of openDatabase or connectDatabase");
    this.#sqlite3 = database.sqlite3;
  }

  take(): Sqlite3Database {
    return this.#idle.pop() ?? new this.#sqlite3.Database(ANY_FILE as never).run("PRAGMA foreign_keys = ON");
  }

  giveBack(connection: Sqlite3Database): void {
    if (this.#idle.push(connection) > MOST_IDLE) this.#idle.shift()!.close();
  }

  closeIdle(): void {
    for (const connection of this.#idle.splice(0)) connection.close();
  }
}

export function query(
  connection: Sqlite3Database,
  sql: string,
  values: readonly unknown[] = [],
): Promise<QueryResult> {
  return new Promise((resolve, reject) => {
    const [, second] = statementsOf(sql);
    if (second !== undefined)
      throw new RangeError("the SQL has several statements: send each one separately");
    if (values.some((value) => Object(value) === value && !ArrayBuffer.isView(value)))
      throw new TypeError(
        "an object cannot be stored: await it, or convert it to a string, a number or a buffer",
      );
    connection.all(sql, values, function (error, rows) {
      if (error === null) resolve({ rows, changes: this.changes, lastID: this.lastID });
      else reject(error);
    });
  });
}
