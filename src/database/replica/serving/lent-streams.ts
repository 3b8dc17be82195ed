// The replica's half of quick transactions. It keeps their sessions from the `BEGIN` until the program hands their
// streams back, and then passes them on to the Hrana service.
import type { CancelSignal } from "../../../base/cancel.js";
import type { Backend, Query } from "../../../sql/hrana/backend.js";
import type { HranaService, HttpAnswer } from "../../../sql/hrana/service.js";
import { Stream } from "../../../sql/hrana/stream.js";
import type { Outcome } from "../../../sql/queries/results.js";
import type { Handback, Loan } from "../../border/quick-transactions.js";
import type { SharedState } from "../../border/shared-state.js";
import { NEW_STREAM } from "../../engine/stream-values.js";
import { plainQuery } from "../../tasks/runner.js";
import { POLICIES } from "../sessions/origins.js";
import { OwnStream } from "../sessions/own-stream.js";
import { Session } from "../sessions/session.js";
import type { Sessions } from "../sessions/sessions.js";

/** For a request whose `BEGIN` has run already. It looks like a new stream until the request gets to that statement. */
class BegunStream extends OwnStream {
  #ofBegin: Outcome | null;

  constructor(session: Session, ofBegin: Outcome) {
    super(session);
    this.#ofBegin = ofBegin;
  }

  override get isAutocommit(): boolean {
    return this.#ofBegin !== null || super.isAutocommit;
  }

  override async execute(query: Query, mostBytes: number): Promise<Outcome> {
    const ofBegin = this.#ofBegin;
    this.#ofBegin = null;
    return ofBegin ?? super.execute(query, mostBytes);
  }
}

export class LentStreams {
  readonly #sessions: Sessions;
  readonly #shared: SharedState;
  readonly #service: HranaService;
  /** At most one of them has the turn. The others have lost their transactions, or have failed to begin one. */
  readonly #lent = new Map<number, { readonly session: Session; readonly ofBegin: Outcome }>();

  /** `service` is that of `database.fetch`. */
  constructor(sessions: Sessions, shared: SharedState, service: HranaService) {
    const { replica } = sessions.context;
    this.#sessions = sessions;
    this.#shared = shared;
    this.#service = service;
    const stopObserving = replica.waiters.observe(() => {
      if (replica.isOpen) return;
      stopObserving();
      for (const id of this.#lent.keys()) this.drop(id);
    });
  }

  /** Resolves with null if the `BEGIN` has failed. Its client gets the error after the handback. */
  async begin(id: number, sql: string, gone: CancelSignal): Promise<Loan | null> {
    const { context, writers } = this.#sessions;
    const session = new Session(context, writers, POLICIES.program, NEW_STREAM);
    gone.addEventListener("abort", () => session.abandon());
    const [ofBegin] = await session.runSome([plainQuery(sql)], 0);
    this.#lent.set(id, { session, ofBegin: ofBegin! });
    if (!context.replica.isOpen) this.drop(id);
    const attempt = session.lend(() => this.#shared.revokeTurn());
    if (attempt === null) return null;
    return {
      snapshot: attempt.pinned,
      draft: attempt.id,
      ahead: attempt.ahead,
      revokedTurns: this.#shared.revokedTurns,
      idleTransactionMs: context.timeouts.idleTransactionMs,
    };
  }

  noteStatement(id: number, sql: string): void {
    this.#lent.get(id)?.session.noteLentStatement(sql);
  }

  drop(id: number): void {
    this.#lent.get(id)?.session.close();
    this.#lent.delete(id);
  }

  /** `answer` gives the request to the service, which opens a new stream with the backend that it gets. */
  async takeBack(
    handback: Handback,
    answer: (backend?: Backend) => Promise<HttpAnswer>,
  ): Promise<HttpAnswer> {
    const { id, baton, storedSql, values, progress } = handback;
    const lent = this.#lent.get(id);
    // The replica has stopped, and so has the service.
    if (lent === undefined) return answer();
    const { session, ofBegin } = lent;
    session.takeBack(progress, values);
    if (baton !== null) {
      this.#lent.delete(id);
      this.#service.adopt(baton, new Stream(new OwnStream(session), storedSql));
      return answer();
    }
    const open = (): BegunStream => {
      this.#lent.delete(id);
      return new BegunStream(session, ofBegin);
    };
    // The service may refuse to open another stream.
    return answer({ ...this.#sessions.backend(POLICIES.program), open }).finally(() => this.drop(id));
  }
}
