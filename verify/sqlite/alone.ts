// SQLite alone, used as its manual says: each command is a transaction of its own.
import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import { ReplacedParent } from "../../src/sqlite/shared/state/replaced-parents.js";
import { type Executor, runSteps, type Statement, type Step } from "./steps.js";

export class Alone implements Executor {
  readonly #db = plainDatabase();
  /** Whether the last command had no error before its commit, and one then. */
  hasFailedAtCommit = false;

  constructor() {
    this.#db.exec("PRAGMA foreign_keys = ON");
  }

  execute(statement: Statement): unknown {
    this.#db.exec("SAVEPOINT statement");
    try {
      const result = this.#execute(statement);
      if (/UPDATE/.test(statement.literal)) this.#checkIndexes();
      this.#db.exec("RELEASE statement");
      return result;
    } catch (error) {
      // If a row violates two keys, SQLite may go on counting the deferred one although the row was refused.
      if (/FOREIGN KEY/.test(String(error)) || error instanceof ReplacedParent)
        this.#db.exec("ROLLBACK TO statement");
      if (!/is full/.test(String(error))) this.#db.exec("RELEASE statement");
      throw error;
    }
  }

  /** Here Synod differs from SQLite, which would keep the damage. */
  #checkIndexes(): void {
    const tables = this.#db
      .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB 't?'")
      .all();
    for (const { name } of tables as { name: string }[]) {
      const findings = JSON.stringify(this.#db.prepare(`PRAGMA integrity_check(${name})`).all());
      if (findings.includes(" index ")) throw new ReplacedParent(name);
    }
  }

  #execute({ literal, method }: Statement): unknown {
    const statement = this.#db.prepare(literal);
    if (method === "run") return statement.run().changes;
    if (statement.reader === false) {
      statement.run();
      return [];
    }
    (statement.setReadBigInts ?? statement.safeIntegers)!.call(statement, true);
    (statement.setReturnArrays ?? statement.raw)!.call(statement, true);
    return statement[method]();
  }

  exec(sql: string): void {
    this.#db.exec(sql);
  }

  transaction<T>(run: () => T): T {
    this.#db.exec("SAVEPOINT nested");
    try {
      const result = run();
      this.#db.exec("RELEASE nested");
      return result;
    } catch (error) {
      if (!/is full/.test(String(error))) this.#db.exec("ROLLBACK TO nested; RELEASE nested");
      throw error;
    }
  }

  command(steps: readonly Step[]): string[] {
    this.hasFailedAtCommit = false;
    const results = this.#committing(() => {
      const given = runSteps(this, steps);
      this.hasFailedAtCommit = true;
      return given;
    });
    this.hasFailedAtCommit = false;
    return results;
  }

  /** Returns whether it has succeeded. */
  migrate(sql: string, rebuilds: boolean): boolean {
    if (rebuilds) this.#db.exec("PRAGMA foreign_keys = OFF");
    try {
      this.#committing(() => {
        this.#db.exec(sql);
        if (this.#db.prepare("PRAGMA foreign_key_check").all().length > 0)
          throw new Error("a constraint failed");
      });
      return true;
    } catch (error) {
      if (/constraint failed|not 7/.test(String(error))) return false;
      throw error;
    } finally {
      this.#db.exec("PRAGMA foreign_keys = ON");
    }
  }

  #committing<T>(run: () => T): T {
    this.#db.exec("BEGIN");
    try {
      const result = run();
      this.#db.exec("COMMIT");
      return result;
    } catch (error) {
      // This ends the transaction, whether SQLite has done so or not.
      this.#db.exec("SAVEPOINT any; ROLLBACK");
      throw error;
    }
  }

  close(): void {
    this.#db.close();
  }
}
