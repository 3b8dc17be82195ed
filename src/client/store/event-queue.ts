// One watch: keeps events until they are read, and knows from which revision to continue on another server.
import type { Timers } from "../../base/clock.js";
import { type Event, Event_EventType } from "../../transport/proto/gen/kv.js";
import {
  type WatchCreateRequest,
  WatchCreateRequest_FilterType,
  type WatchResponse,
} from "../../transport/proto/gen/rpc.js";
import { InvalidArgument, Unavailable } from "../api/errors.js";
import type { Watch, WatchBatch, WatchEvent, WatchOptions } from "../api/watch.js";
import { checkCallOptions } from "../calls/calls.js";
import type { Histories } from "../calls/history.js";
import type { KeySpan } from "./key-spans.js";
import { wholeNumber } from "./requests.js";
import { StoredKeyValue } from "./stored-key-value.js";
import type { Watcher, WatchStream } from "./watch-stream.js";

/** When this much is unread, the watch is paused. It continues from there when everything has been read. */
const MAX_WAITING_EVENTS = 10_000;
const MAX_WAITING_BYTES = 16 * 1024 * 1024;

export interface WatchStart {
  readonly clock: Timers;
  readonly stream: WatchStream;
  readonly histories: Histories;
  readonly span: KeySpan;
  readonly namespaceBytes: number;
  /** Reads the current revision of the cluster. */
  readonly currentRevision: () => Promise<number>;
  readonly timeoutMs: number;
}

export class EventQueue implements Watch, Watcher {
  readonly #start: WatchStart;
  readonly #options: WatchOptions;
  readonly #ready: Promise<void>;
  #settleReady: (error: Error | null) => void = () => {};
  #timer: unknown;
  #waiting: WatchResponse[] = [];
  #waitingEvents = 0;
  #waitingBytes = 0;
  #isPaused = false;
  #nextRevision: number;
  /** Why the watch has ended: null if it was closed, undefined if it has not. */
  #end: { readonly error: unknown } | null | undefined;
  #wakeReader: () => void = () => {};
  readonly #abort: () => void;
  #ignoreHistory: () => void = () => {};

