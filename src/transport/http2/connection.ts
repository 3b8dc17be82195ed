// One HTTP/2 connection (RFC 9113) of a server or a client. It is given bytes and the time, and it produces bytes and
// calls its receivers. Rule: whatever the other end sends, `receive` does not throw; a fault ends the connection with
// its error code.
import { bytesOfLatin1, latin1OfBytes } from "../../base/latin1.js";
import {
  ConnectionFault,
  DEFAULT_WINDOW,
  ErrorCode,
  Flag,
  FrameKind,
  MAX_FRAME_BYTES,
  MAX_WINDOW,
  PREFACE,
  Setting,
} from "./codes.js";
import { FloodBudget } from "./flood-budget.js";
import { FrameReader, uint31At, uint32At } from "./frame-reader.js";
import { expectLength, expectOtherStream, expectStream, paddingOf } from "./frame-rules.js";
import { type HeaderList, HeaderLists } from "./header-lists.js";
import { KeepAlive } from "./keep-alive.js";
import type { ConnectionLimits } from "./limits.js";
import { PartialBlock } from "./partial-block.js";
import type { Stream, StreamReceiver } from "./stream.js";
import { Streams } from "./streams.js";

const SETTING_BYTES = 6;
const PREFACE_BYTES = bytesOfLatin1(PREFACE);
const PING_BYTES = new Uint8Array(8);
/** Of the ping that follows a first GOAWAY, and how long its answer may take. */
const LAST_PING = "draining";
const LAST_PING_MS = 1000;
/** Initial size of the header table at both ends. */
const TABLE_BYTES = 4096;

export interface ConnectionOptions<Meaning> {
  readonly role: "server" | "client";
  readonly limits: ConnectionLimits;
  /** A header field whose value differs from request to request. It is passed separately from the others. */
  readonly varyingField: string;
  /** There are bytes to send: `output` must be called soon. */
  onOutput(): void;
  /** A request has begun. Returns null if its stream has already been answered or reset. Never called for a client. */
  accept(stream: Stream<Meaning>, list: HeaderList<Meaning>, varying: string): StreamReceiver<Meaning> | null;
}

export class Http2Connection<Meaning> {
  readonly #limits: ConnectionLimits;
  readonly #onOutput: () => void;
  readonly #isServer: boolean;
  readonly #reader: FrameReader;
  readonly #lists: HeaderLists<Meaning>;
  readonly #floodBudget: FloodBudget;
  readonly #keepAlive: KeepAlive;
  readonly #streams: Streams<Meaning>;
  /** Number of bytes of the preface that have arrived. */
  #greeted: number;
  #hasSettings = false;
  readonly #partialBlock: PartialBlock;
  /** How many streams the other end allows this one to open. */
  #maxOwnStreams: number;
  /** Since when a frame or header block has been incomplete; -1 if none is. */
  #insideSince = -1;
  /** Since when there has been no open stream. */
  #idleSince: number;
  #now: number;
  #tickedAt: number;
  /** When `drain` was called; -1 if it was not. */
  #drainingSince = -1;
  /** One end has announced with GOAWAY that it is closing, so there will be no new streams. */
  isClosing = false;
  /** Why the connection has ended. What `output` still returns must be sent, but nothing else. */
  fault: ConnectionFault | null = null;

