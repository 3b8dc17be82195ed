// Writes Drizzle's statements for the tables of the version in force, which in an upgrade or a replay are older than
// the schema. Rule: a command does what it did in the program of that version, or the replica stops. So columns that do
// not exist yet are left out, defaults come from the table, and SQL is written only when a statement runs.
import {
  Column,
  type DBQueryConfig,
  is,
  type QueryWithTypings,
  SQL,
  sql,
  type Table,
  type UpdateSet,
} from "drizzle-orm";
import {
  blob,
  type SelectedFieldsOrdered,
  type SQLiteDeleteConfig,
  type SQLiteInsertConfig,
  type SQLiteSelectConfig,
  type SQLiteTable,
  type SQLiteUpdateConfig,
  sqliteTable,
} from "drizzle-orm/sqlite-core";
import { SINCE } from "../base/protocol-versions.js";
import { rulesIn } from "../sqlite/named-commands/sql-database.js";
import { type Call, runningCall, stopReplica } from "./call.js";
import type { ColumnNames } from "./column-names.js";
import { callWith, checkFunctions } from "./default-functions.js";
import { expressionOf, isMiswritten } from "./defaults.js";
import { getTableColumns, orderSelectedFields, SQLiteSyncDialect, storedNameOf } from "./internals.js";
import { kindOf, ROWID, type StoredColumn, type Tables } from "./tables.js";

type BuildRelationalQuery = InstanceType<typeof SQLiteSyncDialect>["buildRelationalQuery"];
type Relational = Parameters<BuildRelationalQuery>[0];

const KEEP_DEFINITION =
  "keep the table's earlier definition in the program, and use that until `version` in the command's third parameter is the new one";

/** What an INSERT or UPDATE can set. */
interface Writable {
  readonly columns: readonly (readonly [key: string, Column])[];
  /** Has only these columns, and no defaults, so that Drizzle adds nothing. */
  readonly standIn: SQLiteTable;
}

export class Dialect extends SQLiteSyncDialect {
  /** Replaces Drizzle's own, which its declarations leave out. */
  readonly casing: ColumnNames;
  readonly #writers = new WeakMap<object, () => QueryWithTypings>();
  readonly #writable = new WeakMap<Tables, WeakMap<Table, Writable>>();
  /** The names of the schema's tables, whose defaults were checked at the start. */
  readonly #checkedTables: ReadonlySet<string>;
  /** Counts what was written, and may be different in the next call. */
  #varyingParts = 0;

  constructor(names: ColumnNames, tables: readonly Table[]) {
    super();
    this.#checkedTables = new Set(tables.map(storedNameOf));
    this.casing = names;
  }

  /** Writes nothing yet: preparing a statement must not use up random numbers, because a restart prepares it again. */
  override sqlToQuery(source: SQL, invokeSource?: "indexes"): QueryWithTypings {
    const write = () => super.sqlToQuery(source, invokeSource);
    const query = {
      get sql() {
        return write().sql;
      },
      get params() {
        return write().params;
      },
    };
    this.#writers.set(query, write);
    return query;
  }

