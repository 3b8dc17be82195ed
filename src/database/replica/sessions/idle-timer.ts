// Ends what a session holds between two statements, if its client stays silent: a writing transaction, or the turn of a
// paused rebuild.
import { idleForTooLong, type SqlError } from "../../../sql/queries/sql-error.js";
import type { Context } from "./context.js";
import type { OriginPolicy } from "./origins.js";
import { REBUILD_PAUSE_MS } from "./table-rebuild.js";

interface IdleSession {
  readonly isUnlimited: boolean;
  readonly hasTurn: boolean;
  endTransaction(error: SqlError): void;
}

export class IdleTimer {
  readonly #context: Context;
  readonly #policy: OriginPolicy;
  readonly #session: IdleSession;
  #timer: unknown;

  constructor(context: Context, policy: OriginPolicy, session: IdleSession) {
    this.#context = context;
    this.#policy = policy;
    this.#session = session;
  }

  /** For a session that has the turn. */
  watchTransaction(): void {
    const { idleTimeout } = this.#policy;
    if (idleTimeout === "never") return;
    const context = this.#context;
    const { idleTransactionMs } = context.timeouts;
    context.silentSince = context.replica.clock.now();
    this.#start(idleTransactionMs, () => {
      if (idleTimeout === "unlessUnlimited" && this.#session.isUnlimited) this.watchTransaction();
      else this.#session.endTransaction(idleForTooLong(idleTransactionMs));
    });
  }

  watchRebuild(leaveTurn: () => void): void {
    this.#start(REBUILD_PAUSE_MS, leaveTurn);
  }

  /** Call this before the session leaves its turn, and when its client speaks. */
  stop(): void {
    this.#context.replica.clock.cancel(this.#timer);
    if (this.#session.hasTurn) this.#context.silentSince = Number.POSITIVE_INFINITY;
  }

  #start(ms: number, task: () => void): void {
    const { clock } = this.#context.replica;
    this.#timer = clock.at(clock.now() + ms, task);
  }
}