  /** `now` is in milliseconds, from a clock that never goes back. */
  constructor(options: ConnectionOptions<Meaning>, now: number) {
    const { limits } = options;
    this.#limits = limits;
    this.#onOutput = () => {
      this.#keepAlive.sent();
      options.onOutput();
    };
    this.#isServer = options.role === "server";
    this.#reader = new FrameReader();
    this.#lists = new HeaderLists(limits.maxHeaderListBytes, options.varyingField);
    this.#floodBudget = new FloodBudget(limits);
    this.#keepAlive = new KeepAlive(limits, now);
    this.#streams = new Streams(
      {
        isServer: this.#isServer,
        limits,
        floodBudget: this.#floodBudget,
        onOutput: this.#onOutput,
        accept: (stream, list, varying) => options.accept(stream, list, varying),
      },
      now,
    );
    this.#greeted = this.#isServer ? 0 : PREFACE_BYTES.length;
    this.#partialBlock = new PartialBlock(limits.maxHeaderBlockBytes);
    this.#maxOwnStreams = MAX_WINDOW;
    this.#idleSince = now;
    this.#now = now;
    this.#tickedAt = now;
    this.#greet();
  }

  #greet(): void {
    const { out } = this.#streams.sender;
    const { maxStreams, streamWindowBytes, connectionWindowBytes, maxHeaderListBytes } = this.#limits;
    if (!this.#isServer) out.raw(PREFACE_BYTES);
    out.settings(0, [
      this.#isServer ? [Setting.maxConcurrentStreams, maxStreams] : [Setting.enablePush, 0],
      [Setting.initialWindowSize, streamWindowBytes],
      [Setting.maxHeaderListSize, maxHeaderListBytes],
    ]);
    out.number(FrameKind.windowUpdate, 0, connectionWindowBytes - DEFAULT_WINDOW);
  }

  /** The other end has sent its settings, and so speaks HTTP/2. */
  get isReady(): boolean {
    return this.#hasSettings;
  }

  /** Number of open streams. */
  get size(): number {
    return this.#streams.size;
  }

  /** Nothing more will happen on the connection. It can be closed once its output has been sent. */
  get isOver(): boolean {
    return this.fault !== null || (this.isClosing && this.#streams.size === 0);
  }

  /** Bytes of data that wait to be sent. */
  get waitingBytes(): number {
    return this.#streams.sender.waitingBytes;
  }

  /** Processes received bytes, and calls the receivers meanwhile. */
  receive(chunk: Uint8Array, now: number): void {
    if (this.fault !== null) return;
    this.#setNow(now);
    this.#keepAlive.heard(now);
    try {
      const at = this.#greeted < PREFACE_BYTES.length ? this.#takePreface(chunk) : 0;
      const reader = this.#reader;
      reader.feed(chunk, at);
      let isMoving = false;
      while (reader.next()) {
        this.#takeFrame(reader);
        isMoving = true;
      }
      if (!reader.isInside && this.#partialBlock.id === 0) this.#insideSince = -1;
      else if (isMoving || this.#insideSince < 0) this.#insideSince = now;
    } catch (error) {
      if (!(error instanceof ConnectionFault)) throw error;
      this.#fail(error);
    }
  }

  #setNow(now: number): void {
    this.#now = now;
    this.#streams.now = now;
  }

  #takePreface(chunk: Uint8Array): number {
    let at = 0;
    for (; at < chunk.length && this.#greeted < PREFACE_BYTES.length; at += 1, this.#greeted += 1) {
      if (chunk[at] !== PREFACE_BYTES[this.#greeted]) {
        throw new ConnectionFault(
          ErrorCode.protocolError,
          "the connection does not begin with HTTP/2's preface",
        );
      }
    }
    return at;
  }

  #takeFrame(frame: FrameReader): void {
    const { kind, id, flags, bytes, from, to } = frame;
    if (this.#partialBlock.id !== 0 && (kind !== FrameKind.continuation || id !== this.#partialBlock.id)) {
      throw new ConnectionFault(ErrorCode.protocolError, "a header block is interrupted by another frame");
    }
    if (!this.#hasSettings) {
      if (kind !== FrameKind.settings || (flags & Flag.ack) !== 0) {
        throw new ConnectionFault(ErrorCode.protocolError, "the first frame is not SETTINGS");
      }
      this.#hasSettings = true;
    }
    switch (kind) {
      case FrameKind.data:
        this.#takeData(frame);
        return;
      case FrameKind.headers:
        this.#takeHeaders(frame);
        return;
      case FrameKind.continuation:
        this.#takeContinuation(frame);
        return;
      case FrameKind.windowUpdate:
        expectLength(frame, 4);
        this.#streams.windowUpdate(id, uint31At(bytes, from));
        return;
      case FrameKind.resetStream:
        expectLength(frame, 4);
        this.#streams.resetByPeer(id, uint32At(bytes, from));
        return;
      case FrameKind.settings:
        expectStream(frame, false);
        if ((flags & Flag.ack) !== 0) expectLength(frame, 0);
        else this.#takeSettings(bytes, from, to);
        return;
      case FrameKind.ping:
        expectStream(frame, false);
        expectLength(frame, 8);
        if ((flags & Flag.ack) === 0) this.#answerPing(bytes.subarray(from, to));
        else if (this.#drainingSince >= 0 && latin1OfBytes(bytes.subarray(from, to)) === LAST_PING)
          this.close();
        return;
      case FrameKind.goaway:
        expectStream(frame, false);
        if (to - from < 8) throw new ConnectionFault(ErrorCode.frameSizeError, "a GOAWAY frame is too short");
        this.#takeGoaway(uint31At(bytes, from));
        return;
      case FrameKind.priority:
        expectStream(frame, true);
        expectLength(frame, 5);
        expectOtherStream(frame, from);
        this.#floodBudget.spend(1);
        return;
      case FrameKind.pushPromise:
        throw new ConnectionFault(ErrorCode.protocolError, "server push is not used here");
      default:
        this.#floodBudget.spend(1);
    }
  }

  #takeData(frame: FrameReader): void {
    expectStream(frame, true);
    const { flags, bytes, from, to } = frame;
    const padding = paddingOf(frame);
    const at = (flags & Flag.padded) === 0 ? from : from + 1;
    const isLast = (flags & Flag.endStream) !== 0;
    this.#streams.data(frame.id, bytes, at, to - padding, padding + at - from, isLast);
  }

  #takeHeaders(frame: FrameReader): void {
    expectStream(frame, true);
    const { flags, bytes } = frame;
    let { from } = frame;
    const padding = paddingOf(frame);
    if ((flags & Flag.padded) !== 0) from += 1;
    if ((flags & Flag.priority) !== 0) {
      if (frame.to - padding - from < 5) {
        throw new ConnectionFault(ErrorCode.frameSizeError, "a HEADERS frame is too short");
      }
      expectOtherStream(frame, from);
      from += 5;
    }
    const isLast = (flags & Flag.endStream) !== 0;
    const to = frame.to - padding;
    if ((flags & Flag.endHeaders) !== 0) this.#takeBlock(frame.id, bytes, from, to, isLast);
    else this.#partialBlock.begin(frame.id, isLast, bytes.slice(from, to));
  }

  #takeContinuation({ id, flags, bytes, from, to }: FrameReader): void {
    const partial = this.#partialBlock;
    this.#floodBudget.spend(1);
    partial.add(bytes.subarray(from, to));
    if ((flags & Flag.endHeaders) === 0) return;
    const block = partial.end();
    this.#takeBlock(id, block, 0, block.length, partial.isLast);
  }

  #takeBlock(id: number, block: Uint8Array, from: number, to: number, isLast: boolean): void {
    const list = this.#lists.read(block, from, to);
    this.#streams.headers(id, list, this.#lists.varying, isLast);
  }

  #takeSettings(bytes: Uint8Array, from: number, to: number): void {
    if ((to - from) % SETTING_BYTES !== 0) {
      throw new ConnectionFault(ErrorCode.frameSizeError, "a SETTINGS frame has an odd length");
    }
    this.#floodBudget.spend(1 + (to - from) / SETTING_BYTES / 8);
    for (let at = from; at < to; at += SETTING_BYTES) {
      this.#set((bytes[at]! << 8) | bytes[at + 1]!, uint32At(bytes, at + 2));
    }
    this.#streams.sender.out.settings(Flag.ack, []);
  }

  #set(setting: number, value: number): void {
    const { sender } = this.#streams;
    switch (setting) {
      case Setting.headerTableSize:
        if (value < TABLE_BYTES) sender.out.mustResetTable = true;
        return;
      case Setting.enablePush:
        if (value > 1) throw new ConnectionFault(ErrorCode.protocolError, "ENABLE_PUSH is neither 0 nor 1");
        return;
      case Setting.maxConcurrentStreams:
        this.#maxOwnStreams = value;
        return;
      case Setting.initialWindowSize:
        if (value > MAX_WINDOW) {
          throw new ConnectionFault(ErrorCode.flowControlError, "the initial window size is too large");
        }
        this.#streams.setInitialWindow(value);
        return;
      case Setting.maxFrameSize:
        if (value >= MAX_FRAME_BYTES && value < 2 ** 24) return;
        throw new ConnectionFault(ErrorCode.protocolError, "MAX_FRAME_SIZE is out of bounds");
      default:
    }
  }

  #answerPing(payload: Uint8Array): void {
    this.#floodBudget.spend(1);
    if (!this.#keepAlive.allowsPing(this.#now)) {
      throw new ConnectionFault(ErrorCode.enhanceYourCalm, "too_many_pings");
    }
    this.#streams.sender.out.frame(FrameKind.ping, Flag.ack, 0, payload);
  }

  #takeGoaway(lastId: number): void {
    this.isClosing = true;
    if (this.#isServer) return;
    this.#streams.abandon(lastId, {
      code: ErrorCode.refusedStream,
      text: "the server is closing the connection",
    });
  }

  #fail(fault: ConnectionFault): void {
    this.fault = fault;
    this.#streams.sender.out.goaway(this.#streams.lastTakenId, fault.code, fault.message);
    this.#streams.abandon(0, { code: fault.code, text: fault.message });
  }

  /** Opens a stream for a client's request. Returns null if the other end takes no more, at the moment or at all. */
  request(block: Uint8Array, receiver: StreamReceiver<Meaning>): Stream<Meaning> | null {
    if (this.isClosing || this.fault !== null || this.#streams.size >= this.#maxOwnStreams) return null;
    return this.#streams.request(block, receiver);
  }

  /**
   * Returns what to send now, if the socket takes `room` more bytes, or null if there is nothing. If the other end does
   * not read, `room` may be negative: the socket then holds that much more than it should.
   */
  output(room: number): Uint8Array | null {
    const { sender } = this.#streams;
    sender.room = room;
    if (room > 0 && this.fault === null && sender.pump(this.#now)) this.#keepAlive.sent();
    const bytes = sender.out.take();
    if (bytes === null) return null;
    sender.room = room - bytes.length;
    return bytes;
  }

  /** May be called when everything that `output` has returned has been written, so that its memory is used again. */
  written(): void {
    this.#streams.sender.out.reuse();
  }

  /** Must be called about once a second, to detect what takes too long. */
  tick(now: number): void {
    if (this.fault !== null) return;
    this.#setNow(now);
    this.#floodBudget.pass((now - this.#tickedAt) / 1000);
    this.#tickedAt = now;
    this.#streams.resetStalled();
    const { frameTimeoutMs, idleTimeoutMs } = this.#limits;
    if (this.#insideSince >= 0 && now - this.#insideSince >= frameTimeoutMs) {
      this.#fail(new ConnectionFault(ErrorCode.enhanceYourCalm, "the rest of a frame did not come in time"));
      return;
    }
    if (this.#streams.sender.waitingBytes === 0) this.#streams.sender.out.rest();
    if (this.#streams.size > 0) this.#idleSince = now;
    else if (now - this.#idleSince >= idleTimeoutMs) this.close();
    if (this.#drainingSince >= 0 && now - this.#drainingSince >= LAST_PING_MS) this.close();
    // As in gRPC, a client without calls sends no pings: servers would take them for an attack.
    if (!this.#isServer && this.#streams.size === 0) return;
    const step = this.#keepAlive.next(now);
    if (step === "ping") this.#streams.sender.out.frame(FrameKind.ping, 0, 0, PING_BYTES);
    else if (step === "give up") {
      this.#fail(new ConnectionFault(ErrorCode.noError, "the other end does not answer a ping"));
    }
  }

  /**
   * Closes after a round trip, so that streams that are on their way are still taken (RFC 9113, 6.8): not every client
   * repeats a refused one.
   */
  drain(now: number): void {
    if (this.isClosing || this.fault !== null) return;
    this.#drainingSince = now;
    const { out } = this.#streams.sender;
    out.goaway(MAX_WINDOW, ErrorCode.noError, "");
    out.frame(FrameKind.ping, 0, 0, bytesOfLatin1(LAST_PING));
    this.#onOutput();
  }

  /** Takes no more streams. Those that are open continue. */
  close(): void {
    if (this.isClosing || this.fault !== null) return;
    this.isClosing = true;
    this.#streams.sender.out.goaway(this.#streams.stopTaking(), ErrorCode.noError, "");
    this.#onOutput();
  }

  /** Called when the socket has closed. */
  disconnected(): void {
    this.fault ??= new ConnectionFault(ErrorCode.noError, "the connection was closed");
    this.#streams.abandon(0, { code: this.fault.code, text: this.fault.message });
  }
}
