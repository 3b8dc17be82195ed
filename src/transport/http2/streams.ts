// The streams of one connection: which ones are open, what arrives on them, and what they send. Rule: a stream is
// closed only once, and its receiver is not called after that.
import { Renewal } from "../../base/renewal.js";
import { ConnectionFault, ErrorCode, FrameKind, MAX_WINDOW } from "./codes.js";
import type { FloodBudget } from "./flood-budget.js";
import type { HeaderList } from "./header-lists.js";
import { requestFault, responseFault, trailersFault } from "./header-rules.js";
import type { ConnectionLimits } from "./limits.js";
import { Sender } from "./sender.js";
import { Stream, type StreamHost, type StreamReceiver, type StreamReset } from "./stream.js";

/** What a request adds to the other end's budget, and what a frame without any benefit costs. */
const EARNED = 4;
const IDLE_FRAME = 1;
/** Cost of a frame that makes this end reset a stream, which is a way to start work and drop it (CVE-2025-8671). */
const STREAM_FAULT = 20;
/** A window update below this size is not worth the work of reading it. */
const TINY_UPDATE_BYTES = 1024;
/** A client may answer each message with an update for its stream and one for the connection, as gRPC's C core does. */
const UPDATES_PER_MESSAGE = 2;
/** Most clients send far fewer, and must not save up for a flood without end. */
const MAX_UPDATES_TO_COME = 1_000_000;
/** Streams that this end finished first are remembered, so that frames still on their way to them are ignored. */
const MAX_LEFT = 4096;

export interface StreamsOptions<Meaning> {
  readonly isServer: boolean;
  readonly limits: ConnectionLimits;
  readonly floodBudget: FloodBudget;
  /** There is something to send. */
  onOutput(): void;
  accept(stream: Stream<Meaning>, list: HeaderList<Meaning>, varying: string): StreamReceiver<Meaning> | null;
}

export class Streams<Meaning> implements StreamHost<Meaning> {
  readonly #options: StreamsOptions<Meaning>;
  readonly #limits: ConnectionLimits;
  readonly #isServer: boolean;
  readonly #floodBudget: FloodBudget;
  #open = new Map<number, Stream<Meaning>>();
  readonly #renewal = new Renewal();
  readonly #left = new Set<number>();
  readonly sender: Sender<Meaning>;
  /** Bytes received since the last update of the connection's window. */
  #received = 0;
  #nextId = 1;
  /** The highest id of a stream that the other end has opened. */
  lastRemoteId = 0;
  /** Streams with a higher id are no longer accepted. */
  #lastTakenId: number;
  /** Streams that the other end has not reset. It may still reset each of them, even if the stream has just ended. */
  #resetsToCome = 0;
  /** Tiny window updates that sent messages have paid for. Thousands of streams may answer at once. */
  #updatesToCome = 0;
  now: number;

