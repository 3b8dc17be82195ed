// A call of etcd's API at a machine, in place of a connection. It goes through the member's dispatch. Like a socket, it
// takes the bytes of a response only some time after it was given them, so whoever changes them too early is noticed.
import { concatBytes } from "../../../src/base/bytes.js";
import type { Dispatch, Origin } from "../../../src/server/etcd/calls/dispatch.js";
import type { Method } from "../../../src/server/etcd/calls/service.js";
import { GrpcCode, GrpcError } from "../../../src/transport/grpc/codes.js";
import type { Process } from "../../world/process.js";
import type { RunLog } from "../../world/run-log.js";

const LATENCY_MS = 0.3;
/** The server's limit for unary calls, which its transport keeps. */
const REQUEST_TIMEOUT_MS = 6000;

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  /** Of the client's certificate. */
  readonly commonName?: string;
  /** How long the client takes for each message or part of one. */
  readonly paceMs?: number;
  readonly timeoutMs: number;
}

/** Messages that wait for their reader. Null is the end, and an error is final too. */
class Inbox {
  readonly #items: (Uint8Array | GrpcError | null)[] = [];
  #wake = (): void => {};

  add(item: Uint8Array | GrpcError | null): void {
    this.#items.push(item);
    this.#wake();
  }

  async next(): Promise<Uint8Array | null> {
    while (this.#items.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const item = this.#items[0]!;
    if (item instanceof GrpcError) throw item;
    return item && (this.#items.shift() as Uint8Array);
  }
}

export class Call {
  readonly #log: RunLog;
  readonly #process: Process | null;
  readonly #options: CallOptions;
  readonly #requests = new Inbox();
  readonly #responses = new Inbox();
  readonly #deadline: unknown;
  #onCancel: (isGone: boolean) => void = () => {};
  #timeLimit: unknown;
  #isOver = false;
  /** In how many parts the response of a unary call has arrived. */
  parts = 0;

  constructor(log: RunLog, process: Process | null, path: string, request: Uint8Array, options: CallOptions) {
    this.#log = log;
    this.#process = process;
    this.#options = options;
    this.#deadline = log.time.after(options.timeoutMs, () => this.cancel(GrpcCode.deadlineExceeded));
    process?.calls.add(this.#disconnect);
    // A port that closes still takes the calls that are on their way.
    const dispatch = process?.api?.dispatch;
    log.time.after(LATENCY_MS, () => {
      if (!process?.life.isAlive) return this.#disconnect();
      process.life.run(() => {
        if (dispatch === undefined) this.#disconnect();
        else if (!this.#isOver) this.#serve(dispatch, dispatch.methods.get(path)!, request);
      });
    });
  }

  /** Null after the last one. Rejects with `GrpcError`. */
  next(): Promise<Uint8Array | null> {
    return this.#responses.next();
  }

  /** For calls whose requests are a stream. */
  send(request: Uint8Array): void {
    this.#process?.life.after(LATENCY_MS, () => this.#requests.add(request));
  }

  cancel(code: number = GrpcCode.canceled): void {
    if (this.#isOver) return;
    this.#end(new GrpcError(code, "the call has ended without an answer"));
    this.#process?.life.after(LATENCY_MS, () => this.#onCancel(true));
  }

  readonly #disconnect = (): void => this.cancel(GrpcCode.unavailable);

  #end(failure: GrpcError | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#log.time.cancel(this.#deadline);
    this.#process?.life.cancel(this.#timeLimit);
    this.#process?.calls.delete(this.#disconnect);
    this.#responses.add(failure);
  }

  /** Resolves with a copy of the parts, once the client has taken them. */
  #transmit(parts: readonly Uint8Array[]): Promise<Uint8Array> {
    const ms = LATENCY_MS + (this.#isOver ? 0 : (this.#options.paceMs ?? 0));
    return new Promise((resolve) => this.#process!.life.after(ms, () => resolve(concatBytes(parts).slice())));
  }

  async #respond(parts: readonly Uint8Array[]): Promise<void> {
    const message = await this.#transmit(parts);
    if (!this.#isOver) this.#responses.add(message);
  }

  #serve(dispatch: Dispatch, method: Method, request: Uint8Array): void {
    const { life } = this.#process!;
    const { metadata = {}, commonName = "", timeoutMs } = this.#options;
    const origin: Origin = {
      dueAt: life.now() + timeoutMs,
      client: { address: "10.1.0.1", commonName },
      metadata: (key) => metadata[key],
      field: (key) => metadata[key],
      onCancel: (cancel) => {
        this.#onCancel = cancel;
      },
      liftTimeLimit: () => life.cancel(this.#timeLimit),
    };
    const end = (failure: GrpcError | null = null): void =>
      void life.after(LATENCY_MS, () => this.#end(failure));
    if (method.kind === "unary") {
      const taken: Uint8Array[] = [];
      this.#timeLimit = life.after(REQUEST_TIMEOUT_MS, () => this.#onCancel(false));
      dispatch.unary(method, request, origin, {
        sendParts: async (parts) => {
          this.parts = taken.push(await this.#transmit(parts));
        },
        reply: (rest) => void this.#respond([...taken, rest]).then(() => this.#end(null)),
        fail: (code, message) => end(new GrpcError(code, message)),
      });
    } else if (method.kind === "exchange") {
      this.#requests.add(request);
      const sendAll = async (messages: readonly (readonly Uint8Array[])[]): Promise<void> => {
        await Promise.all(messages.map((parts) => this.#respond(parts)));
      };
      dispatch
        .exchange(method, { next: () => this.#requests.next(), sendAll }, origin)
        .then(() => end(), end);
    } else {
      const stream = async (): Promise<void> => {
        for await (const message of dispatch.stream(method, request, origin)) await this.#respond([message]);
      };
      stream().then(() => end(), end);
    }
  }
}
