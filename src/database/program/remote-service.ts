// A Hrana service in the replica's thread, for clients in the program's.

import type { CancelSignal } from "../../base/cancel.js";
import { inPieces } from "../../sql/hrana/answer-rows.js";
import type { Query } from "../../sql/hrana/backend.js";
import { type PipelineResponse, pipelineJson } from "../../sql/hrana/responses.js";
import {
  closedRefusal,
  type HttpAnswer,
  isPipeline,
  refusal,
  textOf,
  writerFor,
} from "../../sql/hrana/service.js";
import { freeChunks } from "../../sql/queries/packed-rows.js";
import { sqlErrorOf } from "../../sql/queries/replica-errors.js";
import type { Outcome } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { HttpCall } from "../border/calls.js";
import { changeEvents } from "../border/change-events.js";
import { chunksOfPipeline, decodePipeline } from "../border/sent-pipeline.js";
import { headOf } from "../engine/sql-text.js";
import { NEW_STREAM } from "../engine/stream-values.js";
import { looksLikeRead, MAX_QUICK_BODY, type QuickReads } from "./quick-reads.js";
import { pipelineIn, QuickTransactions } from "./quick-transactions.js";
import type { RemoteReplica } from "./remote-replica.js";

/** A wrong match would only send a read to the replica's thread. */
const PLAIN_WRITE = /"sql"\s*:\s*"(?:\s|\\[nrt])*(?:INSERT|UPDATE|DELETE|REPLACE)\b/i;

export class RemoteService {
  readonly #replica: RemoteReplica;
  readonly #service: number;
  readonly #quickReads: QuickReads | undefined;
  readonly #quickTransactions: QuickTransactions | undefined;

  /** Without `quickReads`, every request crosses the border. */
  constructor(replica: RemoteReplica, service: number, quickReads?: QuickReads) {
    this.#replica = replica;
    this.#service = service;
    this.#quickReads = quickReads;
    this.#quickTransactions = quickReads && new QuickTransactions(replica, quickReads);
  }

  /** As `HranaService` says, for a caller that takes large answers in pieces. */
  async answer(method: string, path: string, body: string, gone?: CancelSignal): Promise<HttpAnswer> {
    const replica = this.#replica;
    const read = this.#quickReads !== undefined && isPipeline(method, path) ? singleReadIn(body) : null;
    const { outcome, attempt } = read === null ? {} : await this.#quickReads!.read(read, NEW_STREAM);
    if (outcome !== undefined) return answerOfRead(outcome);
    const trying = read === null ? this.#quickTransactions?.attempt(method, path, body, gone) : null;
    const { answer, handback } = trying ? await trying : {};
    if (answer !== undefined) {
      // The client disconnected while the answer was in flight, so its transaction must be rolled back here.
      if (gone?.aborted) this.closeStream(answer.pipeline!.baton);
      return answer;
    }
    if (!replica.takesCalls) return closedRefusal();
    const isGone = gone?.aborted === true;
    const call = { service: this.#service, method, path, body, attempt, handback, isGone };
    try {
      return await replica.remote.abortable(gone, (id) => this.#forward(id, call, gone));
    } catch (error) {
      if (replica.port.isOpen) throw error;
      if (read !== null && headOf(read.sql, 1) === "SELECT") return closedRefusal();
      const { code, message } = sqlErrorOf(replica.unansweredError());
      return refusal(500, code, message);
    }
  }

  events(tables: readonly string[] | null, signal: CancelSignal): AsyncGenerator<string, void, void> {
    const { clock, port, remote } = this.#replica;
    return changeEvents(
      {
        clock,
        catchUp: () => port.ask("catchUp"),
        nextChange: (interest, wait) => remote.abortable(wait, (id) => port.ask("nextChange", id, interest)),
      },
      tables,
      signal,
    );
  }

  closeStream(baton: string | null): void {
    if (baton !== null) this.#quickTransactions?.closeStream(baton);
    this.#replica.port.tell("closeStream", this.#service, baton);
  }

  close(): void {
    this.#replica.port.tell("closeService", this.#service);
  }

  async #forward(id: number, call: HttpCall, gone: CancelSignal | undefined): Promise<HttpAnswer> {
    const { port } = this.#replica;
    const { status, body, baton, pipeline: sent } = await port.ask("answer", id, call);
    // The client disconnected while the answer was in flight, so its transaction must be rolled back here.
    if (gone?.aborted && baton !== null) this.closeStream(baton);
    if (sent === undefined) return { status, body: body! };
    const pipeline = decodePipeline(sent);
    if (body !== null) return { status, body, pipeline };
    const disown = (): void => port.tell("releaseAnswer", id);
    const free = (): void => {
      freeChunks(chunksOfPipeline(sent));
      disown();
    };
    return {
      status,
      body: "",
      pipeline,
      large: { pieces: inPieces(writerFor(call.path)(pipeline)), rows: { disown, free } },
    };
  }
}

/** Null unless the request opens a stream for one read, and closes it. That is how clients send a query. */
function singleReadIn(body: string): Query | null {
  // This spares writes and the statements of a transaction a second parse.
  if (body.length > MAX_QUICK_BODY || !body.includes('"close"') || PLAIN_WRITE.test(body)) return null;
  const pipeline = pipelineIn(body);
  if (pipeline?.baton !== null || pipeline.requests.length !== 2) return null;
  const [first, last] = pipeline.requests;
  if (first?.type !== "execute" || last?.type !== "close") return null;
  const { sql } = first.stmt;
  return typeof sql === "string" && looksLikeRead(sql) ? { ...first.stmt, sql } : null;
}

function answerOfRead(outcome: Outcome): HttpAnswer {
  const pipeline: PipelineResponse = {
    baton: null,
    results: [
      outcome instanceof SqlError ? outcome : { type: "execute", result: outcome },
      { type: "close" },
    ],
  };
  return { status: 200, body: textOf(pipelineJson(pipeline)), pipeline };
}