  constructor(options: StreamsOptions<Meaning>, now: number) {
    this.#options = options;
    this.#limits = options.limits;
    this.#isServer = options.isServer;
    this.#floodBudget = options.floodBudget;
    this.sender = new Sender((stream) => this.#sent(stream));
    this.#lastTakenId = MAX_WINDOW;
    this.now = now;
  }

  get size(): number {
    return this.#open.size;
  }

  /** On the other end's streams above this id, nothing has happened and nothing will. */
  get lastTakenId(): number {
    return Math.min(this.lastRemoteId, this.#lastTakenId);
  }

  // ---- What comes in

  /** `list` is null if it was larger than allowed. */
  headers(id: number, list: HeaderList<Meaning> | null, varying: string, isLast: boolean): void {
    const stream = this.#open.get(id);
    if (stream === undefined) {
      if (this.#isServer) this.#begin(id, list, varying, isLast);
      else this.#stray(id, isLast);
      return;
    }
    if (stream.isRemoteDone) this.#fail(stream, ErrorCode.streamClosed, "headers after the end of a stream");
    else if (list === null) this.#fail(stream, ErrorCode.enhanceYourCalm, "the header list is too large");
    else this.#continue(stream, list, isLast);
  }

  #begin(id: number, list: HeaderList<Meaning> | null, varying: string, isLast: boolean): void {
    if ((id & 1) === 0)
      throw new ConnectionFault(ErrorCode.protocolError, "a client's stream has an even id");
    if (id <= this.lastRemoteId) {
      this.#stray(id, isLast);
      return;
    }
    this.lastRemoteId = id;
    if (id > this.#lastTakenId) return;
    if (list === null) {
      this.#refuse(id, ErrorCode.enhanceYourCalm, isLast, STREAM_FAULT);
      return;
    }
    if (this.#isFull()) {
      this.#refuse(id, ErrorCode.refusedStream, isLast, IDLE_FRAME);
      return;
    }
    if (list.fault === undefined) list.fault = requestFault(list.fields);
    if (list.fault !== null || (isLast && list.contentLength > 0)) {
      this.#refuse(id, ErrorCode.protocolError, isLast, STREAM_FAULT);
      return;
    }
    this.#floodBudget.earn(EARNED);
    const stream = this.#add(id);
    stream.isRemoteDone = isLast;
    stream.bodyLeft = list.contentLength;
    stream.receiver = this.#options.accept(stream, list, varying);
    if (isLast && !stream.isClosed) stream.receiver?.onEnd();
  }

  #isFull(): boolean {
    const { maxStreams, maxWaitingBytes, maxUnreadBytes } = this.#limits;
    const { waitingBytes, unreadBytes } = this.sender;
    return this.#open.size >= maxStreams || waitingBytes > maxWaitingBytes || unreadBytes >= maxUnreadBytes;
  }

  #add(id: number): Stream<Meaning> {
    const stream = new Stream<Meaning>(this, id);
    if (this.#renewal.isDue(this.#open.size)) this.#open = new Map(this.#open);
    this.#open.set(id, stream);
    this.#resetsToCome += 1;
    return stream;
  }

  /** Handles the header of a server's response, or trailers. */
  #continue(stream: Stream<Meaning>, list: HeaderList<Meaning>, isLast: boolean): void {
    const isHead = !this.#isServer && !stream.hasHead;
    if (list.fault === undefined) {
      list.fault = (list.hasPseudoFields ? responseFault : trailersFault)(list.fields);
    }
    const fault = list.hasPseudoFields === isHead ? list.fault : "header fields out of place";
    if (fault !== null || !(isHead || isLast)) {
      this.#fail(stream, ErrorCode.protocolError, fault ?? "headers in the middle of a body");
      return;
    }
    if (isHead && list.get(":status")!.startsWith("1")) return;
    stream.hasHead = true;
    if (isLast) stream.isRemoteDone = true;
    if (isLast && stream.bodyLeft > 0) {
      this.#fail(stream, ErrorCode.protocolError, "the body is shorter than its content-length");
      return;
    }
    stream.receiver?.onHeaders(list, isLast);
    if (isLast) this.#closeIfDone(stream);
  }

  /** `padding`: how many of the received bytes are not passed on. */
  data(id: number, bytes: Uint8Array, from: number, to: number, padding: number, isLast: boolean): void {
    const length = to - from + padding;
    this.#countReceived(length);
    const stream = this.#open.get(id);
    if (stream === undefined) {
      this.#stray(id, isLast);
      return;
    }
    if (stream.isRemoteDone) {
      this.#fail(stream, ErrorCode.streamClosed, "data after the end of a stream");
      return;
    }
    stream.received += length;
    if (stream.received > this.#limits.streamWindowBytes) {
      this.#fail(stream, ErrorCode.flowControlError, "more data than the window of the stream allows");
      return;
    }
    if (stream.bodyLeft >= 0) {
      stream.bodyLeft -= to - from;
      if (stream.bodyLeft < 0 || (isLast && stream.bodyLeft > 0)) {
        this.#fail(stream, ErrorCode.protocolError, "the body is not as long as its content-length");
        return;
      }
    }
    if (isLast) stream.isRemoteDone = true;
    else if (from === to) this.#floodBudget.spend(IDLE_FRAME);
    if (padding > 0) this.consumed(stream, padding);
    if (from < to) stream.receiver?.onData(bytes, from, to);
    if (!isLast || stream.isClosed) return;
    stream.receiver?.onEnd();
    this.#closeIfDone(stream);
  }

  /** Gives the connection's window back as soon as bytes arrive, so that one stream cannot block the others. */
  #countReceived(bytes: number): void {
    this.#received += bytes;
    const { connectionWindowBytes } = this.#limits;
    if (this.#received > connectionWindowBytes) {
      throw new ConnectionFault(
        ErrorCode.flowControlError,
        "more data than the window of the connection allows",
      );
    }
    if (this.#received * 2 < connectionWindowBytes) return;
    this.sender.out.number(FrameKind.windowUpdate, 0, this.#received);
    this.#received = 0;
  }

  resetByPeer(id: number, code: number): void {
    if (this.#isIdle(id))
      throw new ConnectionFault(ErrorCode.protocolError, "a reset of a stream that never was");
    this.#left.delete(id);
    // Each request has paid for one reset: clients cancel thousands of calls at once, while they are being answered.
    if (this.#resetsToCome > 0) this.#resetsToCome -= 1;
    else this.#floodBudget.spend(IDLE_FRAME);
    const stream = this.#open.get(id);
    if (stream !== undefined) this.#close(stream, { code, text: "reset by the other end" });
  }

  windowUpdate(id: number, more: number): void {
    if (more < TINY_UPDATE_BYTES) {
      if (this.#updatesToCome > 0) this.#updatesToCome -= 1;
      else this.#floodBudget.spend(IDLE_FRAME);
    }
    if (id === 0) {
      if (more === 0) throw new ConnectionFault(ErrorCode.protocolError, "a window update of 0");
      if (this.sender.widen(more)) return;
      throw new ConnectionFault(ErrorCode.flowControlError, "the window of the connection is too large");
    }
    if (this.#isIdle(id)) {
      throw new ConnectionFault(ErrorCode.protocolError, "a window update of a stream that never was");
    }
    const stream = this.#open.get(id);
    if (stream === undefined) return;
    stream.credit += more;
    if (more === 0) this.#fail(stream, ErrorCode.protocolError, "a window update of 0");
    else if (this.sender.initialWindow + stream.credit > MAX_WINDOW) {
      this.#fail(stream, ErrorCode.flowControlError, "the window of a stream is too large");
    } else this.sender.wake(stream);
  }

  /** The window of every stream changes with the initial one (RFC 9113, section 6.9.2). */
  setInitialWindow(bytes: number): void {
    const grows = bytes > this.sender.initialWindow;
    this.sender.initialWindow = bytes;
    if (grows && this.sender.waitingBytes > 0)
      for (const stream of this.#open.values()) this.sender.wake(stream);
  }

  #isIdle(id: number): boolean {
    return this.#isServer ? id > this.lastRemoteId || (id & 1) === 0 : id >= this.#nextId || (id & 1) === 0;
  }

  /** Handles headers or data for a stream that is not open. */
  #stray(id: number, isLast: boolean): void {
    if (this.#isIdle(id))
      throw new ConnectionFault(ErrorCode.protocolError, "a frame of a stream that never was");
    if (id > this.#lastTakenId) return;
    if (!this.#left.has(id)) throw new ConnectionFault(ErrorCode.streamClosed, "a frame of a closed stream");
    if (isLast) this.#left.delete(id);
  }

  #refuse(id: number, code: number, isLast: boolean, cost: number): void {
    this.sender.out.number(FrameKind.resetStream, id, code);
    if (!isLast) this.#leave(id);
    this.#floodBudget.spend(cost);
  }

  /** Resets a stream after the other end broke a rule that concerns only this stream. */
  #fail(stream: Stream<Meaning>, code: number, text: string): void {
    this.reset(stream, { code, text });
    this.#floodBudget.spend(STREAM_FAULT);
  }

  #leave(id: number): void {
    this.#left.add(id);
    if (this.#left.size <= MAX_LEFT) return;
    for (const oldest of this.#left) {
      this.#left.delete(oldest);
      return;
    }
  }

  // ---- What goes out

  /** Opens a stream with a request. Returns null if all stream ids have been used. */
  request(block: Uint8Array, receiver: StreamReceiver<Meaning>): Stream<Meaning> | null {
    if (this.#nextId > MAX_WINDOW) return null;
    const stream = this.#add(this.#nextId);
    this.#nextId += 2;
    stream.receiver = receiver;
    this.sendHeaders(stream, block);
    return stream;
  }

  respond(
    stream: Stream<Meaning>,
    head: Uint8Array,
    prefix: Uint8Array,
    body: Uint8Array,
    tail: Uint8Array,
  ): void {
    if (stream.isClosed) return;
    const { sender } = this;
    const bytes = prefix.length + body.length;
    if (!sender.canSendNow(stream, bytes)) {
      this.sendHeaders(stream, head);
      this.sendData(stream, prefix.slice());
      this.sendData(stream, body);
      this.sendEnd(stream, tail);
      return;
    }
    sender.out.headers(stream.id, head, false);
    sender.out.data(stream.id, prefix, body, false);
    sender.out.headers(stream.id, tail, true);
    sender.window -= bytes;
    this.#expectUpdates();
    stream.isEnding = true;
    this.#sent(stream);
    this.#options.onOutput();
  }

  sendHeaders(stream: Stream<Meaning>, block: Uint8Array): void {
    if (stream.isClosed) return;
    this.sender.out.headers(stream.id, block, false);
    this.#options.onOutput();
  }

  sendData(stream: Stream<Meaning>, bytes: Uint8Array): void {
    if (stream.isClosed || stream.isEnding || bytes.length === 0) return;
    // A client may answer each message with a ping and window updates, as Go's does.
    this.#floodBudget.earn(EARNED);
    this.#expectUpdates();
    this.sender.add(stream, bytes, this.now);
    this.#options.onOutput();
  }

  #expectUpdates(): void {
    this.#updatesToCome = Math.min(this.#updatesToCome + UPDATES_PER_MESSAGE, MAX_UPDATES_TO_COME);
  }

  sendEnd(stream: Stream<Meaning>, trailers: Uint8Array | null): void {
    if (stream.isClosed || stream.isEnding) return;
    stream.isEnding = true;
    stream.trailers = trailers;
    if (stream.waiting === null) {
      if (trailers === null) this.sender.out.openData(stream.id, 0, true);
      else this.sender.out.headers(stream.id, trailers, true);
      this.#sent(stream);
    }
    this.#options.onOutput();
  }

  reset(stream: Stream<Meaning>, reset: StreamReset): void {
    if (stream.isClosed) return;
    this.#cutOff(stream, reset.code);
    this.#close(stream, reset);
    this.#options.onOutput();
  }

  #cutOff(stream: Stream<Meaning>, code: number): void {
    this.sender.out.number(FrameKind.resetStream, stream.id, code);
    if (!stream.isRemoteDone) this.#leave(stream.id);
  }

  consumed(stream: Stream<Meaning>, bytes: number): void {
    if (stream.isRemoteDone || stream.isClosed) return;
    stream.returnable += bytes;
    if (stream.returnable * 2 < this.#limits.streamWindowBytes) return;
    this.sender.out.number(FrameKind.windowUpdate, stream.id, stream.returnable);
    stream.received -= stream.returnable;
    stream.returnable = 0;
    this.#options.onOutput();
  }

  /**
   * Called when everything on the stream has been sent. A server that has answered does not need the rest of the
   * request.
   */
  #sent(stream: Stream<Meaning>): void {
    if (!stream.isRemoteDone) {
      if (!this.#isServer) return;
      this.#cutOff(stream, ErrorCode.noError);
    }
    this.#close(stream, null);
  }

  #closeIfDone(stream: Stream<Meaning>): void {
    if (!stream.isClosed && stream.isEnding && stream.waiting === null) this.#close(stream, null);
  }

  #close(stream: Stream<Meaning>, reset: StreamReset | null): void {
    stream.isClosed = true;
    this.#open.delete(stream.id);
    if (stream.waiting !== null) this.sender.drop(stream);
    stream.receiver?.onClosed(reset);
    // A stream in the old generation must not keep everything of its call alive.
    stream.receiver = null;
  }

  // ---- Time and the end

  /** Resets streams whose data the other end has not accepted for too long (CVE-2019-9511, CVE-2023-43622). */
  resetStalled(): void {
    if (this.sender.waitingBytes === 0) return;
    for (const stream of [...this.#open.values()]) {
      if (
        stream.waiting === null ||
        stream.mayStall ||
        this.now - stream.movedAt < this.#limits.stallTimeoutMs
      )
        continue;
      const text = "the other end did not take the data in time";
      this.reset(stream, { code: ErrorCode.enhanceYourCalm, text });
    }
  }

  /** Refuses new streams from now on. Returns the id of the last stream that was accepted. */
  stopTaking(): number {
    this.#lastTakenId = this.lastRemoteId;
    return this.#lastTakenId;
  }

  /** Closes every stream above `lastId`, on which the other end has done no work. With 0 it closes all streams. */
  abandon(lastId: number, reset: StreamReset): void {
    for (const stream of [...this.#open.values()]) {
      if (stream.id > lastId && !stream.isClosed) this.#close(stream, reset);
    }
  }
}
