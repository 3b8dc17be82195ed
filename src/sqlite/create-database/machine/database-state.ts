// The state of `createDatabase`: one connection, which applies the log's entries, answers reads, and tries out
// uncommitted transactions. Rule: a trial leaves no trace, and only its owner sees it, because any other use of the
// connection rolls it back first.
import { assert } from "../../../base/assert.js";
import { Random, type RandomHex } from "../../../base/random.js";
import { StateCorrupt } from "../../../library/for-products/errors.js";
import type { Column, Outcome, Result } from "../../../sql/queries/results.js";
import { errorOfDriver, foreignKeyFailed, refused, SqlError } from "../../../sql/queries/sql-error.js";
import { ReplacedParent } from "../../shared/state/replaced-parents.js";
import { flawsOfSchema } from "../../shared/state/schema-flaws.js";
import { type Held, StateFile, type StateFileOptions } from "../../shared/state/state-file.js";
import type { Runnable } from "../statements/statement.js";
import type { Entry, LoggedTransaction, Step } from "./entry.js";
import { columnsOf, resultOf } from "./results.js";
import { checkSchema, shadowsIn } from "./schema-checks.js";

const FORMAT = 1;
const NOTHING = new Uint8Array(0);
const NO_CHANCE: RandomHex = (bytes) => "00".repeat(bytes);

/** What a rollback does not restore by itself. */
interface Mark {
  readonly savepoint: string;
  readonly sum: number;
  readonly writtenBytes: number;
  readonly schemaChanges: number;
}

interface Trial {
  readonly owner: object;
  readonly hasForeignKeys: boolean;
  readonly mark: Mark;
  /** Of the committed state. */
  readonly digest: number;
  /** The size of the committed state, if foreign keys are off. */
  readonly copiedBytes: number | null;
}

export interface TrialEffect {
  /** With the rows of the trial. */
  readonly digest: number;
  /** About how much disk space a replica cannot do without when it applies the entry. */
  readonly roomBytes: number;
}

/** How a step runs. */
export interface RunOptions {
  /** Limits the rows of its result. */
  readonly mostBytes: number;
  /** For a step without a seed. */
  readonly randomHex: RandomHex;
  /** It is a part of an entry, so it is too late for new reasons to refuse it. */
  readonly isLogged?: boolean;
}

const REPLAY: RunOptions = { mostBytes: 0, randomHex: NO_CHANCE, isLogged: true };

export class DatabaseState {
  readonly file: StateFile;
  #trial: Trial | null = null;
  /** Counts the statements that may have changed the schema. */
  #schemaChanges = 0;
  /** The digest's triggers are gone, and the cached statements may be out of date. */
  #isSchemaStale = false;
  /** In upper case: the tables in which virtual tables store their data. */
  #shadows: ReadonlySet<string> = new Set();
  /** What the current transaction has done. */
  #transaction = { hasSettings: false, schemaChangesBefore: 0, rowid: 0n };
  /** Those of the schema before the transaction on trial changed it; null if it has not. */
  #flawsBefore: readonly string[] | null = null;
  /** Why the transaction on trial cannot be committed: it has a statement that a replay would not undo. */
  #refusal: SqlError | null = null;
  /** Whether the last step got as far as running. One that does not compile has no effect. */
  hasRun = false;

  /** Throws the driver's errors, and `MachineMismatch`. */
  constructor(options: StateFileOptions) {
    this.file = new StateFile(options, { name: "createDatabase", newestFormat: FORMAT });
    try {
      this.#load();
    } catch (error) {
      this.file.close();
      throw error;
    }
  }