  /** Throws `InvalidArgument`. */
  constructor(start: WatchStart, options: WatchOptions) {
    checkCallOptions(options);
    this.#start = start;
    this.#options = options;
    this.#ready = new Promise((resolve, reject) => {
      this.#settleReady = (error) => (error === null ? resolve() : reject(error));
    });
    // The reader gets the same error.
    this.#ready.catch(() => {});
    this.#nextRevision = wholeNumber(options.startRevision, "startRevision", 1);
    this.#abort = () => this.#finish({ error: options.signal!.reason });
    if (options.type !== undefined && options.type !== "put" && options.type !== "delete") {
      throw new InvalidArgument(`type is "${options.type}"; use "put" or "delete"`);
    }
    void this.#begin();
  }

  async #begin(): Promise<void> {
    const { signal } = this.#options;
    const { clock, currentRevision, timeoutMs, stream, histories } = this.#start;
    if (signal?.aborted) {
      this.#abort();
      return;
    }
    signal?.addEventListener("abort", this.#abort);
    // With an explicit revision, the watch misses nothing if its first server fails before it answers, and a server
    // that is behind does not send older events.
    try {
      if (this.#nextRevision === 0) this.#nextRevision = (await currentRevision()) + 1;
    } catch (error) {
      this.#finish({ error });
    }
    if (this.#end !== undefined) return;
    // Not left to the stream, which does not know the watch while it is paused.
    this.#ignoreHistory = histories.current.onEnd((error) => this.#finish({ error }));
    this.#timer = clock.at(clock.now() + timeoutMs, () => {
      this.#finish({ error: new Unavailable(`no server has taken the watch within ${timeoutMs} ms`) });
    });
    stream.add(this);
  }

  // ---- For the stream

  request(): WatchCreateRequest {
    const { NOPUT, NODELETE } = WatchCreateRequest_FilterType;
    const { type, prevKv = false } = this.#options;
    return {
      ...this.#start.span,
      startRevision: this.#nextRevision,
      // Always requested. Otherwise, the watch of a key that rarely changes would continue from a compacted revision.
      progressNotify: true,
      filters: type === undefined ? [] : [type === "put" ? NODELETE : NOPUT],
      prevKv,
      watchId: 0n,
      fragment: false,
    };
  }

  onCreated(): void {
    this.#start.clock.cancel(this.#timer);
    this.#settleReady(null);
  }

  onResponse(response: WatchResponse, isForAll: boolean): void {
    if (response.events.length === 0) {
      const revision = response.header?.revision ?? 0;
      if (!isForAll) this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
      if (this.#options.progress) this.#push(response);
      return;
    }
    // Skip events that were already delivered.
    const events = response.events.filter(({ kv }) => kv!.modRevision >= this.#nextRevision);
    if (events.length === 0) return;
    this.#nextRevision = events.at(-1)!.kv!.modRevision + 1;
    this.#push({ ...response, events });
    if (this.#waitingEvents <= MAX_WAITING_EVENTS && this.#waitingBytes <= MAX_WAITING_BYTES) return;
    this.#isPaused = true;
    this.#start.stream.remove(this);
  }

  onEnd(error: Error): void {
    this.#finish({ error });
  }

  #push(response: WatchResponse): void {
    this.#waiting.push(response);
    this.#waitingEvents += response.events.length;
    this.#waitingBytes += sizeOf(response);
    this.#wakeReader();
  }

  #finish(end: { readonly error: unknown } | null): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    this.#start.clock.cancel(this.#timer);
    this.#ignoreHistory();
    this.#options.signal?.removeEventListener("abort", this.#abort);
    this.#start.stream.remove(this);
    this.#settleReady((end === null ? new Unavailable("the watch was closed") : end.error) as Error);
    this.#wakeReader();
  }

  // ---- For the reader

  ready(): Promise<void> {
    return this.#ready;
  }

  requestProgress(): void {
    this.#start.stream.requestProgress();
  }

  close(): void {
    this.#finish(null);
  }

  /** Resolves with null if the watch was closed. Events that arrived before an error are returned first. */
  async #next(): Promise<WatchResponse | null> {
    for (;;) {
      if (this.#end === null) return null;
      const response = this.#waiting.shift();
      if (response !== undefined) {
        this.#waitingEvents -= response.events.length;
        this.#waitingBytes -= sizeOf(response);
        return response;
      }
      if (this.#end !== undefined) throw this.#end.error;
      if (this.#isPaused) {
        this.#isPaused = false;
        this.#start.stream.add(this);
      }
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve;
      });
    }
  }

  /** The responses of the servers, for the command line. */
  async *responses(): AsyncGenerator<WatchResponse, void> {
    try {
      for (let next = await this.#next(); next !== null; next = await this.#next()) yield next;
    } finally {
      this.close();
    }
  }

  async *batches(): AsyncGenerator<WatchBatch, void> {
    for await (const { header, events } of this.responses()) {
      if (events.length === 0) yield { revision: header?.revision ?? 0, events: [] };
      for (let from = 0; from < events.length;) {
        const revision = events[from]!.kv!.modRevision;
        let to = from + 1;
        while (to < events.length && events[to]!.kv!.modRevision === revision) to += 1;
        yield { revision, events: events.slice(from, to).map((event) => this.#eventOf(event)) };
        from = to;
      }
    }
  }

  #eventOf({ type, kv, prevKv }: Event): WatchEvent {
    const { namespaceBytes } = this.#start;
    return {
      type: type === Event_EventType.PUT ? "put" : "delete",
      kv: new StoredKeyValue(kv!, namespaceBytes),
      prevKv: prevKv === undefined ? null : new StoredKeyValue(prevKv, namespaceBytes),
      revision: kv!.modRevision,
    };
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void> {
    for await (const { events } of this.batches()) yield* events;
  }
}

function sizeOf({ events }: WatchResponse): number {
  return events.reduce((sum, { kv, prevKv }) => sum + kv!.value.length + (prevKv?.value.length ?? 0), 0);
}
