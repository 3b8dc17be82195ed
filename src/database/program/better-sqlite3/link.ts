// What a `Database` and its statements share: the session, and the states in which better-sqlite3 refuses a call.
import { SqlError } from "../../../sql/queries/sql-error.js";
import { extendedNameOf } from "../../engine/codes.js";
import type { SyncAccess } from "../sync/node-sync.js";
import type { SyncSession } from "../sync/sync-session.js";
import type { Steps } from "../sync/waits.js";

export class SqliteError extends Error {
  code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}
SqliteError.prototype.name = "SqliteError";

const BUSY = "This database connection is busy executing a query";

/** The engine's memory is not garbage collected, and an open transaction keeps its pin. */
const dropped = new FinalizationRegistry<SyncSession>((session) => session.close());

export class Link {
  readonly #sleeper: SyncAccess["sleeper"];
  readonly #onClose: () => void;
  /** A function of the program is being called, which must not use this connection. */
  #isRunning = false;
  readonly session: SyncSession;
  readonly verbose: ((sql: string) => void) | null;
  isOpen = true;
  iterators = 0;
  isUnsafe = false;
  hasSafeIntegers = false;

  constructor(
    sleeper: SyncAccess["sleeper"],
    session: SyncSession,
    verbose: Link["verbose"],
    onClose: () => void,
  ) {
    this.#sleeper = sleeper;
    this.#onClose = onClose;
    this.session = session;
    this.verbose = verbose;
    dropped.register(this, session, this);
  }

  close(): void {
    if (!this.isOpen) return;
    this.checkNoIterator();
    this.call(() => this.session.close());
    this.isOpen = false;
    // The registry would keep the session for good if one of its functions refers to the connection.
    dropped.unregister(this);
    this.session.runner.local.functions.list.length = 0;
    this.#onClose();
  }

  checkFree(): void {
    if (!this.isOpen) throw new TypeError("The database connection is not open");
    if (this.#isRunning) throw new TypeError(BUSY);
  }

  checkNoIterator(): void {
    if (this.iterators > 0) throw new TypeError(BUSY);
  }

  checkMayWrite(): void {
    if (!this.isUnsafe) this.checkNoIterator();
  }

  log(sql: string): void {
    const { verbose } = this;
    if (verbose !== null) this.call(() => verbose(sql));
  }

  run<T>(steps: Steps<T>): T {
    return this.call(() => this.#sleeper.run(steps));
  }

  call<T>(work: () => T): T {
    this.checkFree();
    this.#isRunning = true;
    try {
      return work();
    } catch (error) {
      throw publicErrorOf(error);
    } finally {
      this.#isRunning = false;
    }
  }
}

/** Only an `SqlError` is changed. */
export function publicErrorOf(error: unknown): unknown {
  if (!(error instanceof SqlError)) return error;
  const { code, rawCode, message } = error;
  if (code === "SQL_NO_STATEMENT") return new RangeError("The supplied SQL string contains no statements");
  if (code === "SQL_MANY_STATEMENTS")
    return new RangeError("The supplied SQL string contains more than one statement");
  return new SqliteError(message, extendedNameOf(rawCode) ?? code);
}