  #load(): void {
    this.file.load();
    this.#learnSchema();
  }

  #learnSchema(): void {
    this.file.rereadSchema();
    this.file.learnSchema(true);
    this.#shadows = shadowsIn(this.file);
    this.#isSchemaStale = false;
  }

  /** How many transactions have been committed. Equal numbers mean equal states. */
  get commits(): number {
    return this.file.rows.state.count;
  }

  digest(): number {
    this.file.assertWell();
    return this.#trial?.digest ?? this.file.rows.digest(NOTHING);
  }

  /**
   * Returns false if the entry is skipped, because another one has come between its trial and now. If it does not go as
   * its trial did, it has no effect either, and the result has words for the difference.
   */
  apply(entry: Entry): boolean | string {
    if (entry.base !== this.commits) return false;
    const { file } = this;
    this.endTrial();
    const turnsKeysOff = !entry.hasForeignKeys && (file.keys.areUsed || mentionsKeys(entry));
    if (turnsKeysOff) file.own(() => file.turnKeysOff());
    const before = { ...file.rows.state };
    const mark = this.#mark("_synod_entry");
    const difference = this.#applyAll(entry.transactions);
    if (difference === null) file.run(`RELEASE ${mark.savepoint}`);
    else {
      this.#undo(mark);
      file.rows.state = before;
    }
    if (turnsKeysOff) file.turnKeysOn();
    return difference ?? true;
  }

  #applyAll(transactions: readonly LoggedTransaction[]): string | null {
    const { file } = this;
    for (const transaction of transactions) {
      const difference = this.#replay(transaction);
      if (difference !== null) return difference;
      if (this.#hasChangedSchema) {
        file.rows.readFromStart();
        // Synod 0.5.0 has committed transactions that violate a deferred key, and then drop it.
        file.own(() => file.keys.forgetViolations());
      }
      file.own(() => file.rows.counted(true));
    }
    return null;
  }

  get #hasChangedSchema(): boolean {
    return this.#schemaChanges > this.#transaction.schemaChangesBefore;
  }

  /** Runs an entry on trial. Returns the digest after it, or words for how it has differed from its first trial. */
  tryEntry(entry: Entry): number | string {
    this.beginTrial(entry, entry.hasForeignKeys);
    try {
      for (const transaction of entry.transactions) {
        const difference = this.#replay(transaction);
        if (difference !== null) return difference;
      }
      return this.trialEffect.digest;
    } finally {
      this.endTrial();
    }
  }

  #replay({ rowid, steps }: LoggedTransaction): string | null {
    // A client need not release its savepoints.
    const hasSavepoints = steps.some(({ kind }) => kind === "savepoint");
    if (hasSavepoints) this.file.run("SAVEPOINT _synod_transaction");
    this.beginTransaction(rowid);
    for (const step of steps) {
      const outcome = this.run(step, REPLAY);
      const fails = outcome instanceof SqlError;
      if (fails !== step.fails) return fails ? `fails (${outcome.message})` : "lacks an error";
    }
    const error = this.#checkCommit(false);
    if (error !== null) return `fails (${error.message})`;
    if (hasSavepoints) this.file.run("RELEASE _synod_transaction");
    this.#endSettings();
    return null;
  }

  get trialOwner(): object | null {
    return this.#trial?.owner ?? null;
  }

  get trialEffect(): TrialEffect {
    const { file } = this;
    const digest = file.rows.digest(NOTHING);
    const trial = this.#trial;
    if (trial === null || trial.copiedBytes === null) return { digest, roomBytes: 0 };
    const { copiedBytes, mark } = trial;
    const changedBytes = Math.min(file.rows.writtenBytes - mark.writtenBytes, copiedBytes);
    // New pages are in the write-ahead log and in the file.
    return { digest, roomBytes: copiedBytes + changedBytes + 2 * (file.bytes - copiedBytes) };
  }

  /** Ends another trial first. Without foreign keys, this may have to copy the file, and then throws `ENOSPC`. */
  beginTrial(owner: object, hasForeignKeys: boolean): void {
    this.endTrial();
    if (!hasForeignKeys) this.file.turnKeysOff();
    const copiedBytes = hasForeignKeys ? null : this.file.bytes;
    this.#trial = {
      owner,
      hasForeignKeys,
      copiedBytes,
      digest: this.digest(),
      mark: this.#mark("_synod_trial"),
    };
  }

  endTrial(): void {
    const trial = this.#trial;
    if (trial === null) return;
    this.#trial = null;
    this.#undo(trial.mark);
    if (!trial.hasForeignKeys) this.file.turnKeysOn();
  }

  /** Within a trial: calls `run`, and undoes what it has done unless it returns true. */
  attempt(run: () => boolean): void {
    assert(this.#trial !== null, "what is not in the log runs on trial");
    const mark = this.#mark("_synod_attempt");
    if (!run()) {
      this.#undo(mark);
      return;
    }
    this.file.run(`RELEASE ${mark.savepoint}`);
    this.#endSettings();
  }

  #mark(savepoint: string): Mark {
    const { rows } = this.file;
    this.file.run(`SAVEPOINT ${savepoint}`);
    return {
      savepoint,
      sum: rows.state.sum,
      writtenBytes: rows.writtenBytes,
      schemaChanges: this.#schemaChanges,
    };
  }

  #undo({ savepoint, sum, writtenBytes, schemaChanges }: Mark): void {
    const { file } = this;
    file.run(`ROLLBACK TO ${savepoint}`);
    file.run(`RELEASE ${savepoint}`);
    file.rows.state.sum = sum;
    file.rows.writtenBytes = writtenBytes;
    this.#endSettings();
    if (this.#schemaChanges > schemaChanges) file.own(() => this.#learnSchema());
  }

  #endSettings(): void {
    if (!this.#transaction.hasSettings) return;
    this.#transaction.hasSettings = false;
    this.file.own(() =>
      this.file.connection.exec("PRAGMA defer_foreign_keys = OFF; PRAGMA legacy_alter_table = OFF"),
    );
  }

  /** Makes the connection forget earlier statements, which differ between replicas. */
  beginTransaction(rowid: bigint): void {
    this.#transaction = { hasSettings: false, schemaChangesBefore: this.#schemaChanges, rowid };
    this.#flawsBefore = null;
    this.#refusal = null;
    this.file.last.reset(rowid);
  }

  /** Outside a trial, only the log may write. */
  run(step: Step, { mostBytes, randomHex, isLogged = false }: RunOptions): Outcome {
    const { file } = this;
    const { kind, now } = step;
    const { sum } = file.rows.state;
    file.assertWell();
    this.hasRun = false;
    const generator = (): Random => {
      step.seed ??= Array.from({ length: 4 }, () => Number.parseInt(randomHex(4), 16));
      return Random.ofState(step.seed);
    };
    file.time.begin({ now, isReplicated: kind !== "read", generator });
    try {
      const result = file.refusing(() =>
        kind === "schema" ? this.#changeSchema(step, isLogged) : this.#execute(step, mostBytes, isLogged),
      );
      this.#transaction.rowid = result.rowid ?? this.#transaction.rowid;
      return result;
    } catch (error) {
      if (error instanceof StateCorrupt) throw error;
      // How many rows came before the failure depends on the query's plan.
      file.rows.state.sum = sum;
      // SQLite's manual promises this, but with the digest's triggers a row gets its id before its keys are checked.
      if (kind === "rows" && this.hasRun) file.last.reset(this.#transaction.rowid);
      // Statements are compiled for the settings, and only a pragma that runs makes SQLite compile them again.
      if (kind === "setting") file.connection.forgetStatements();
      if (!(error instanceof ReplacedParent)) return errorOfDriver(error);
      this.#refusal = refused(error.message);
      return this.#refusal;
    }
  }

  #execute(step: Step, mostBytes: number, isLogged: boolean): Result {
    // A migration may have hundreds of statements in a row, so the schema is read only when a statement needs it.
    if (this.#isSchemaStale && (step.kind === "rows" || step.kind === "read")) this.#learnSchema();
    if (step.kind === "setting") {
      this.#transaction.hasSettings = true;
      // SQLite changes a setting while it compiles the pragma, even if a syntax error follows.
      this.hasRun = true;
    }
    if (step.kind === "rollbackTo" && this.#hasChangedSchema) this.#isSchemaStale = true;
    const run = (): Result =>
      resultOf(this.file.connection, step, mostBytes, () => {
        this.hasRun = true;
      });
    return step.kind === "rows" && !isLogged ? this.file.guardingIndexes(step.sql, run) : run();
  }

  #changeSchema(step: Step, isLogged: boolean): Result {
    const { file } = this;
    // The order of the rows that it stores may depend on the statistics.
    if (this.#isSchemaStale && /select/i.test(step.sql)) this.#learnSchema();
    this.#schemaChanges += 1;
    this.#isSchemaStale = true;
    file.own(() => file.rows.unwatch());
    file.run("SAVEPOINT _synod_schema");
    try {
      if (!isLogged) this.#flawsBefore ??= flawsOfSchema(file.connection);
      const result = this.#execute(step, Number.POSITIVE_INFINITY, isLogged);
      checkSchema(file, step.sql);
      return result;
    } catch (error) {
      file.run("ROLLBACK TO _synod_schema");
      throw error;
    } finally {
      file.run("RELEASE _synod_schema");
    }
  }

  /** Only the end of a transaction counts, because a table that is being rebuilt exists twice. */
  #newFlaw(): SqlError | null {
    const before = this.#flawsBefore;
    if (before === null) return null;
    const { flaws } = this;
    // One that is only renamed is not new.
    if (flaws.length <= before.length) return null;
    return refused(`the ${flaws.find((flaw) => !before.includes(flaw)) ?? flaws[0]}`);
  }

  get flaws(): string[] {
    return this.file.own(() => flawsOfSchema(this.file.connection));
  }

  /** Why the transaction cannot be committed. It changes `last_insert_rowid()`, so call it last. */
  checkCommit(acceptsFlaws = false): SqlError | null {
    if (this.#refusal !== null) return this.#refusal;
    return this.#checkCommit(this.#hasChangedSchema) ?? (acceptsFlaws ? null : this.#newFlaw());
  }

  #checkCommit(mayHaveDroppedKey: boolean): SqlError | null {
    const { file } = this;
    const error = this.#withSchema(() => {
      // Full-text indexes write what they have only in memory. That can fail, and would show in the next `changes()`.
      if (this.#shadows.size > 0) file.connection.exec("SAVEPOINT flush; RELEASE flush");
    });
    if (error instanceof SqlError) return error;
    const mayBeViolated = mayHaveDroppedKey || file.keys.areDeferred || this.#transaction.hasSettings;
    return mayBeViolated && file.own(() => file.keys.isOneViolated()) ? foreignKeyFailed() : null;
  }

  /** Why a statement cannot run in the present state; null if it can. */
  objectionTo({ droppedTable, possibleShadows }: Runnable): SqlError | null {
    if (droppedTable === null && possibleShadows.length === 0) return null;
    const hasForeignKeys = this.#trial?.hasForeignKeys !== false;
    const find = (): SqlError | null => {
      const shadow = possibleShadows.find((name) => this.#shadows.has(name));
      if (shadow !== undefined)
        return refused(
          `${shadow.toLowerCase()} belongs to a virtual table, and differs between replicas: use that table instead`,
        );
      const dependent =
        droppedTable !== null && hasForeignKeys ? this.file.keys.dependentOf(droppedTable) : undefined;
      if (dependent === undefined) return null;
      return refused(
        `dropping ${droppedTable} would delete or change rows of ${dependent}: to rebuild a table, use client.migrate(), which turns foreign keys off; otherwise remove those rows first`,
      );
    };
    return possibleShadows.length > 0 ? this.#withSchema(find) : this.file.own(find);
  }

  /** Compiles a statement without running it. */
  describe(sql: string): readonly Column[] | SqlError {
    return this.#withSchema(() => columnsOf(this.file.connection, sql));
  }

  /** Calls `run` once the schema has been read. Either may fail because of what a client has done. */
  #withSchema<T>(run: () => T): T | SqlError {
    try {
      return this.file.refusing(() => {
        if (this.#isSchemaStale) this.#learnSchema();
        return run();
      });
    } catch (error) {
      if (error instanceof StateCorrupt) throw error;
      return errorOfDriver(error);
    }
  }

  /** As `StateFile.commit`. */
  commit(held: Held, beforeWriting: () => void): void {
    this.endTrial();
    this.file.commit(held, FORMAT, { beforeWriting, reload: () => this.#load() });
  }

  /** What is not committed is lost. */
  close(): void {
    this.file.close();
  }
}

/** Unless it does, or the schema has foreign keys, it makes no difference whether they are on. */
function mentionsKeys({ transactions }: Entry): boolean {
  return transactions.some(({ steps }) => steps.some(({ sql }) => /references|foreign_keys/i.test(sql)));
}
