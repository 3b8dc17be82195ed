// The stream that all watches of a client share. When it breaks or its server hangs, a new one is opened on another
// server, where each watch continues from the next revision that it needs.
import type { ClientCall } from "../../transport/grpc/client-call.js";
import { GrpcCode, GrpcError } from "../../transport/grpc/codes.js";
import { encodeMessage } from "../../transport/proto/encode.js";
import {
  type WatchCreateRequest,
  WatchDefinition,
  type WatchRequest,
  type WatchResponse,
} from "../../transport/proto/gen/rpc.js";
import { Closed, Compacted, Unavailable } from "../api/errors.js";
import type { Calls, StreamingCall } from "../calls/calls.js";
import { MAX_LOGINS } from "../calls/login.js";
import { FIRST_ATTEMPT_MS } from "../calls/probe.js";
import { isLoggedOut, isTooLarge, isWorthRepeating, refusalIn, refusalOf } from "../calls/server-errors.js";
import { sleepOrReject } from "../connection/waiting.js";

/** A watch that uses the stream. */
export interface Watcher {
  /** The request to create the watch, from the next revision that it needs. */
  request(): WatchCreateRequest;
  /** A server has created the watch. */
  onCreated(): void;
  /** Receives events or progress. `isForAll` is set for requested progress, which is sent to all watches. */
  onResponse(response: WatchResponse, isForAll: boolean): void;
  /** The watch has ended. */
  onEnd(error: Error): void;
}

const FIRST_PAUSE_MS = 10;
const MAX_PAUSE_MS = 500;
/** Patience doubles up to this while one server after the other seems to hang: the network may just be slow. */
const MAX_PATIENCE_MS = 16_000;
const FOR_ALL = -1n;

