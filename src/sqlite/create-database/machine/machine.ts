// The state machine of `createDatabase`. Its commands are encoded entries, and it has no queries: sessions use its
// state directly.
import { MachineMismatch } from "../../../library/for-products/errors.js";
import type { Stamp, StateMachine } from "../../../library/for-products/machines.js";
import { dropHeldTable } from "../../shared/files/held-table.js";
import { checkQuotes } from "../../shared/migrations/double-quotes.js";
import type { Sqlite } from "../../shared/native/connection.js";
import type { SqliteDriver } from "../../shared/native/driver.js";
import { adoptFile, checkIntegrity, checkStatements } from "../../shared/state/adopt-file.js";
import { DurableDatabase } from "../../shared/state/durable-database.js";
import { checkUsable } from "../../shared/state/schema-flaws.js";
import { statementOf } from "../statements/statement.js";
import { DatabaseState } from "./database-state.js";
import { decodeEntry, mayGrow } from "./entry.js";
import { checkSchema, checkShadowsUnused } from "./schema-checks.js";

const NOTHING = new Uint8Array(0);

/** The result of a command says whether its entry has been applied. */
export interface DatabaseMachine extends StateMachine<Uint8Array, boolean, never, never> {
  readonly durable: DurableDatabase<DatabaseState>;
  /** How many entries it has skipped because they have differed from their trial. */
  differences(): number;
}

export function databaseMachine(
  driver: SqliteDriver,
  report: (fault: string) => void = () => {},
): DatabaseMachine {
  // A function or an extension would be a part of the program that all replicas must agree on.
  const sqlite: Sqlite = { driver, extensions: [], functions: new Map() };
  let differences = 0;
  const execute = (entry: Uint8Array): boolean => {
    const outcome = durable.state.apply(decodeEntry(entry));
    if (typeof outcome === "boolean") return outcome;
    const { engine } = durable.state.file.connection;
    const isAlone = durable.engines.length === 1;
    if (isAlone || durable.engines.some((other) => other !== engine)) {
      throw new MachineMismatch(
        `a committed transaction ${outcome} with ${engine}: use the same Node.js or driver as the other replicas`,
      );
    }
    // Either file may be the damaged one. All healthy replicas do the same here, and their digests outvote it.
    report(
      `a transaction is skipped, because it ${outcome} here, unlike on the replica that has tried it: one of the two has a damaged database, and will copy the majority's`,
    );
    differences += 1;
    return false;
  };
  const durable: DurableDatabase<DatabaseState> = new DurableDatabase({
    name: "createDatabase",
    open: (options) => new DatabaseState({ ...options, sqlite }),
    // The first state is an empty file, and the rows are the whole state.
    start: () => {},
    resume: () => {},
    progress: () => NOTHING,
    checkProgress: () => {},
    execute,
    import: (path, migrations, mustSync) => importAsItIs(sqlite, path, migrations, mustSync),
  });
  return {
    // With this parameter, the replicas compare their clocks.
    encode: (entry, _stamp?: Stamp) => entry,
    decode: (bytes) => bytes,
    apply(entry) {
      durable.executes(entry);
      return execute(entry);
    },
    query() {
      throw new TypeError("createDatabase has no queries: use its fetch");
    },
    grows: mayGrow,
    snapshot: () => durable.snapshot(),
    restore: (chunks) => durable.restore(chunks),
    digest: () => durable.state.digest(),
    durable,
    differences: () => differences,
    engine: durable.state.file.connection.engine,
  };
}

/** The tables of the program's migrator stay, because that goes on running. An error says what is wrong with "it". */
async function importAsItIs(
  sqlite: Sqlite,
  path: string,
  migrations: number | undefined,
  mustSync: boolean,
): Promise<void> {
  if (migrations !== undefined)
    throw new Error("createDatabase does not count migrations: remove migrations from the option restore");
  await adoptFile(sqlite, path, (db) => {
    dropHeldTable(db);
    checkStatements(db, statementOf);
    checkQuotes(db);
    checkUsable(db);
    checkIntegrity(db);
  });
  const state = new DatabaseState({ sqlite, path, mustSync });
  try {
    checkSchema(state.file, "");
    checkShadowsUnused(state.file);
    state.commit({ slot: 1, meta: NOTHING, progress: NOTHING }, () => {});
  } finally {
    state.close();
  }
}
