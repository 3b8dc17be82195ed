// SQLite corrupts an index if an UPDATE replaces its row's own parent, and a foreign key with SET NULL or SET DEFAULT
// then changes that row. All replicas would have the damage, so none could mend it. Rule: such a statement is undone.

import { statementsIn } from "../../../sql/text/statements.js";
import type { Connection } from "../native/connection.js";
import { localErrorOf } from "../native/driver.js";
import { findingsIn } from "./integrity.js";

/** The tables in which deleting a row can change another, directly or through cascades. */
const SELF_CHANGING_TABLES = `
  WITH RECURSIVE
    keys AS (
      SELECT upper(t.name) AS child, upper(k."table") AS parent, k.on_delete
      FROM sqlite_schema AS t CROSS JOIN pragma_foreign_key_list(t.name) AS k WHERE t.type = 'table'),
    causes (changed, deleted) AS (
      SELECT child, parent FROM keys WHERE on_delete IN ('SET NULL', 'SET DEFAULT')
      UNION SELECT changed, parent FROM causes JOIN keys ON child = deleted AND on_delete = 'CASCADE')
  SELECT name, sql FROM sqlite_schema
  WHERE type = 'table' AND upper(name) IN (SELECT changed FROM causes WHERE changed = deleted) ORDER BY name`;

interface Definition {
  readonly name: string;
  readonly sql: string;
}

export class ReplacedParent extends Error {
  constructor(table: string) {
    super(
      `this statement makes a row of ${table} replace its own parent, and SQLite would corrupt an index: delete the parent first`,
    );
  }
}

export class ReplacedParents {
  readonly #connection: Connection;
  /** `replaces`: one of the table's constraints does so unasked. */
  #tables: { readonly name: string; readonly replaces: boolean }[] = [];
  /** In upper case. */
  #triggers: { readonly table: string; readonly text: string }[] = [];

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Call this when the schema has changed. */
  learnSchema(): void {
    const connection = this.#connection;
    const mayHaveAny =
      connection.rows("SELECT 1 FROM sqlite_schema WHERE sql LIKE '%references%delete%set%'").length > 0;
    this.#tables = (mayHaveAny ? connection.rows<Definition>(SELF_CHANGING_TABLES) : []).map(
      ({ name, sql }) => ({ name, replaces: wordsOf(sql).includes(" CONFLICT REPLACE ") }),
    );
    if (this.#tables.length === 0) return;
    this.#triggers = connection
      .rows<Definition>("SELECT tbl_name AS name, sql FROM sqlite_schema WHERE type = 'trigger'")
      .map(({ name, sql }) => ({ table: name.toUpperCase(), text: wordsOf(sql) }));
  }

  /** The tables that `sql`, which writes, might damage. With nearly every schema, there are none. */
  endangeredBy(sql: string): string[] {
    if (this.#tables.length === 0 || (this.#triggers.length === 0 && !/update/i.test(sql))) return [];
    const texts = this.#withTriggers(wordsOf(sql));
    return this.#tables
      .filter(({ name, replaces }) => {
        const verb = replaces ? " UPDATE " : " UPDATE OR REPLACE ";
        return texts.some((text) => text.includes(verb) && text.includes(name.toUpperCase()));
      })
      .map(({ name }) => name);
  }

  /** The statement, the triggers of the tables that it names, and so on. */
  #withTriggers(statement: string): string[] {
    const texts = new Set([statement]);
    // The set grows meanwhile.
    for (const known of texts)
      for (const { table, text } of this.#triggers) if (known.includes(table)) texts.add(text);
    return [...texts];
  }

  /** Whether the table disagrees with one of its indexes. Reads all its rows. */
  isDamaged(table: string): boolean {
    try {
      return findingsIn(this.#connection, table).some((finding) => finding.includes(" index "));
    } catch (error) {
      // A generated column that fails for some row ends the check, and proves no damage.
      if (localErrorOf(error) === null) return false;
      throw error;
    }
  }
}

/** In upper case, without comments, and with one space around each word. */
function wordsOf(sql: string): string {
  return ` ${statementsIn(sql)
    .flatMap(({ words }) => words)
    .join(" ")} `;
}