export class WatchStream {
  readonly #calls: Calls;
  readonly #watchers = new Set<Watcher>();
  /** The watches that the server has created, by its IDs. */
  readonly #taken = new Map<bigint, Watcher>();
  readonly #ids = new Map<Watcher, bigint>();
  /** The watches whose creation was requested, in order. Null for those that were removed since. */
  #asked: (Watcher | null)[] = [];
  #call: ClientCall | null = null;
  /** Starts probing the server of `#call`, and returns a function that stops it. */
  #probe: () => () => void = () => () => {};
  /** Set while the server is probed, which is while it owes an answer. */
  #stopProbing: (() => void) | null = null;
  /** Until a server creates a watch again. */
  #loginsLeft = MAX_LOGINS;
  #isRunning = false;
  #isClosed = false;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  add(watcher: Watcher): void {
    if (this.#isClosed) {
      watcher.onEnd(new Closed("the client is closed"));
      return;
    }
    this.#watchers.add(watcher);
    if (this.#call !== null) this.#ask(watcher);
    else if (!this.#isRunning) void this.#run();
  }

  remove(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher)) return;
    if (this.#watchers.size === 0) {
      this.#hangUp();
      return;
    }
    const id = this.#ids.get(watcher);
    if (id === undefined) this.#asked = this.#asked.map((each) => (each === watcher ? null : each));
    else this.#cancel(id);
  }

  /** The server sends progress to all watches once they are up to date. */
  requestProgress(): void {
    this.#send({ progressRequest: {} });
  }

  close(): void {
    this.#isClosed = true;
    this.#endAll(new Closed("the client is closed"));
  }

  #hangUp(): void {
    const call = this.#call;
    this.#call = null;
    this.#endProbing();
    call?.cancel();
  }

  #endProbing(): void {
    this.#stopProbing?.();
    this.#stopProbing = null;
  }

  #send(request: WatchRequest): void {
    void this.#call?.send(encodeMessage(WatchDefinition.methods.watch.requestType, request));
  }

  #ask(watcher: Watcher): void {
    this.#asked.push(watcher);
    this.#stopProbing ??= this.#probe();
    this.#send({ createRequest: watcher.request() });
  }

  #cancel(watchId: bigint): void {
    this.#forget(watchId);
    this.#send({ cancelRequest: { watchId } });
  }

  #forget(watchId: bigint): void {
    const watcher = this.#taken.get(watchId);
    if (watcher === undefined) return;
    this.#taken.delete(watchId);
    this.#ids.delete(watcher);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.#loginsLeft = MAX_LOGINS;
    let pauseMs = FIRST_PAUSE_MS;
    let patienceMs = FIRST_ATTEMPT_MS;
    while (this.#watchers.size > 0) {
      const begunAt = this.#calls.clock.now();
      let stopListening = (): void => {};
      let stream: StreamingCall | null = null;
      let hasServed = false;
      let hangs = false;
      const leave = (): void => {
        hangs = true;
        stream?.call.cancel();
      };
      try {
        stream = await this.#calls.stream(WatchDefinition, WatchDefinition.methods.watch);
        stream.link.atHang.add(leave);
        this.#probe = stream.probe.bind(stream, patienceMs, leave);
        stopListening = stream.listen(patienceMs, leave);
        this.#begin(stream.call);
        const { histories } = this.#calls;
        const { seen } = histories;
        let isChecked = false;
        for (let bytes = await stream.call.next(); bytes !== null; bytes = await stream.call.next()) {
          if (this.#call !== stream.call) continue;
          const response = WatchDefinition.methods.watch.responseType.decode(bytes);
          histories.note(response.header, seen, false);
          // A stream keeps the token that it began with, so all watches move to a new one.
          if (response.canceled && this.#logsInAgain(stream, response.cancelReason)) break;
          if (!isChecked && response.created && !response.canceled) {
            // A server waits in silence for a revision that it does not have, whether it lags or was restored.
            isChecked = !histories.isBehind(response.header, seen) || (await this.#checkRevision());
          }
          hasServed = true;
          if (this.#call === stream.call) this.#take(response);
        }
      } catch (error) {
        if (stream === null || this.#call === stream.call) this.#judge(error, stream);
      }
      stream?.link.atHang.delete(leave);
      stopListening();
      const wasBrief = this.#calls.clock.now() - begunAt < MAX_PATIENCE_MS;
      patienceMs = hangs && wasBrief ? Math.min(patienceMs * 2, MAX_PATIENCE_MS) : FIRST_ATTEMPT_MS;
      const isOurs = stream !== null && this.#call !== stream.call;
      this.#hangUp();
      if (isOurs) continue;
      stream?.avoid();
      // If the server had worked, try the next one without a pause.
      if (hasServed) pauseMs = FIRST_PAUSE_MS;
      else {
        await sleepOrReject(this.#calls.clock, pauseMs);
        pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS);
      }
    }
    this.#isRunning = false;
  }

  #begin(call: ClientCall): void {
    this.#call = call;
    this.#taken.clear();
    this.#ids.clear();
    this.#asked = [];
    for (const watcher of this.#watchers) this.#ask(watcher);
  }

  /** Reads the key of the watch that was just created, which the user may read. False if it has been removed. */
  async #checkRevision(): Promise<boolean> {
    const [watcher = null] = this.#asked;
    if (watcher === null) return false;
    await this.#calls.checkRevision(watcher.request().key).catch((cause: unknown) => {
      // Watches survive any outage, so they try the next server.
      throw new Unavailable("the revision of the cluster is not known", { cause });
    });
    return true;
  }

  /** Ends all watches if another server would return the same error. */
  #judge(error: unknown, stream: StreamingCall | null): void {
    if (isWorthRepeating(error)) return;
    if (stream !== null && this.#logsInAgain(stream, (error as Error).message)) return;
    const refusal = error instanceof GrpcError ? refusalIn(error) : (error as Error);
    if (refusal !== null) this.#endAll(refusal);
    else if (error instanceof GrpcError && isTooLarge(error))
      this.#endAll(refusalOf(error.message, error.code, error));
  }

  #logsInAgain(stream: StreamingCall, reason: string): boolean {
    if (this.#loginsLeft === 0 || !isLoggedOut(reason)) return false;
    this.#loginsLeft -= 1;
    return stream.logOut();
  }

  #take(response: WatchResponse): void {
    const { watchId, created, canceled } = response;
    if (created) {
      this.#created(response);
      return;
    }
    if (watchId === FOR_ALL) {
      for (const watcher of this.#taken.values()) watcher.onResponse(response, true);
      return;
    }
    const watcher = this.#taken.get(watchId);
    if (watcher === undefined) return;
    if (canceled) this.#end(watcher, response);
    else watcher.onResponse(response, false);
  }

  /** Servers answer in the order of the requests. */
  #created(response: WatchResponse): void {
    const watcher = this.#asked.shift();
    if (this.#asked.length === 0) this.#endProbing();
    if (watcher === undefined || watcher === null) {
      if (!response.canceled) this.#cancel(response.watchId);
      return;
    }
    if (response.canceled) {
      this.#end(watcher, response);
      return;
    }
    this.#loginsLeft = MAX_LOGINS;
    this.#taken.set(response.watchId, watcher);
    this.#ids.set(watcher, response.watchId);
    watcher.onCreated();
  }

  #end(watcher: Watcher, { watchId, compactRevision, cancelReason }: WatchResponse): void {
    this.#forget(watchId);
    this.#watchers.delete(watcher);
    const reason = new GrpcError(GrpcCode.unknown, cancelReason || "the server ended the watch");
    watcher.onEnd(
      compactRevision > 0
        ? new Compacted(
            `changes were missed: the history before revision ${compactRevision} has been compacted`,
            compactRevision,
          )
        : refusalOf(reason.message, reason.code, reason),
    );
  }

  #endAll(error: Error): void {
    const watchers = [...this.#watchers];
    this.#watchers.clear();
    this.#hangUp();
    for (const watcher of watchers) watcher.onEnd(error);
  }
}
