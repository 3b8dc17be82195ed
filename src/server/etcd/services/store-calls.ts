// How services change and read the store: refusals become etcd's errors, and responses get their header.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import type {
  PutRequest,
  RangeRequest,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import { checkCommand, checkQuery, growsState } from "../../kv/requests/check.js";
import { encodeCommand } from "../../kv/requests/codec.js";
import type { StoreSizes } from "../../kv/sizes.js";
import type { ClientCommand, KvAnswer, KvCommand, KvQuery, KvResult } from "../../kv/state/commands.js";
import { notForLearners, refused, requestTooLarge, shortOfMemory } from "../calls/errors.js";
import type { Headers } from "../calls/header.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import type { MemberMemory } from "../calls/member-memory.js";
import type { Asker, Call, UnaryCall } from "../calls/service.js";
import { sessionWriteOf } from "./session-service.js";
import type { WatchStarts } from "./watch-starts.js";

/** Counts commands for the metrics. */
export interface ProposalCounts {
  pending: number;
  failed: number;
}

type ClientResult = Extract<KvResult, { readonly response: unknown }>;
type ResultOf<Kind extends ClientCommand["kind"]> = Extract<ClientResult, { kind: Kind }>;
type ResponseTo<Kind extends ClientCommand["kind"]> = ResultOf<Kind>["response"];

type AnswerTo<Kind extends KvQuery["kind"]> = Extract<KvAnswer, { kind: Kind }>;

export class StoreCalls {
  readonly #replica: KvReplica;
  readonly #headers: Headers;
  readonly #maxRequestBytes: number;
  readonly #memory: MemberMemory;
  readonly #starts: WatchStarts;
  readonly proposals: ProposalCounts;
  readonly clock: Clock;
  readonly sizes: StoreSizes;

  constructor(
    replica: KvReplica,
    headers: Headers,
    maxRequestBytes: number,
    memory: MemberMemory,
    starts: WatchStarts,
    { clock, sizes }: Pick<StoreCalls, "clock" | "sizes">,
  ) {
    this.clock = clock;
    this.sizes = sizes;
    this.#replica = replica;
    this.#headers = headers;
    this.#maxRequestBytes = maxRequestBytes;
    this.#memory = memory;
    this.#starts = starts;
    this.proposals = { pending: 0, failed: 0 };
  }

  header(revision: number): ResponseHeader {
    return this.#headers.at(revision);
  }

  /** See `Headers.withPuts`. */
  encodedPuts(revision: number, response: TxnResponse): Uint8Array | null {
    return this.#headers.withPuts(revision, response);
  }

  /** Encoded as the first field of a response. */
  encodedHeader(revision: number): Uint8Array {
    return this.#headers.encodedAt(revision);
  }

  /**
   * For a read that may take long. The server's time limit is only for the wait for a quorum. Once that is over, the
   * state here is recent enough, and the read may take as long as its client waits.
   */
  async readLong<Kind extends KvQuery["kind"]>(
    query: KvQuery & { readonly kind: Kind },
    call: UnaryCall,
    local: boolean,
  ): Promise<AnswerTo<Kind>> {
    const refusal = checkQuery(query, limitsOf(this.#replica).maxTxnOps);
    if (refusal !== null) throw refused(refusal);
    await this.#ask({ kind: "revision" }, call, local);
    call.liftTimeLimit();
    return answerTo(
      query.kind,
      await this.#replica.read(askedBy(call, query), { signal: call.signal, local: true }),
    );
  }

  async read<Kind extends KvQuery["kind"]>(
    query: KvQuery & { readonly kind: Kind },
    call: Asker,
    local = false,
  ): Promise<AnswerTo<Kind>> {
    return answerTo(query.kind, await this.#ask(query, call, local));
  }

  /**
   * Reads a single key, and returns the encoded response. Like `put`, it may throw instead of rejecting, and needs no
   * async function for each call: with many calls in progress, those keep the garbage collector busy.
   */
  get(request: RangeRequest, call: Call): Promise<Uint8Array> {
    return this.#ask({ kind: "range", request, caller: call.caller }, call, request.serializable).then(
      this.#encodeGet,
    );
  }

  readonly #encodeGet = (answer: KvAnswer): Uint8Array => {
    const { revision, response } = answerTo("range", answer);
    return this.#headers.withKey(revision, response.kvs[0], response.count);
  };

  #ask(query: KvQuery, call: Asker, local: boolean): Promise<KvAnswer> {
    const refusal = checkQuery(query, limitsOf(this.#replica).maxTxnOps);
    if (refusal !== null) throw refused(refusal);
    if (!local && this.#replica.isLearner) throw notForLearners();
    return this.#replica.read(askedBy(call, query), { signal: call.signal, local });
  }

  /**
   * For a command that is the request of the call itself, which is then not encoded again. The client may repeat it in
   * its session.
   */
  async forward<Kind extends ClientCommand["kind"]>(
    command: ClientCommand & { readonly kind: Kind },
    call: Call,
  ): Promise<ResponseTo<Kind>> {
    const proposed = this.#proposalFor({ ...command, encoded: call.request }, call);
    return this.#propose(proposed, call.signal, (result) => this.#responseTo<Kind>(command.kind, result));
  }

  /** Like `forward`, but returns the encoded response. */
  put(request: PutRequest, call: Call): Promise<Uint8Array> {
    const proposed = this.#proposalFor(
      { kind: "put", request, encoded: call.request, caller: call.caller },
      call,
    );
    return this.#propose(proposed, call.signal, this.#encodePut);
  }

  readonly #encodePut = (result: KvResult): Uint8Array => {
    const { revision, response } = this.#settle("put", result);
    return this.#headers.withKey(revision, response.prevKv);
  };

  /** Like `forward`, but returns the result itself, which has no header and must not be changed. */
  txn(request: TxnRequest, call: Call): Promise<ResultOf<"txn">> {
    const proposed = this.#proposalFor({ kind: "txn", request, encoded: call.request }, call);
    return this.#propose(proposed, call.signal, this.#settleTxn);
  }

  readonly #settleTxn = (result: KvResult): ResultOf<"txn"> => this.#settle("txn", result);

  /** For a command that a service has built. Its size counts, because the call has no request that equals it. */
  async change<Kind extends ClientCommand["kind"]>(
    command: ClientCommand & { readonly kind: Kind },
    call: Asker,
  ): Promise<ResponseTo<Kind>> {
    this.#check(command);
    if (encodeCommand(command).length > this.#maxRequestBytes) throw requestTooLarge();
    return this.#propose(askedBy(call, command), call.signal, (result) =>
      this.#responseTo<Kind>(command.kind, result),
    );
  }

  async changeAccounts(command: KvCommand, call: Call): Promise<ResponseHeader> {
    this.#check(command);
    if (call.request.length > this.#maxRequestBytes) throw requestTooLarge();
    return this.#propose(command, call.signal, (result) => {
      this.proposals.pending -= 1;
      if (result.kind === "refused") throw refused(result.refusal);
      return this.header(result.revision);
    });
  }

