// `sqliteMachine`: named commands and queries on an SQLite database. The n-th migration leads to version n.
import { basename, resolve } from "node:path";
import { checkKnown } from "../../base/known-options.js";
import { messageOf } from "../../base/thrown.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { MachineMismatch, StateCorrupt } from "../../library/for-products/errors.js";
import {
  type AnyFunctions,
  type CallOf,
  type CheckedCommands,
  type CheckedNames,
  type CommandFunctions,
  type DurableState,
  makeSlot,
  type NamedState,
  namedCommands,
  type QueryFunctions,
  type ResultOf,
  type StateMachine,
} from "../../library/for-products/machines.js";
import { type Migration, migrationOf, sumOf, type WrittenMigration } from "../../sql/migrations/migration.js";
import { migrationsIn } from "../../sql/migrations/migration-folder.js";
import { TOOLS } from "../../sql/migrations/tool-tables.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { withStandardQuotes } from "../shared/migrations/double-quotes.js";
import { Connection, type Sqlite } from "../shared/native/connection.js";
import { builtInDriver, checkDriver, type SqliteDriver } from "../shared/native/driver.js";
import { withAddress } from "../shared/native/exact-values.js";
import { awaitsMigration } from "./later-schema.js";
import { runBatch } from "./migration-batch.js";
import { NamedDatabase } from "./named-database.js";
import { boundOf, type SqlDatabase, type SqlValue, sqlDatabase } from "./sql-database.js";

export interface SqliteMachineOptions<
  Commands extends CommandFunctions<SqlDatabase>,
  Queries extends QueryFunctions<SqlDatabase>,
> {
  /**
   * SQL that makes the schema; an entry may have several statements. A new cluster runs all entries. To change a
   * running one, add an entry at the end: it runs once, when all replicas have it. `version` counts those that ran.
   * The cluster records them, and a program that would run one twice or skip one does not start.
   * Or the path or URL of a folder of migrations from drizzle-kit or Prisma.
   */
  readonly migrations: readonly string[] | string | { readonly href: string };
  /**
   * Functions that execute commands, by name: `(db, argument, { now, random, version }) => result`. Each call is a
   * transaction: if it throws, its changes are undone. They must be deterministic and synchronous.
   */
  readonly commands: Commands;
  /** Functions that answer queries, by name: `(db, argument, { now, version }) => answer`. They cannot write. */
  readonly queries: Queries;
  /** What better-sqlite3 exports. Default: `node:sqlite`. */
  readonly driver?: SqliteDriver | undefined;
  /**
   * Your own SQL functions, by name. They must be deterministic. Integers are passed as numbers, or as bigints beyond
   * 2^53; a number that you return is a real.
   */
  readonly functions?: Readonly<Record<string, (...values: never[]) => SqlValue>> | undefined;
  /** Paths of SQLite extensions to load, such as sqlite-vec. All replicas need the same. */
  readonly extensions?: readonly string[] | undefined;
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
  readonly engine: string;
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
  const given = options.migrations;
  const written = isFolder(given)
    ? migrationsIn(typeof given === "string" ? given : given.href)
    : given.map((sql) => ({ sql }));
  const { driver = builtInDriver(), extensions = [], grows } = options;
  const functions = new Map(
    Object.entries(options.functions ?? {}).map(([name, body]) => [name, forSql(name, body)]),
  );
  // Each new connection loads them, perhaps in another working directory. The system searches for a plain name.
  const paths = extensions.map((path) => (basename(path) === path ? path : resolve(path)));
  const sqlite: Sqlite = { driver, extensions: paths, functions };
  let migrations: readonly Migration[];
  let durable: NamedDatabase;
  try {
    migrations = runnable(written, sqlite);
    durable = new NamedDatabase(sqlite, migrations, {
      progress: () => named.progress(),
      checkProgress: (progress) => named.checkProgress(progress),
      resume: (progress) => named.resume(progress),
      execute: (command) => named.machine.apply(named.machine.decode(command), 0),
    });
  } catch (cause) {
    throw new TypeError(`sqliteMachine cannot make its database: ${messageOf(cause)}`, { cause });
  }
  // Without a manifest, the log only names a migration, which then runs as it is written, as in Synod 0.4.0.
  const later = migrations.slice(1).map(({ sql }, i) => [i + 2, () => durable.state.migrate(sql)] as const);
  const named = namedCommands<SqlDatabase, Commands, Queries>(
    { commands: options.commands, queries: options.queries, grows, migrations: Object.fromEntries(later) },
    namedStateOf(durable, migrations),
  );
  const { apply, decode, encode } = named.machine;
  const control = named.machine.control!;
  control.obstacle = () => durable.obstacleTo(migrations.slice(control.inForce()).map(({ text }) => text));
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
    engine: durable.state.engine,
  };
}

