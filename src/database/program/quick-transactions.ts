// B6: a statement of a transaction takes less time than its messages, so the program's thread runs those of `fetch`
// itself. This decides which requests it tries, and keeps the transactions between their requests.
import type { CancelSignal } from "../../base/cancel.js";
import { BadRequest, type Pipeline, readPipeline } from "../../sql/hrana/requests.js";
import { pipelineJson } from "../../sql/hrana/responses.js";
import { type HttpAnswer, isPipeline, LINGER_MS, textOf } from "../../sql/hrana/service.js";
import type { Handback } from "../border/quick-transactions.js";
import { MAX_QUICK_BODY, type QuickReads } from "./quick-reads.js";
import { QuickTransaction } from "./quick-transaction.js";
import type { RemoteReplica } from "./remote-replica.js";

/** This only spares other requests a second parse. */
const MAY_BEGIN = /"\s*(?:\/\*.{0,100}?\*\/\s*)?BEGIN\b/i;
/** A first request that also ends its transaction must not depend on this thread's event loop while it has the turn. */
const MAY_END = /"sql"\s*:\s*"(?:\s|\\[nrt])*(?:\/\*.{0,100}?\*\/\s*)?(?:COMMIT|END|ROLLBACK)\b/i;
/** If transactions keep moving to a worker, each has run twice. Then up to this many in a row are not tried here. */
const MAX_SKIPPED = 16;

/** Without an answer, the replica's thread must get the request, together with the handback. */
export interface QuickAnswer {
  readonly answer?: HttpAnswer;
  readonly handback?: Handback | undefined;
}

export class QuickTransactions {
  readonly #replica: RemoteReplica;
  readonly #quickReads: QuickReads;
  /** By their batons. At most one has the turn. The others have lost it, and their clients have yet to learn that. */
  readonly #waiting = new Map<
    string,
    { readonly transaction: QuickTransaction; readonly expiresAt: number }
  >();
  /** So many transactions in a row have been handed back before their end. */
  #misses = 0;
  #toSkip = 0;

  constructor(replica: RemoteReplica, quickReads: QuickReads) {
    this.#replica = replica;
    this.#quickReads = quickReads;
  }

  /** Null for a request that has nothing to do with a quick transaction. */
  attempt(method: string, path: string, body: string, gone?: CancelSignal): Promise<QuickAnswer> | null {
    const isSmall = body.length <= MAX_QUICK_BODY && isPipeline(method, path);
    const baton = this.#batonIn(body);
    if (baton === null && !(isSmall && this.#mayBegin(body))) return null;
    const request = isSmall ? pipelineIn(body) : null;
    if (baton === null) return request?.baton === null ? this.#begin(request, body.length, gone) : null;
    const { transaction } = this.#waiting.get(baton)!;
    this.#waiting.delete(baton);
    return this.#answer(transaction, request?.baton === baton ? request : null, body.length, gone);
  }

  /** Rolls back the transaction that has this baton, if any. */
  closeStream(baton: string): void {
    this.#waiting.get(baton)?.transaction.drop();
    this.#waiting.delete(baton);
  }

  /** A large request is not parsed in this thread. If the baton is not its own, the stream only moves early. */
  #batonIn(body: string): string | null {
    for (const [baton, { expiresAt }] of this.#waiting) {
      if (this.#replica.clock.now() >= expiresAt) this.closeStream(baton);
      else if (body.includes(baton)) return baton;
    }
    return null;
  }

  #mayBegin(body: string): boolean {
    const replica = this.#replica;
    if (body.includes('"close"') || !MAY_BEGIN.test(body) || MAY_END.test(body)) return false;
    return replica.isOpen && replica.shared.read().snapshot !== null;
  }

  #begin(request: Pipeline, length: number, gone?: CancelSignal): Promise<QuickAnswer> | null {
    if (this.#toSkip === 0)
      return this.#answer(new QuickTransaction(this.#replica, this.#quickReads), request, length, gone);
    this.#toSkip -= 1;
    return null;
  }

  async #answer(
    transaction: QuickTransaction,
    request: Pipeline | null,
    length: number,
    gone?: CancelSignal,
  ): Promise<QuickAnswer> {
    const pipeline = request && (await transaction.answer(request, length, gone));
    if (pipeline !== null) {
      const expiresAt = this.#replica.clock.now() + transaction.idleTransactionMs + LINGER_MS;
      this.#waiting.set(pipeline.baton!, { transaction, expiresAt });
      return { answer: { status: 200, body: textOf(pipelineJson(pipeline)), pipeline } };
    }
    const handback = transaction.handBack();
    if (!transaction.isAutocommit) {
      const hasEnded = handback!.progress.kind === "ended";
      this.#toSkip = hasEnded ? 0 : Math.min(this.#misses, MAX_SKIPPED);
      this.#misses = hasEnded ? 0 : this.#misses + 1;
    }
    return { handback };
  }
}

/** Null if it is malformed. The replica's thread words the refusal. */
export function pipelineIn(body: string): Pipeline | null {
  try {
    return readPipeline(body, false);
  } catch (error) {
    if (error instanceof BadRequest) return null;
    throw error;
  }
}
