// One of the two clusters of a migration. Rule: every failure names its cluster, and says whether waiting may help.
import { Compacted } from "../../../client/api/errors.js";
import type { Calls, Handling, Method, Service } from "../../../client/calls/calls.js";
import { isLoggedOut, isPassing, isWorthRepeating } from "../../../client/calls/server-errors.js";
import { REFUSALS } from "../../../server/etcd/calls/errors.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { KVDefinition, RangeRequest } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../../failures.js";

/** As the key and the end of a range: all keys. */
export const ZERO: Uint8Array = Uint8Array.of(0);

/** Pages of keys grow towards this size, because etcd counts the rest of the range for each. */
const PAGE_BYTES = 8 << 20;
const FIRST_PAGE_KEYS = 64;
/** A range has no limit in bytes, and large values may follow small ones. */
const MAX_PAGE_KEYS = 10_000;
const KEY_BYTES = 128;

export class SideFailed extends CommandFailed {
  /** Such as while the cluster elects a leader, or a member restarts. */
  readonly isPassing: boolean;
  /** The gRPC code, if a server has answered. */
  readonly code: number | undefined;
  /** It has no space. As in etcd's API, only the answer's text tells that from other exhausted resources. */
  readonly isFull: boolean;

  constructor(text: string, isPassing: boolean, answer?: GrpcError) {
    super(text);
    this.isPassing = isPassing;
    this.code = answer?.code;
    this.isFull = answer?.message === REFUSALS.noSpace.text;
  }
}

export interface StreamOptions {
  /** The call stays open after the requests, until this is aborted. */
  readonly until?: AbortSignal;
  readonly timeoutMs?: number;
}

export class Side {
  readonly name: string;
  readonly #calls: Calls;
  /** How its flag for the user begins. */
  readonly #flagStart: string;

  constructor(name: string, calls: Calls, flagStart = "--") {
    this.name = name;
    this.#calls = calls;
    this.#flagStart = flagStart;
  }

  /** For calls that may be repeated. Rejects with `SideFailed` or `Compacted`. */
  async ask<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    request: Request,
    handling?: Handling,
  ): Promise<Response> {
    try {
      return await this.#calls.repeatable(service, method, request, handling);
    } catch (error) {
      throw error instanceof Compacted ? error : this.#failure(error);
    }
  }

  /** Like `ask`, but null if the server does not have the method. */
  async askIfKnown<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response | null> {
    try {
      return await this.ask(service, method, request);
    } catch (error) {
      if (error instanceof SideFailed && error.code === GrpcCode.unimplemented) return null;
      throw error;
    }
  }

  /** Throws `SideFailed`. `refusalIn` finds a reason for which the server has ended its part in a message. */
  async *stream<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    requests: Iterable<Request>,
    { until, ...handling }: StreamOptions = {},
    refusalIn: (response: Response) => string = () => "",
  ): AsyncGenerator<Response> {
    const { call, avoid, logOut } = await this.#calls.stream(service, method, handling).catch((error) => {
      throw this.#failure(error);
    });
    until?.addEventListener("abort", () => call.cancel());
    try {
      if (until?.aborted) return;
      for (const request of requests) await call.send(method.requestType.encode(request).finish());
      if (until === undefined) call.finish();
      for (let message = await call.next(); message !== null; message = await call.next()) {
        const response = method.responseType.decode(message);
        const refusal = refusalIn(response);
        if (refusal !== "") throw new GrpcError(GrpcCode.unknown, refusal);
        yield response;
      }
    } catch (error) {
      if (until?.aborted) return;
      if (error instanceof GrpcError && isPassing(error)) avoid();
      const mayLogIn = error instanceof GrpcError && isLoggedOut(error.message) && logOut();
      throw this.#failure(error, mayLogIn);
    } finally {
      call.cancel();
    }
  }

  /** All keys at this revision, in order. */
  async *keys(revision: number, keysOnly = false): AsyncGenerator<KeyValue> {
    for (let key = ZERO, limit = FIRST_PAGE_KEYS, most = MAX_PAGE_KEYS; ;) {
      const request = RangeRequest.fromPartial({ key, rangeEnd: ZERO, revision, limit, keysOnly });
      const page = await this.ask(KVDefinition, KVDefinition.methods.range, request).catch(
        (error: unknown) => {
          if (limit > FIRST_PAGE_KEYS && mayBeTooLarge(error)) return null;
          throw error;
        },
      );
      if (page === null) {
        most = Math.max(FIRST_PAGE_KEYS, limit >> 3);
        limit = FIRST_PAGE_KEYS;
        continue;
      }
      const { kvs, more } = page;
      yield* kvs;
      if (!more) return;
      key = Buffer.concat([kvs.at(-1)!.key, ZERO]);
      const bytes = kvs.reduce((sum, { key, value }) => sum + KEY_BYTES + key.length + value.length, 0);
      limit = Math.min(most, Math.ceil(limit * Math.min(8, PAGE_BYTES / bytes)));
    }
  }

  #failure(error: unknown, mayLogIn = false): unknown {
    // Errors with a message for users have a code, such as those of the client and of certificates.
    if (!(error instanceof Error && "code" in error)) return error;
    const answer = [error, error.cause].find((each) => each instanceof GrpcError);
    const { message } = error;
    const mayPass =
      mayLogIn ||
      isWorthRepeating(error) ||
      (answer !== undefined && (isPassing(answer) || /too many requests/.test(message)));
    const isDenial = !mayLogIn && /user name is empty|permission denied|authentication failed/.test(message);
    const advice = isDenial ? `; use ${this.#flagStart}user with a user that has the role root` : "";
    const text = `${this.name}: ${message.replace(/^(etcdserver|synod): /, "")}${advice}`;
    return new SideFailed(text, mayPass, answer);
  }
}

/** For a message, or for the time of a call. */
function mayBeTooLarge(error: unknown): boolean {
  return error instanceof SideFailed && (error.isPassing || error.code === GrpcCode.resourceExhausted);
}
