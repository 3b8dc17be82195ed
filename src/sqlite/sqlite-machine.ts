// `sqliteMachine`: named commands and queries on an SQLite database. The n-th migration leads to version n.
import { checkKnown } from "../base/known-options.js";
import { messageOf } from "../base/thrown.js";
import { decodeUtf8, encodeUtf8 } from "../base/utf8.js";
import {
  type DurableState,
  MachineMismatch,
  StateCorrupt,
  type StateMachine,
} from "../library/machine/machine.js";
import { namedCommands } from "../library/machine/named-commands.js";
import type {
  AnyFunctions,
  CallOf,
  CheckedCommands,
  CheckedNames,
  CommandFunctions,
  QueryFunctions,
  ResultOf,
} from "../library/machine/named-functions.js";
import type { NamedState } from "../library/machine/named-state.js";
import { makeSlot } from "../library/machine/slot.js";
import { builtInDriver, type SqliteDriver } from "./driver.js";
import { DurableDatabase } from "./durable-database.js";
import { type SqlDatabase, sqlDatabase } from "./sql-database.js";

export interface SqliteMachineOptions<
  Commands extends CommandFunctions<SqlDatabase>,
  Queries extends QueryFunctions<SqlDatabase>,
> {
  /**
   * SQL that makes the schema; an entry may have several statements. A new cluster runs all entries. To change a
   * running one, add an entry at the end: it runs once, when all replicas have it. `version` counts those that ran.
   */
  readonly migrations: readonly string[];
  /**
   * Functions that execute commands, by name: `(db, argument, { now, random, version }) => result`. Each call is a
   * transaction: if it throws, its changes are undone. They must be deterministic and synchronous.
   */
  readonly commands: Commands;
  /** Functions that answer queries, by name: `(db, argument, { now, version }) => answer`. They cannot write. */
  readonly queries: Queries;
  /** What better-sqlite3 exports. Default: `node:sqlite`, which needs Node.js 22.16 or later. */
  readonly driver?: SqliteDriver | undefined;
  /**
   * Whether a command may make the state larger: such commands are rejected while the disk is full. Default: all may.
   */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

/** The state machine that `sqliteMachine` makes. */
export interface SqliteMachine<Commands extends AnyFunctions, Queries extends AnyFunctions>
  extends StateMachine<CallOf<Commands>, ResultOf<Commands>, CallOf<Queries>, ResultOf<Queries>> {
  readonly commands: Commands;
  readonly queries: Queries;
  readonly durable: DurableState;
}

/** The bytes of decoded commands. */
const sources = makeSlot<Uint8Array>();

/**
 * Makes a state machine whose state is an SQLite database in the replica's `dataDir`. Throws a `TypeError` if an option
 * is invalid, or a migration fails on an empty database.
 */
export function sqliteMachine<
  Commands extends CommandFunctions<SqlDatabase>,
  Queries extends QueryFunctions<SqlDatabase>,
>(
  options: SqliteMachineOptions<Commands, Queries> & {
    readonly commands: CheckedCommands<Commands>;
    readonly queries: CheckedNames<Queries>;
  },
): SqliteMachine<Commands, Queries> {
  checkOptions(options);
  const migrations = [...options.migrations];
  const { driver = builtInDriver(), grows } = options;
  let durable: DurableDatabase;
  try {
    durable = new DurableDatabase(driver, migrations, {
      progress: () => named.progress(),
      checkProgress: (progress) => named.checkProgress(progress),
      resume: (progress) => named.resume(progress),
      execute: (command) => named.machine.apply(named.machine.decode(command), 0),
    });
  } catch (cause) {
    throw new TypeError(`sqliteMachine cannot make its database: ${messageOf(cause)}`, { cause });
  }
  const later = migrations.slice(1).map((sql, i) => [i + 2, () => durable.state.migrate(sql)] as const);
  const named = namedCommands<SqlDatabase, Commands, Queries>(
    { commands: options.commands, queries: options.queries, grows, migrations: Object.fromEntries(later) },
    namedStateOf(durable, migrations),
  );
  const { apply, decode, encode } = named.machine;
  return {
    ...named.machine,
    decode(bytes) {
      const command = decode(bytes);
      sources.set(command as object, bytes);
      return command;
    },
    apply(command, slot) {
      durable.executes((typeof command === "object" && sources.get(command)) || encode(command));
      return apply(command, slot);
    },
    snapshot: () => durable.snapshot(),
    restore: (chunks) => durable.restore(chunks),
    digest: () => durable.state.digest(named.progress()),
    durable,
  };
}

function namedStateOf(durable: DurableDatabase, migrations: readonly string[]): NamedState<SqlDatabase> {
  const db = sqlDatabase((statement, method, parameters) =>
    durable.state.execute(statement, method, parameters),
  );
  const migrationsIn = (first: Uint8Array) => JSON.parse(decodeUtf8(first)!) as string[];
  return {
    first: encodeUtf8(JSON.stringify(migrations)),
    isFirst: () => durable.state.isFirst,
    start(first) {
      try {
        durable.state.start(migrationsIn(first));
      } catch (cause) {
        if (cause instanceof StateCorrupt) throw cause;
        throw new MachineMismatch(
          `cannot make the cluster's first tables: ${messageOf(cause)}: use the same SQLite as the other replicas`,
          { cause },
        );
      }
    },
    complaint(recorded) {
      const words = (sql = "") => sql.trim().replace(/\s+/g, " ");
      const at = migrationsIn(recorded).findIndex((sql, i) => words(sql) !== words(migrations[i]));
      if (at < 0) return null;
      return (
        `migration ${at + 1} differs from the one that the cluster has run, which has no effect on a running cluster: ` +
        "put it back, and add the change at the end of migrations"
      );
    },
    migrationText: (version) => migrations[version - 1]!,
    change: (run, context) => durable.state.change(() => run(db), context),
    rehearse: (run, context) => void durable.state.change(() => run(db), context, false),
    read: (run, context) => durable.state.read(() => run(db), context),
  };
}

function checkOptions(options: object): void {
  checkKnown("sqliteMachine", options, ["migrations", "commands", "queries", "driver", "grows"]);
  const { migrations, commands, queries, driver } = options as Record<string, unknown>;
  const isList = Array.isArray(migrations) && migrations.length > 0;
  if (!isList || !Array.from(migrations).every((sql) => typeof sql === "string")) {
    throw new TypeError(
      'migrations must be a list of SQL texts with at least one entry, such as ["CREATE TABLE orders (item TEXT)"]',
    );
  }
  for (const [name, functions] of Object.entries({ commands, queries })) {
    if (typeof functions !== "object" || functions === null || Array.isArray(functions))
      throw new TypeError(
        `${name} must be an object with functions by name: { name: (db, argument) => result }`,
      );
  }
  if (driver !== undefined && typeof driver !== "function") {
    throw new TypeError(
      'driver must be a class, not a module or an open database: import driver from "better-sqlite3"',
    );
  }
}