function runnable(written: readonly WrittenMigration[], sqlite: Sqlite): Migration[] {
  const migrations = written.map(migrationOf);
  if (written[0]!.label?.tool !== TOOLS.prisma) return migrations;
  const db = Connection.of(sqlite, ":memory:");
  try {
    return withStandardQuotes(migrations, db);
  } finally {
    db.close();
  }
}

function forSql(name: string, body: (...values: never[]) => SqlValue): (...values: StoredValue[]) => unknown {
  const narrowed = (value: StoredValue) =>
    typeof value === "bigint" && Number.isSafeInteger(Number(value)) ? Number(value) : value;
  return (...values) =>
    withAddress(boundOf(body(...(values.map(narrowed) as never[])), "the result of", name));
}

function namedStateOf(durable: NamedDatabase, migrations: readonly Migration[]): NamedState<SqlDatabase> {
  const db = sqlDatabase(() => durable.state);
  const textsOf = (versions: readonly number[]) =>
    versions.flatMap((version) => migrations[version - 1]?.sql ?? []);
  const recordedIn = (first: Uint8Array) => JSON.parse(decodeUtf8(first)!) as string[];
  return {
    first: encodeUtf8(JSON.stringify(migrations.map(({ text }) => text))),
    isFirst: () => durable.state.isFirst,
    start(first) {
      try {
        durable.state.start(recordedIn(first));
      } catch (cause) {
        if (cause instanceof StateCorrupt) throw cause;
        throw new MachineMismatch(
          `cannot make the cluster's first tables: ${messageOf(cause)}: use the same SQLite as the other replicas`,
          { cause },
        );
      }
    },
    // The first state is the scripts, which are compared by their sums.
    complaint: () => null,
    migrationText: (version) => migrations[version - 1]!.sql,
    scripts: {
      all: migrations,
      sumsIn: (first) => recordedIn(first).map(sumOf),
      run: (texts, context, keeps) =>
        runBatch(durable.state, { texts, context, keeps, trialPath: durable.trialPath }),
    },
    lacks(run, context) {
      try {
        durable.state.rehearse(() => run(db), context);
        return null;
      } catch (error) {
        const message = messageOf(error);
        const pending = migrations.slice(context.version).map(({ text }) => text);
        // Any other error is the command's own, which its caller gets when it is executed.
        return error instanceof MachineMismatch || awaitsMigration(message, pending) ? message : null;
      }
    },
    change: (run, context, versions) =>
      versions === undefined
        ? durable.state.change(() => run(db), context)
        : durable.state.changeSchema(() => run(db), context, textsOf(versions)),
    rehearse(run, context, versions = []) {
      const texts = textsOf(versions);
      if (durable.state.needSeparateTransactions(texts)) {
        throw new Error(
          "one migration of this release needs foreign keys on and another needs them off: first run Synod 0.5.0 or later on all replicas",
        );
      }
      durable.state.changeSchema(() => run(db), context, texts, false);
    },
    read: (run, context) => durable.state.read(() => run(db), context),
  };
}

function isFolder(migrations: unknown): migrations is string | { readonly href: string } {
  return typeof migrations === "string" || migrations instanceof URL;
}

function checkOptions(options: object): void {
  checkKnown("sqliteMachine", options, [
    "migrations",
    "commands",
    "queries",
    "driver",
    "functions",
    "extensions",
    "grows",
  ]);
  const {
    migrations,
    commands,
    queries,
    driver,
    functions = {},
    extensions = [],
  } = options as Record<string, unknown>;
  const isList = Array.isArray(migrations) && migrations.length > 0;
  if (!isFolder(migrations) && !(isList && Array.from(migrations).every((sql) => typeof sql === "string"))) {
    throw new TypeError(
      'migrations must be a list of SQL texts with at least one entry, such as ["CREATE TABLE orders (item TEXT)"], or a folder',
    );
  }
  for (const [name, functions] of Object.entries({ commands, queries })) {
    if (typeof functions !== "object" || functions === null || Array.isArray(functions))
      throw new TypeError(
        `${name} must be an object with functions by name: { name: (db, argument) => result }`,
      );
  }
  const isFunction = (value: unknown) => typeof value === "function";
  if (typeof functions !== "object" || functions === null || !Object.values(functions).every(isFunction))
    throw new TypeError("functions must be an object with functions by name: { double: (n) => 2 * n }");
  if (!Array.isArray(extensions) || !extensions.every((path) => typeof path === "string"))
    throw new TypeError("extensions must be a list of paths of SQLite extensions");
  checkDriver(driver);
}
