// The one connection of exclusive work. All its streams share a session, and their requests run one at a time.

import type { Backend, Query, WholeTransaction } from "../../../sql/hrana/backend.js";
import { errorIn } from "../../../sql/hrana/responses.js";
import {
  HranaService,
  type HttpAnswer,
  type ServiceLimits,
  workHasEnded,
} from "../../../sql/hrana/service.js";
import type { Outcome } from "../../../sql/queries/results.js";
import { refused } from "../../../sql/queries/sql-error.js";
import { plainQuery } from "../../tasks/runner.js";
import { LONG_SILENCE_MS, OwnStream } from "./own-stream.js";
import type { Session } from "./session.js";

/** Closing it drops nothing. */
class SharedStream extends OwnStream {
  /** Returns whether a transaction is open that this stream has not begun. */
  readonly #onRequest: (stream: SharedStream) => boolean;
  /**
   * The current pipeline began inside a transaction that this stream does not own. The first statement that finds no
   * transaction open clears this.
   */
  #isGuest = false;
  /** Its last BEGIN came while it was a guest. The ROLLBACK that follows must not end the other's transaction. */
  #hasFailedToBegin = false;

  constructor(session: Session, onRequest: (stream: SharedStream) => boolean) {
    super(session);
    this.#onRequest = onRequest;
  }

  override get extraSilenceMs(): number {
    return LONG_SILENCE_MS;
  }

  override beginPipeline(): void {
    this.session.beginPipeline();
    this.#isGuest = this.#onRequest(this);
  }

  override async execute(query: Query, mostBytes: number): Promise<Outcome> {
    this.#isGuest &&= !this.isAutocommit;
    if (this.kindOf(query.sql) === "begin") this.#hasFailedToBegin = this.#isGuest;
    else if (this.#isGuest && this.#hasFailedToBegin)
      return refused(
        "the open transaction belongs to another request: in exclusively(), run one transaction at a time",
      );
    return super.execute(query, mostBytes);
  }

  override whole(begin: string, queries: readonly Query[]): WholeTransaction | null {
    return super.whole(begin, queries, false);
  }

  override unfinished(): null {
    return null;
  }

  override close(): void {}
}

export class SharedConnection {
  readonly #session: Session;
  readonly #service: HranaService;
  /** It settles when all requests so far have ended. Each new request waits for it. */
  #last: Promise<unknown> = Promise.resolve();
  /** This stream is running a request, or was the last to run one. */
  #stream: SharedStream | null = null;
  /**
   * This stream began the open transaction. It is null if the same request also closed the stream, and has no meaning
   * outside a transaction.
   */
  #owner: SharedStream | null = null;
  /** Once this is set, every request that has not begun is refused, even if it is already waiting. */
  #isClosed = false;

  constructor(session: Session, backend: Backend, limits: ServiceLimits) {
    const open = (): SharedStream =>
      new SharedStream(session, (stream) => {
        this.#stream = stream;
        return !session.isAutocommit && this.#owner !== stream;
      });
    this.#session = session;
    this.#service = new HranaService({ ...backend, open }, limits);
  }

  answer(...request: Parameters<HranaService["answer"]>): Promise<HttpAnswer> {
    const run = (): Promise<HttpAnswer> => this.#answerNow(request);
    const answer = this.#last.then(run, run);
    this.#last = answer;
    return answer;
  }

  /** For a client that has given up before it got the baton. This rolls back a transaction that it has begun. */
  closeStream(baton: string | null): void {
    if (baton !== null)
      void this.answer("POST", "/v3/pipeline", JSON.stringify({ baton, requests: [{ type: "close" }] }));
  }

  /** Ends the running request, which has no time limit, and refuses the others. Call `close` too. */
  abandon(): void {
    this.#isClosed = true;
    this.#session.abandon();
  }

  /** Resolves with whether it had to roll back a transaction. */
  async close(): Promise<boolean> {
    await Promise.allSettled([this.#last]);
    this.#isClosed = true;
    await Promise.allSettled([this.#last]);
    const wasOpen = !this.#session.isAutocommit;
    this.#service.close();
    this.#session.close();
    return wasOpen;
  }

  async #answerNow(request: Parameters<HranaService["answer"]>): Promise<HttpAnswer> {
    if (this.#isClosed) return workHasEnded();
    const session = this.#session;
    const wasAutocommit = session.isAutocommit;
    const answer = await this.#service.answer(...request);
    const { isAbandoned } = session;
    session.isAbandoned = false;
    if (session.isAutocommit || answer.pipeline === undefined) return answer;
    const { baton, results } = answer.pipeline;
    // A call of just BEGIN leaves its transaction to the next calls. A failed script and a closed transaction do not.
    const isGivenUp = wasAutocommit ? isAbandoned || results.some(errorIn) : this.#owner === this.#stream;
    if (wasAutocommit) this.#owner = baton === null ? null : this.#stream;
    if (baton === null && isGivenUp) await session.runSome([plainQuery("ROLLBACK")], 0);
    return answer;
  }
}