  checkMemory(command: KvCommand): void {
    if (this.#memory.isShort && growsState(command)) throw shortOfMemory();
  }

  #check(command: KvCommand): void {
    const refusal = checkCommand(command, limitsOf(this.#replica).maxTxnOps);
    if (refusal !== null) throw refused(refusal);
    this.checkMemory(command);
  }

  #proposalFor(command: ClientCommand, call: Call): KvCommand {
    this.#check(command);
    if (call.request.length > this.#maxRequestBytes) throw requestTooLarge();
    const write = sessionWriteOf(call);
    if (write === null) return askedBy(call, command);
    // The caller is stored once, in front of everything.
    const inner = command.caller === undefined ? command : { ...command, caller: undefined };
    return askedBy(call, { kind: "sessionWrite", write, command: inner });
  }

  /** The command counts as pending until it fails, or `respond` passes its result to `#settle`. */
  #propose<T>(command: KvCommand, signal: CancelSignal, respond: (result: KvResult) => T): Promise<T> {
    const result = this.#replica.propose(command, { signal });
    this.proposals.pending += 1;
    return result.then(
      (outcome) => {
        if (outcome.kind !== "refused") this.#starts.written(command, outcome.revision);
        return respond(outcome);
      },
      (error: unknown) => this.#fail(command, error),
    );
  }

  #settle<Kind extends ClientCommand["kind"]>(kind: Kind, result: KvResult): ResultOf<Kind> {
    this.proposals.pending -= 1;
    if (result.kind === "refused") throw refused(result.refusal);
    if (result.kind !== kind) throw mismatch(kind, result.kind);
    return result as ResultOf<Kind>;
  }

  #fail(command: KvCommand, error: unknown): never {
    this.proposals.pending -= 1;
    if (hasNoOutcome(error)) this.proposals.failed += 1;
    if (error instanceof OutcomeUnknown) this.#starts.written(command, 0);
    throw error;
  }

  #responseTo<Kind extends ClientCommand["kind"]>(kind: Kind, result: KvResult): ResponseTo<Kind> {
    const { response, revision }: ClientResult = this.#settle(kind, result);
    // Copied, because the replica's session table may keep the result.
    return { ...response, header: this.#headers.at(revision) } as ResponseTo<Kind>;
  }
}

/** The most frequent requests have their caller from the start, which saves the copy. */
function askedBy<Request extends KvCommand | KvQuery>({ caller }: Asker, request: Request): Request {
  return request.caller === caller ? request : { ...request, caller };
}

function answerTo<Kind extends KvQuery["kind"]>(kind: Kind, answer: KvAnswer): AnswerTo<Kind> {
  if (answer.kind === "refused") throw refused(answer.refusal);
  if (answer.kind !== kind) throw mismatch(kind, answer.kind);
  return answer as AnswerTo<Kind>;
}

/** Commands that were rejected, before or after they were proposed, do not count as failed. */
function hasNoOutcome(error: unknown): boolean {
  return error instanceof OutcomeUnknown || error instanceof Unavailable || error instanceof Closed;
}

function mismatch(asked: string, got: string): TypeError {
  return new TypeError(`the machine answered ${asked} with ${got}`);
}
