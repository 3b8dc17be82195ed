// A transaction that spans calls. It is the list of its statements, with what the client has seen of each, and only
// now and then a trial on the connection. Rule: it goes on from another state only if every result is the same there.

import { answerTooBig, type Outcome } from "../../../sql/queries/results.js";
import { busy, SqlError, tooBig } from "../../../sql/queries/sql-error.js";
import type { DatabaseState, TrialEffect } from "../machine/database-state.js";
import type { Entry, Step } from "../machine/entry.js";
import { fingerprintOf } from "../machine/results.js";
import type { Runnable } from "../statements/statement.js";
import type { Access } from "./access.js";
import { type Call, runFirst, type Settings, sizeOf } from "./call.js";

/** This limits the total size of the statements and their values, so that the entry fits into a command. */
const MOST_BYTES = 64 << 20;
/** Each statement counts as this much on top of its text and values. */
const STEP_BYTES = 64;
/** How long a transaction may spend on reruns because others have written. */
const MOST_CHECKING_MS = 2000;

interface Seen {
  /** Null for a step of a savepoint. */
  readonly statement: Runnable | null;
  readonly step: Step;
  readonly fingerprint: string;
  /** A rerun has the same limit on its rows as the first run. */
  readonly mostBytes: number;
}

/** What its methods throw ends the transaction. An error that they return is only that of a statement. */
export class Transaction {
  readonly #access: Access;
  readonly #settings: Settings;
  /** Every step that has run is here, in order. All are run again if the state has changed. */
  readonly #all: Seen[] = [];
  /** These steps of `#all` go into the entry. Only they are run again if the state is the same. */
  readonly #logged: Seen[] = [];
  /** All results so far hold in the state with this number of `commits`. It is null before the first trial. */
  #base: number | null = null;
  /** This counts towards `MOST_BYTES`. It never shrinks, since a rollback to a savepoint removes no steps. */
  #bytes = 0;
  /** It turns true with the first statement that may need more space on disk. */
  #grows = false;
  /** This is the total time spent on reruns because others have written. */
  #checkingMs = 0;
  /** It turns true with the first logged statement, not counting savepoints. Until then there is nothing to commit. */
  hasWritten = false;
  /** The last rerun took this long. */
  costMs = 0;

  constructor(access: Access, settings: Settings) {
    this.#access = access;
    this.#settings = settings;
  }

  execute(call: Call, mostBytes: number): Promise<Outcome> {
    return this.#access.use(this, (state) => {
      this.#count(sizeOf(call));
      this.#resume(state);
      const { outcome, step, isLogged } = runFirst(this.#access, state, call, mostBytes);
      if (step !== null)
        this.#note(
          { statement: call.statement, step, fingerprint: fingerprintOf(outcome), mostBytes },
          isLogged,
        );
      this.hasWritten ||= isLogged;
      this.#grows ||= call.statement.grows;
      // Its rows are written, and the client cannot be told.
      if (!(outcome instanceof SqlError) && outcome.bytes > mostBytes) throw answerTooBig();
      return outcome;
    });
  }

  /** Begins, releases or rolls back to a savepoint. */
  control(kind: "savepoint" | "rollbackTo", sql: string): Promise<void> {
    return this.#access.use(this, (state) => {
      this.#count(sql.length);
      this.#resume(state);
      const step = this.#access.stepOf({ kind, sql, values: [] });
      const outcome = state.run(step, { mostBytes: 0, randomHex: this.#access.replica.options.randomHex });
      if (outcome instanceof SqlError) throw outcome;
      this.#note({ statement: null, step, fingerprint: fingerprintOf(outcome), mostBytes: 0 }, true);
    });
  }

  /** Calls `look` with the connection as this transaction sees it. */
  look<T>(look: (state: DatabaseState) => T): Promise<T> {
    return this.#access.use(this, (state) => {
      this.#resume(state);
      return look(state);
    });
  }

  /** Its entry for the present state, with its effect; or the error of a deferred foreign key. */
  prepare(): Promise<{ readonly entry: Entry; readonly effect: TrialEffect } | SqlError> {
    return this.look((state) => {
      const error = state.checkCommit();
      const effect = state.trialEffect;
      this.leave();
      if (error !== null) return error;
      const { hasForeignKeys, rowid } = this.#settings;
      const transactions = [{ rowid, steps: this.#logged.map(({ step }) => step) }];
      return { entry: { base: state.commits, hasForeignKeys, grows: this.#grows, transactions }, effect };
    });
  }

  /** Frees the connection. */
  leave(): void {
    this.#access.leave(this);
  }

  #count(bytes: number): void {
    this.#bytes += STEP_BYTES + bytes;
    if (this.#bytes > MOST_BYTES)
      throw tooBig(`a transaction's statements and values may have ${MOST_BYTES >> 20} MiB: split it up`);
  }

  #note(seen: Seen, isLogged: boolean): void {
    this.#all.push(seen);
    if (isLogged) this.#logged.push(seen);
  }

  #resume(state: DatabaseState): void {
    if (state.trialOwner === this) return;
    const isSameState = this.#base === state.commits;
    if (!isSameState && this.#checkingMs > MOST_CHECKING_MS)
      throw busy(
        "others keep writing during this long transaction: begin it for writing, which makes them wait",
      );
    state.beginTrial(this, this.#settings.hasForeignKeys);
    state.beginTransaction(this.#settings.rowid);
    // In the same state, the reads give what they gave.
    const again = isSameState ? this.#logged : this.#all;
    const { randomHex } = this.#access.replica.options;
    this.costMs = this.#access.rerunning(() => {
      for (const { statement, step, fingerprint, mostBytes } of again) {
        const outcome =
          (statement && state.objectionTo(statement)) ?? state.run(step, { mostBytes, randomHex });
        if (fingerprintOf(outcome) !== fingerprint)
          throw busy("another transaction has changed what this one has seen: run it again");
      }
      return again.length;
    });
    if (!isSameState) this.#checkingMs += this.costMs;
    this.#base = state.commits;
  }
}