  /** The SQL for the running call, and whether it holds for every call on the same tables. */
  write(query: object): QueryWithTypings & { readonly isReusable: boolean } {
    const before = this.#varyingParts;
    return { ...this.#writers.get(query)!(), isReusable: this.#varyingParts === before };
  }

  /** Those of the fields that the tables in force have. */
  present<Fields extends SelectedFieldsOrdered | undefined>(fields: Fields): Fields {
    if (fields === undefined || !runningCall().isBehind) return fields;
    const present = fields.filter(({ field }) => !is(field, Column) || !this.#isToCome(field));
    // Without any, SQLite says which column is missing.
    return (present.length > 0 ? present : fields) as Fields;
  }

  override buildSelectQuery({ ...config }: SQLiteSelectConfig): SQL {
    // Only a relational query has flat fields, and it has chosen them below.
    if (config.fieldsFlat !== undefined) return super.buildSelectQuery(config);
    return later(() =>
      super.buildSelectQuery({ ...config, fieldsFlat: this.present(orderSelectedFields(config.fields)) }),
    );
  }

  override buildDeleteQuery({ ...config }: SQLiteDeleteConfig): SQL {
    return later(() => super.buildDeleteQuery(this.#returning(config)));
  }

  override buildUpdateQuery({ ...config }: SQLiteUpdateConfig): SQL {
    return later(() => super.buildUpdateQuery(this.#returning(config)));
  }

  override buildUpdateSet(table: SQLiteTable, set: UpdateSet): SQL {
    return later(() => {
      const { columns, standIn } = this.#writableOf(table);
      const values = columns.map(([key, column]) => [key, set[key] ?? this.#made(column.onUpdateFn, column)]);
      return super.buildUpdateSet(standIn, Object.fromEntries(values));
    });
  }

  override buildInsertQuery({ ...config }: SQLiteInsertConfig): SQL {
    return later(() => {
      const { columns, standIn } = this.#writableOf(config.table);
      const filled = (row: Record<string, object>) =>
        Object.fromEntries(
          columns.map(([key, column]) => [key, isGiven(row[key]) ? row[key] : this.#defaultOf(column)]),
        ) as Record<string, SQL>;
      const values = Array.isArray(config.values) ? config.values.map(filled) : config.values;
      return super.buildInsertQuery({ ...this.#returning(config), table: standIn, values });
    });
  }

  override buildRelationalQuery(config: Relational): ReturnType<BuildRelationalQuery> {
    const build = () => super.buildRelationalQuery({ ...config, queryConfig: this.#withoutNew(config) });
    if (config.nestedQueryRelation !== undefined) return build();
    let built: ReturnType<typeof build>;
    return {
      tableTsKey: config.tableConfig.tsName,
      sql: later(() => {
        built = build();
        return built.sql as SQL;
      }),
      // Drizzle reads this when it has the rows.
      get selection() {
        return built.selection;
      },
    };
  }

  #withoutNew({ queryConfig, tableConfig }: Relational): Relational["queryConfig"] {
    if (!runningCall().isBehind) return queryConfig;
    const given: DBQueryConfig<"many", true> = queryConfig === true ? {} : queryConfig;
    const toCome = Object.entries(tableConfig.columns).filter(([, column]) => this.#isToCome(column));
    // With any `true`, these are the only columns; an empty object means none.
    const chosen = Object.values(given.columns ?? { all: false });
    if (toCome.length === 0 || chosen.includes(true) || !chosen.includes(false)) return queryConfig;
    return {
      ...given,
      columns: { ...given.columns, ...Object.fromEntries(toCome.map(([key]) => [key, false])) },
    };
  }

  #returning<Config extends { returning?: SelectedFieldsOrdered }>(config: Config): Config {
    return { ...config, returning: this.present(config.returning) };
  }

  #writableOf(table: Table): Writable {
    const { tables } = runningCall();
    const known = this.#writable.get(tables) ?? new WeakMap<Table, Writable>();
    this.#writable.set(tables, known);
    if (!known.has(table)) {
      // A table need not be in the option `schema`.
      checkFunctions(table);
      const columns = Object.entries(getTableColumns(table)).filter(
        ([, column]) => !this.#isToCome(column) && column.generated === undefined,
      );
      const builders = columns.map(([key, column]) => [key, blob(this.casing.getColumnCasing(column))]);
      known.set(table, { columns, standIn: sqliteTable(storedNameOf(table), Object.fromEntries(builders)) });
    }
    return known.get(table)!;
  }

  #defaultOf(column: Column): SQL | undefined {
    const make = (column.default ?? null) === null ? (column.defaultFn ?? column.onUpdateFn) : undefined;
    return this.#made(make, column) ?? this.#constantOf(column);
  }

  /** The table's default, unless drizzle-kit has written a value there that Drizzle would not insert. */
  #constantOf(column: Column): SQL {
    const stored = this.#stored(column)?.default ?? null;
    const tableName = storedNameOf(column.table);
    if (stored === null || !this.#checkedTables.has(tableName)) return this.#valueOf(stored ?? "null");
    if (isMiswritten(column, stored)) return sql`${sql.param(column.default, column)}`;
    const { newest, command } = runningCall();
    const name = this.#nameOf(column);
    // The older table's default is then probably not what the older program has inserted either.
    if (command !== null && isMiswritten(column, newest.get(tableName.toLowerCase())?.get(name)?.default)) {
      stopReplica(
        `a command of version ${command.version} uses the default of ${tableName}.${name}, which a later migration changes: ${KEEP_DEFINITION}`,
      );
    }
    return this.#valueOf(stored);
  }

  /** Synod 0.5.0 refuses a command that needs a default such as "reader", so all replicas must until it is gone. */
  #valueOf(stored: string): SQL {
    const expression = expressionOf(stored);
    if (expression === stored) return sql.raw(`(${stored})`);
    this.#varyingParts += 1;
    return sql.raw(`(${rulesIn(runningCall().db) >= SINCE.namesAsDefaults ? expression : stored})`);
  }

  #made(make: (() => unknown) | undefined, column: Column): SQL | undefined {
    const { command } = runningCall();
    if (make === undefined || command === null) return undefined;
    this.#varyingParts += 1;
    const value = callWith(command, () => make.call(column));
    return is(value, SQL) ? value : sql`${sql.param(value ?? null, column)}`;
  }

  #stored(column: Column): StoredColumn | undefined {
    const columns = runningCall().tables.get(storedNameOf(column.table).toLowerCase());
    return columns?.get(this.#nameOf(column));
  }

  #nameOf(column: Column): string {
    return this.casing.getColumnCasing(column).toLowerCase();
  }

  /** Whether a migration has yet to add this column. */
  #isToCome(column: Column): boolean {
    const call = runningCall();
    if (!call.isBehind || !call.tables.has(storedNameOf(column.table).toLowerCase())) return false;
    if (call.command !== null) this.#checkDescribes(column.table, call);
    return this.#stored(column) === undefined && !ROWID.test(this.#nameOf(column));
  }

  /** Nothing says what the older program did with a column that is about to be renamed, dropped or retyped. */
  #checkDescribes(table: Table, { tables, newest, command }: Call): void {
    const tableName = storedNameOf(table).toLowerCase();
    for (const [name, { kind }] of tables.get(tableName)!) {
      if (newest.get(tableName)?.get(name)?.kind === kind) continue;
      const own = Object.values(getTableColumns(table)).find((column) => this.#nameOf(column) === name);
      if (own !== undefined && kindOf(own.getSQLType(), own.generated !== undefined) === kind) continue;
      stopReplica(
        `a command of version ${command!.version} uses the table ${tableName}, whose column ${name} a later migration renames, drops or gives another type: ${KEEP_DEFINITION}`,
      );
    }
  }
}

/** SQL that is built whenever it is written. */
function later(build: () => SQL): SQL {
  return new SQL([{ getSQL: build, shouldOmitSQLParens: () => true }]);
}

/** Drizzle wraps every value of a row, even `undefined`. */
function isGiven(wrapped: object | undefined): boolean {
  return wrapped !== undefined && !("value" in wrapped && wrapped.value === undefined);
}
