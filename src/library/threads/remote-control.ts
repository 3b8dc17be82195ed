// Lets the program's thread start, observe and change a replica that runs in another thread.
import { type CancelSignal, checkSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { checkKnown } from "../../base/known-options.js";
import { messageOf } from "../../base/thrown.js";
import { queueMicrotask } from "../../runtime/timers.js";
import type { EmbeddedReplica } from "../api/embed.js";
import type { Readings } from "../check-replica.js";
import type { CredentialsProvider } from "../node/s3/credentials-option.js";
import type { ReadyOptions } from "../replica/calls/call-options.js";
import { Closed, OutcomeUnknown, Unavailable } from "../replica/calls/errors.js";
import { Listeners, type Logger, type ReplicaEvents, type StateSnapshot } from "../replica/status.js";
import type { ControlCalls, Notice, ProgramCalls, Update } from "./control-calls.js";
import type { StoreOption } from "./lent-credentials.js";
import { decodeError, withError } from "./sent-error.js";
import type { ThreadPort } from "./thread-port.js";

/** These take and give plain data. */
const FORWARDED = [
  "transferLeadership",
  "addMember",
  "promoteMember",
  "removeMember",
  "updateMember",
  "changeQuorums",
  "changeLeaderLease",
  "changePriority",
  "keepState",
] as const;

type Forwarded = Pick<EmbeddedReplica<never, never, never, never>, (typeof FORWARDED)[number]>;
type ControlPort = Pick<ThreadPort<unknown, ControlCalls>, "ask" | "tell" | "end" | "isOpen">;

export interface RemoteOptions {
  readonly clock: Clock;
  /** They hold until the first update. */
  readonly readings: Readings;
  readonly logger: Logger | undefined;
  readonly providers: ReadonlyMap<StoreOption, CredentialsProvider>;
  /** It is first called after the constructor, because the port needs `calls`. */
  port(): ControlPort;
  onUpdate(): void;
}

export class RemoteControl {
  readonly #options: RemoteOptions;
  /** As in `Update`. */
  #readings: string;
  /** The faults that this thread has reported, of which the replica knows nothing. */
  #ownFaults = 0;
  #lastId = 0;
  #started: Promise<unknown> | undefined;
  #tellCrashed: (error: Error) => void = () => {};
  readonly crashed = new Promise<Error>((resolve) => {
    this.#tellCrashed = resolve;
  });
  readonly listeners: Listeners;
  /** Why the replica had to stop; null if it did not. */
  failure: Error | null = null;

  readonly calls: ProgramCalls = {
    update: (update) => this.#onUpdate(update),
    crashed: (error) => this.#fail(decodeError(error)),
    credentials: async (option) => {
      // The delivery may have been taken within a synchronous call of the program.
      await Promise.resolve();
      const { accessKeyId, secretAccessKey, sessionToken, expiration } =
        await this.#options.providers.get(option)!();
      return sendable("the result of credentials", {
        accessKeyId,
        secretAccessKey,
        sessionToken,
        expiration,
      });
    },
  };

  readonly forwarded = Object.fromEntries(
    FORWARDED.map((name) => [name, (...values: unknown[]) => this.call(name, ...values)]),
  ) as Forwarded;

  constructor(options: RemoteOptions) {
    this.#options = options;
    this.#readings = JSON.stringify(options.readings);
    this.listeners = new Listeners(options.clock);
  }

  get readings(): Readings {
    const readings = JSON.parse(this.#readings);
    if (this.#ownFaults > 0) readings.status.counters.faults += this.#ownFaults;
    return readings;
  }

  async call<Result>(method: string, ...values: unknown[]): Promise<Result> {
    return (await this.#options
      .port()
      .ask("call", method, sendable(`the arguments of ${method}`, values))) as Result;
  }

  /** Call this once at the start too, so that the outcome outlives the thread. */
  async started(): Promise<void> {
    this.#started ??= this.call("started");
    await this.#started.catch((error: Error) => Promise.reject(this.failure ?? error));
    if (this.failure !== null) throw this.failure;
  }

  async ready(options: ReadyOptions = {}): Promise<void> {
    checkKnown("ready", options, ["signal"]);
    const { signal } = options;
    checkSignal(signal);
    try {
      await this.abortable(signal, (id) => this.#options.port().ask("ready", id));
    } catch (error) {
      if (signal?.aborted && error instanceof Unavailable) error.cause = signal.reason;
      throw this.failure ?? error;
    }
  }

  /** A signal cannot cross threads. So `ask` passes an id on, for which the other thread has a signal of its own. */
  async abortable<T>(signal: CancelSignal | undefined, ask: (id: number) => Promise<T>): Promise<T> {
    const id = this.newId();
    const abort = (): void => this.#options.port().tell("abort", id);
    const answer = ask(id);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    try {
      return await answer;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  newId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  async snapshot<Snapshot extends StateSnapshot>(options?: object): Promise<Snapshot> {
    const port = this.#options.port();
    const id = this.newId();
    async function* pull(): AsyncGenerator<Uint8Array> {
      const next = (): Promise<Uint8Array | undefined> => port.ask("piece", id, "next");
      try {
        for (let piece = await next(); piece !== undefined; piece = await next()) yield piece;
      } finally {
        if (port.isOpen) await port.ask("piece", id, "return");
      }
    }
    const facts = await port.ask("snapshot", id, sendable("the options of snapshot", options));
    const pieces: StateSnapshot["pieces"] = pull();
    return { ...facts, pieces, lentPieces: pieces } as Snapshot;
  }

  /** Tells the operator of a problem in this thread. */
  report(fault: ReplicaEvents["fault"], level: keyof Logger = "warn"): void {
    const { text, ...fields } = fault;
    this.#ownFaults += 1;
    this.log(level, { replica: this.readings.status.id, ...fields }, text);
    this.#emit("fault", fault);
  }

  /** On its own, so that a logger that throws does not take the rest of a delivery with it. */
  log(level: keyof Logger, fields: object, text: string): void {
    queueMicrotask(() => this.#options.logger?.[level](fields, text));
  }

  /** The replica's thread has ended without being asked to. */
  onThreadDeath(fault: ReplicaEvents["fault"] & { readonly error: Error }): void {
    const { text, error } = fault;
    const last: Readings = JSON.parse(this.#readings);
    this.#readings = JSON.stringify({
      ...last,
      status: { ...last.status, role: "follower", leader: 0, isServing: false },
    });
    this.report(fault, "error");
    this.#fail(error);
    this.#options.port().end(new Closed(text), new OutcomeUnknown(text, { cause: error }));
  }

  #fail(error: Error): void {
    this.failure ??= error;
    this.#tellCrashed(error);
  }

  #onUpdate({ readings, notices, dropped }: Update): void {
    this.#readings = readings;
    for (const notice of notices) this.#onNotice(notice);
    if (dropped > 0)
      this.report({
        text: `${dropped} log lines and events were dropped, because the program's event loop did not take them in time`,
      });
    this.#options.onUpdate();
  }

  #onNotice(notice: Notice): void {
    if (notice.kind === "warning") process.emitWarning(notice.text, "SynodWarning");
    else if (notice.kind === "log")
      this.log(notice.level, withError(notice.fields, decodeError), notice.text);
    else
      this.#emit(notice.name, {
        ...withError(notice.fields, decodeError),
      } as ReplicaEvents[keyof ReplicaEvents]);
  }

  #emit(name: keyof ReplicaEvents, event: ReplicaEvents[keyof ReplicaEvents]): void {
    const isUnheard = !this.#options.logger && !this.listeners.has(name);
    if ("text" in event && isUnheard) process.emitWarning(event.text, "SynodWarning");
    this.listeners.emit(name, event);
  }
}

/**
 * A copy of a value from the program. What cannot be cloned must fail its own call, and not a whole delivery. Libraries
 * for settings wrap plain data in proxies, which cannot be cloned as they are.
 */
export function sendable<Value>(what: string, value: Value): Value {
  try {
    return structuredClone(withoutProxies(value)) as Value;
  } catch (cause) {
    throw new TypeError(`${what} must be plain data: ${messageOf(cause)}`, { cause });
  }
}

function withoutProxies(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, withoutProxies);
  if (Object.prototype.toString.call(value) !== "[object Object]") return value;
  return Object.fromEntries(
    Object.entries(value as object).map(([key, field]) => [key, withoutProxies(field)]),
  );
}
