// `drizzleMachine`: a `sqliteMachine` whose commands and queries get Drizzle's database.
import { is } from "drizzle-orm";
import { SQLiteTable } from "drizzle-orm/sqlite-core";
import { checkKnown } from "../base/known-options.js";
import {
  type AnyFunctions,
  type CallOf,
  type CheckedCommands,
  type CheckedNames,
  type CommandContext,
  type CommandFunctions,
  checkSynchronous,
  type QueryFunctions,
} from "../library/for-products/machines.js";
import type { SqlDatabase } from "../sqlite/named-commands/sql-database.js";
import {
  type SqliteMachine,
  type SqliteMachineOptions,
  sqliteMachine,
} from "../sqlite/named-commands/sqlite-machine.js";
import { type Call, during } from "./call.js";
import { columnNames } from "./column-names.js";
import { checkFunctions } from "./default-functions.js";
import { Dialect } from "./dialect.js";
import { type DrizzleDatabase, databaseOf, finished, NO_AWAIT } from "./session.js";
import { checkTable, type Tables, tablesIn } from "./tables.js";

/** Besides these, it has the options of `sqliteMachine`, such as `driver`. */
export interface DrizzleMachineOptions<
  Schema extends Record<string, unknown>,
  Commands extends CommandFunctions<DrizzleDatabase<Schema>>,
  Queries extends QueryFunctions<DrizzleDatabase<Schema>>,
> extends Omit<SqliteMachineOptions<never, never>, "migrations" | "commands" | "queries" | "grows"> {
  /** Your tables and relations: `import * as schema from "./schema.ts"`. */
  readonly schema: Schema;
  /** The path or URL of the folder that drizzle-kit writes, or a list of SQL texts. `version` counts those that ran. */
  readonly migrations: readonly string[] | string | URL;
  /** The same as in drizzle-kit's configuration. */
  readonly casing?: "snake_case" | "camelCase" | undefined;
  /**
   * Functions that execute commands, by name: `(db, argument, { now, random, version }) => result`. Each call is a
   * transaction: if it throws, its changes are undone. They must be deterministic and synchronous.
   */
  readonly commands: Commands;
  /** Functions that answer queries, by name: `(db, argument, { now, version }) => answer`. They cannot write. */
  readonly queries: Queries;
  /**
   * Whether a command may make the state larger: such commands are rejected while the disk is full. Default: all may.
   */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

const OPTIONS = "schema migrations casing commands queries grows driver functions extensions".split(" ");

/**
 * Makes a state machine whose state is an SQLite database in the replica's `dataDir`. Throws a `TypeError` if an option
 * is invalid, the migrations do not make the schema's tables, or a function of the schema is not deterministic.
 */
export function drizzleMachine<
  Schema extends Record<string, unknown>,
  Commands extends CommandFunctions<DrizzleDatabase<Schema>>,
  Queries extends QueryFunctions<DrizzleDatabase<Schema>>,
>(
  options: DrizzleMachineOptions<Schema, Commands, Queries> & {
    readonly commands: CheckedCommands<Commands>;
    readonly queries: CheckedNames<Queries>;
  },
): SqliteMachine<Commands, Queries> {
  checkKnown("drizzleMachine", options, OPTIONS);
  const { schema, casing, commands, queries, ...rest } = options;
  const tables = Object.values(schema ?? {}).filter((value) => is(value, SQLiteTable));
  if (tables.length === 0)
    throw new TypeError('schema must have the tables of sqliteTable: import * as schema from "./schema.ts"');
  if (casing !== undefined && casing !== "snake_case" && casing !== "camelCase")
    throw new TypeError('casing must be "snake_case" or "camelCase"');
  for (const table of tables) checkFunctions(table);
  const machineOf = (commands: AnyFunctions, queries: AnyFunctions) =>
    sqliteMachine({ ...rest, commands, queries } as never);

  const names = columnNames(casing);
  const inspect = (sql: SqlDatabase): Tables => {
    const made = tablesIn(sql);
    for (const table of tables) checkTable(table, names, made, sql);
    return made;
  };
  // A machine of its own, so that the program's has no query but the program's.
  const inspector = machineOf({}, { inspect });
  const callOf = callsOn(inspector.query("inspect" as never) as Tables, inspector.control!.version);
  const db = databaseOf(schema, new Dialect(names, tables));
  const wrapped = (kind: "commands" | "queries", functions: AnyFunctions) =>
    mapFunctions(functions, (name, run) => {
      checkSynchronous(`${kind}.${name}`, run, NO_AWAIT);
      return (sql: SqlDatabase, argument: never, context: CommandContext) =>
        during({ ...callOf(sql, context, kind === "commands"), name }, () =>
          finished(name, run(db as never, argument, context as never)),
        );
    });
  const machine = machineOf(wrapped("commands", commands), wrapped("queries", queries));
  return Object.assign(machine, { commands, queries }) as unknown as SqliteMachine<Commands, Queries>;
}

/** `newest`: the tables that the program's `count` migrations make. */
function callsOn(newest: Tables, count: number) {
  let known: { readonly version: number; readonly tables: Tables } | null = null;
  return (db: SqlDatabase, context: CommandContext, isCommand: boolean): Omit<Call, "name"> => {
    const { version } = context;
    const isBehind = version < count;
    // Not in a query, which may run before the log has said what the cluster's first tables are.
    if (isCommand && known?.version !== version) known = { version, tables: tablesIn(db) };
    const tables = known?.version === version ? known.tables : isBehind ? tablesIn(db) : newest;
    return { db, command: isCommand ? context : null, tables, newest, isBehind };
  };
}

/** Leaves what is not a function, or not an object of them, for `sqliteMachine` to refuse. */
function mapFunctions(
  functions: AnyFunctions,
  wrap: (name: string, run: AnyFunctions[string]) => AnyFunctions[string],
): AnyFunctions {
  if (typeof functions !== "object" || functions === null || Array.isArray(functions)) return functions;
  return Object.fromEntries(
    Object.entries(functions).map(([name, run]) => [name, typeof run === "function" ? wrap(name, run) : run]),
  );
}
