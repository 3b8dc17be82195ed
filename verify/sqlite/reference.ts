// What the rows of a careless developer's application must be: SQLite alone runs every acknowledged command, and each
// migration once, by itself. It opens the file anew every time, so nothing depends on what a connection remembers.
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import type { DriverConnection } from "../../src/sqlite/shared/native/driver.js";
import type { Migration } from "./releases.js";
import { textOf } from "./steps.js";

export class Reference {
  readonly #folder = mkdtempSync(join(tmpdir(), "synod-reference-"));
  readonly #path = join(this.#folder, "app.db");

  exec(sql: string): void {
    this.#use(true, (db) => db.exec(sql));
  }

  rows(sql: string): string {
    return this.#use(true, (db) => {
      const statement = db.prepare(sql);
      (statement.setReadBigInts ?? statement.safeIntegers)!.call(statement, true);
      (statement.setReturnArrays ?? statement.raw)!.call(statement, true);
      return textOf(statement.all());
    });
  }

  /** Runs all of the migrations, or none. Returns whether they have succeeded. */
  migrate(migrations: readonly Migration[]): boolean {
    const before = join(this.#folder, "before.db");
    this.exec("SELECT 1");
    copyFileSync(this.#path, before);
    try {
      for (const { sql, rebuilds } of migrations) this.#use(!rebuilds, (db) => db.exec(sql));
      return true;
    } catch (error) {
      if (!/constraint failed/.test(String(error))) throw error;
      copyFileSync(before, this.#path);
      return false;
    }
  }

  #use<T>(hasForeignKeys: boolean, use: (db: DriverConnection) => T): T {
    const db = plainDatabase(this.#path);
    try {
      // No row depends on this function, only indexes do.
      db.function("is_spam", { deterministic: true }, (_title: string) => 0);
      db.exec(`PRAGMA synchronous = OFF; PRAGMA foreign_keys = ${hasForeignKeys ? "ON" : "OFF"}`);
      return use(db);
    } finally {
      db.close();
    }
  }

  close(): void {
    rmSync(this.#folder, { recursive: true });
  }
}
