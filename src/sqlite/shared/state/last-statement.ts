// Keeps `last_insert_rowid()`, `changes()` and the result of `run` from telling what this connection did before the
// running command, which differs between replicas. That takes a statement, so it is put off until one could tell.
import { type Examined, isPlainDefinition, QUERY } from "../text/examine.js";

export class LastStatement {
  readonly #run: (sql: string) => void;
  /** Whether a plain `INSERT` always adds a row with a rowid, and does nothing else. */
  #isSchemaPlain = false;
  /** The connection still knows a statement from before the command. */
  #isRemembered = false;

  constructor(run: (sql: string) => void) {
    this.#run = run;
    run("CREATE TEMP TABLE _synod_rowid (unused)");
  }

  /** Call this when the schema has changed, with all its `CREATE` statements. */
  learnSchema(definitions: readonly string[]): void {
    this.#isSchemaPlain = definitions.every(isPlainDefinition);
  }

  forget(): void {
    this.#isRemembered = false;
    this.#run("REPLACE INTO _synod_rowid (rowid) VALUES (0)");
  }

  /** Call `before` and `after` for each statement of the command then. */
  forgetLater(): void {
    if (this.#isSchemaPlain) this.#isRemembered = true;
    else this.forget();
  }

  /** `tellsChanges`: the program gets the result of `run`. */
  before({ caller, isPlainInsert, readsLastStatement }: Examined, tellsChanges: boolean): void {
    const cannotTell = !readsLastStatement && (isPlainInsert || (caller === QUERY && !tellsChanges));
    if (this.#isRemembered && !cannotTell) this.forget();
  }

  after({ isPlainInsert }: Examined, hasFailed: boolean): void {
    if (!this.#isRemembered || !isPlainInsert) return;
    this.#isRemembered = false;
    // Like the insert, this changes no row.
    if (hasFailed) this.reset(0n);
  }

  /** From now on, `last_insert_rowid()` is `rowid`, and `changes()` is 0. */
  reset(rowid: bigint): void {
    if (rowid === 0n) this.forget();
    else {
      this.#run(`REPLACE INTO _synod_rowid (rowid) VALUES (${rowid})`);
      this.#run("DELETE FROM _synod_rowid");
    }
    this.#run("DELETE FROM _synod_rowid WHERE 0");
  }
}
