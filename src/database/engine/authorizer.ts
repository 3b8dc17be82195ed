// Learns from SQLite what a client's statement does, and refuses what it must not. SQLite asks only while it compiles,
// so the facts stay with a cached statement.
import { refused, type SqlError } from "../../sql/queries/sql-error.js";
import type { Access } from "./engine.js";
import { headOf } from "./sql-text.js";
import { STREAM_PRAGMAS } from "./stream-values.js";

export const ALLOW = 0;
export const DENY = 1;
const IGNORE = 2;

const Action = {
  delete: 9,
  dropTable: 11,
  insert: 18,
  pragma: 19,
  read: 20,
  update: 23,
  attach: 24,
  function: 31,
} as const;

const setOf = (words: string): ReadonlySet<string> => new Set(words.split(/\s+/));

/** With an argument, these read, or write to the database. Any other that is no stream's setting has no effect. */
const PRAGMAS_THAT_RUN =
  setOf(`application_id foreign_key_check foreign_key_list incremental_vacuum index_info
  index_list index_xinfo integrity_check optimize quick_check table_info table_list table_xinfo user_version
  wal_checkpoint`);
/** Setting one of these returns the value that holds afterwards. */
export const PRAGMAS_THAT_ANSWER =
  setOf(`hard_heap_limit journal_mode journal_size_limit locking_mode max_page_count
  mmap_size soft_heap_limit threads wal_autocheckpoint`);

/** One call of a function cannot be interrupted. These take little time, as long as their values are short. */
const CHEAP_FUNCTIONS =
  setOf(`-> ->> abs avg ceil changes coalesce concat concat_ws count current_date current_time
  current_timestamp date datetime dense_rank floor glob group_concat hex if ifnull iif json json_array json_array_length
  json_extract json_group_array json_group_object json_object json_quote json_type json_valid julianday
  last_insert_rowid length like lower max min nullif random rank round row_number sqlite_version strftime string_agg
  substr substring sum time total total_changes typeof unixepoch upper`);

export interface Situation {
  /** Then SQLite compiles the statement again, or one of its own. */
  readonly isStepping: boolean;
  readonly isInPlace: boolean;
}

export class Facts {
  /** The first word. */
  readonly verb: string;
  /** Those that it may write, also through triggers and foreign keys. */
  readonly tables = new Set<string>();
  /** Those that it names itself. */
  readonly functions = new Set<string>();
  inserts = false;
  droppedTable: string | null = null;
  pragma: { readonly name: string; readonly argument: string | null; readonly isOfTemp: boolean } | null =
    null;
  /** FTS5 keeps its settings in the connection too, and does not promise that a rollback undoes them there. */
  configuresVirtualTable = false;

  constructor(sql: string) {
    this.verb = headOf(sql, 1);
  }

  authorize({ action, first, second, schema, isIndirect }: Access, situation: Situation): number | SqlError {
    switch (action) {
      case Action.insert:
      case Action.update:
      case Action.delete:
        if (schema === "main") this.tables.add(first!);
        this.inserts ||= action === Action.insert && !isIndirect;
        this.configuresVirtualTable ||= situation.isStepping && first!.endsWith("_config");
        return ALLOW;
      case Action.dropTable:
        this.droppedTable ??= first;
        return ALLOW;
      case Action.function:
        if (!isIndirect) this.functions.add(second!);
        return situation.isInPlace && !CHEAP_FUNCTIONS.has(second!) ? DENY : ALLOW;
      case Action.read:
        return first?.toLowerCase() === "sqlite_stmt"
          ? refused("sqlite_stmt cannot be read: it would show the SQL of other clients")
          : ALLOW;
      case Action.attach:
        // This is how VACUUM gets its scratch file.
        if (first === "" && situation.isStepping) return ALLOW;
        return refused(
          "ATTACH and VACUUM INTO cannot be used, because SQL cannot access other files: use temporary tables, or extractDatabase for a copy",
        );
      case Action.pragma:
        return this.#authorizePragma(first!.toLowerCase(), second, schema === "temp");
      default:
        return ALLOW;
    }
  }

  #authorizePragma(name: string, argument: string | null, isOfTemp: boolean): number {
    // Virtual tables run pragmas of their own.
    if (this.verb === "PRAGMA" || this.verb === "EXPLAIN") this.pragma ??= { name, argument, isOfTemp };
    return argument === null || STREAM_PRAGMAS.has(name) || PRAGMAS_THAT_RUN.has(name) ? ALLOW : IGNORE;
  }
}
