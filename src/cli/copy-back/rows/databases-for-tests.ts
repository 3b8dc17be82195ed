// Two databases in memory, of which one stands for the backup.

import { statementsOf } from "../../../database/engine/sql-text.js";
import { openDatabase } from "../../../database/open-database.js";
import { quoted } from "../../../sql/text/quoted.js";
import type { Ran, Rows } from "../../sql/shell/answers.js";
import { Connection } from "../../sql/shell/connection.js";
import { localTransport, type Transport } from "../../sql/shell/transport.js";
import type { Report } from "../report.js";
import { copyRows } from "./copy-rows.js";
import type { RowOptions } from "./options.js";

const never = (): AbortSignal => new AbortController().signal;

export class TestDatabase {
  readonly #database = openDatabase({ dataDir: ":memory:" });
  readonly transport: Transport = localTransport(this.#database.fetch);
  readonly #connection = new Connection(this.transport);

  attempt(script: string): Promise<Ran> {
    return this.#connection.run(
      [...statementsOf(script)].map((sql) => ({ sql })),
      never(),
    );
  }

  /** Resolves with the rows of the last statement. */
  async run(script: string): Promise<Rows["rows"]> {
    const { results, error } = await this.attempt(script);
    if (error !== null) throw error;
    return results.at(-1)?.rows ?? [];
  }

  /** Has commas between values, and spaces between rows. */
  async text(query: string): Promise<string> {
    return (await this.run(query)).join(" ");
  }

  async clear(): Promise<void> {
    const objects = await this.run(
      "SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view') " +
        "AND name NOT GLOB 'sqlite_*' ORDER BY rootpage",
    );
    const drops = objects.map(([type, name]) => `DROP ${type} IF EXISTS ${quoted(String(name))};`);
    await this.run(`PRAGMA foreign_keys = OFF; ${drops.join("")} PRAGMA foreign_keys = ON`);
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}

export class TestDatabases {
  readonly backup = new TestDatabase();
  readonly live = new TestDatabase();

  async reset(script: string): Promise<void> {
    for (const database of [this.backup, this.live]) {
      await database.clear();
      await database.run(script);
    }
  }

  copy(options: Partial<RowOptions>, transport: Transport = this.live.transport): Promise<Report> {
    return copyRows(new Connection(this.backup.transport), new Connection(transport), {
      tables: [],
      apply: true,
      list: 10,
      onProgress: () => {},
      ...options,
    });
  }

  /** A way to the live database on which `work` happens just before the write lock is taken. */
  racing(work: () => Promise<unknown>): Transport {
    return async (body, ...rest) => {
      if (body.includes('"BEGIN IMMEDIATE"')) await work();
      return this.live.transport(body, ...rest);
    };
  }

  async close(): Promise<void> {
    await Promise.all([this.backup.close(), this.live.close()]);
  }
}
