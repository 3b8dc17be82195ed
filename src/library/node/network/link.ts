// One TCP connection to another replica: receives frames, and sends them from a limited queue. Only one write is in
// progress at a time, so frames of the same turn leave together, and a slow reader costs no more than the queue.
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { plainAddress } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { clearTimeout, nextTick, performance, setTimeout, type Timer } from "../../../runtime/timers.js";
import { beginsWithTls } from "../../../transport/tls/first-bytes.js";
import type { LinkProgress } from "../../replica/ports.js";
import {
  FRAME_KINDS,
  type FrameFault,
  FrameParser,
  MAX_FRAME_BYTES,
  MAX_HELLO_FRAME_BYTES,
} from "../../wire/frame.js";
import { encodeBare, encodeRefusal, type Hello } from "../../wire/handshake.js";
import { memoryOf } from "../../wire/message-codec.js";

/** While frames arrive in parts, that is reported at this interval. */
const PROGRESS_MS = 25;
/** Maximum size of a write. */
const WRITE_BYTES = 256 * 1024;
/** Frames of at least this length are written without copying; shorter ones are copied together. */
const LONG_FRAME_BYTES = 64 * 1024;
/** Memory for a queued frame in addition to its bytes. */
const FRAME_OVERHEAD_BYTES = 64;
/** How long the last frames may take when we close a connection. */
const LINGER_MS = 500;

export interface LinkEvents {
  /** A complete frame, starting with its kind byte. Not called after the link was dropped. */
  onPayload(link: Link, payload: Uint8Array): void;
  onBadFrame(link: Link, fault: FrameFault): void;
  /** The other side uses TLS, but this connection does not. */
  onTls(link: Link): void;
  /**
   * The other side or the system has closed the connection. `code` is ECONNREFUSED, ECONNRESET, ..., or "" for an
   * orderly close.
   */
  onClosed(link: Link, code: string): void;
  /** Frames are arriving in parts, so those behind them are delayed. */
  onReceiving(link: Link, progress: LinkProgress): void;
  /** The other side has answered a ping after this many milliseconds. */
  onRoundTrip(link: Link, ms: number): void;
  /** The socket is closed. Called for every link, even if it was dropped. */
  onGone(link: Link): void;
}

export interface LinkOptions {
  readonly socket: Socket;
  /** The replica that we connected to; 0 if the other side connected to us. */
  readonly dialled: ReplicaId;
  readonly queueBytes: number;
  readonly handshakeMs: number;
  /** How much longer the handshake may take once the socket is connected. */
  readonly graceMs: number;
  readonly events: LinkEvents;
}

export class Link {
  readonly dialled: ReplicaId;
  /** The other side's hello; null until it was accepted. */
  hello: Hello | null = null;
  /** The other side has shown that it accepts this one too. */
  isMutual = false;
  /** Assigned by the replica that decides for the pair; 0 until the link is established. */
  number = 0;
  /** When the oldest unanswered ping was sent (monotonic clock); null if there is none. */
  #pingedAt: number | null = null;
  /** When the link was established (monotonic clock). */
  upSince = 0;
  readonly #socket: Socket;
  readonly #events: LinkEvents;
  readonly #parser = new FrameParser(MAX_HELLO_FRAME_BYTES);
  readonly #queueBytes: number;
  /** The socket was connected, but the other side has not finished the handshake in time. */
  wasTooSlow = false;
  #handshakeTimer: Timer;
  #queue: Uint8Array[] = [];
  /** Bytes of `#queue[0]` that were already written to the socket. */
  #offset = 0;
  private queued = 0;
  private pumpPlanned = false;
  private writing = false;
  private progressAt = 0;
  /** Since when every read has ended within a frame, or when that was last reported. Null between frames. */
  private receivingSince: number | null = null;
  /** The bytes that have arrived since then. */
  #receivedBytes = 0;
  /** Whether anything was received since the last tick. */
  private heard = false;
  #silentTicks = 0;
  #dropped = false;
  #lastFrameQueued = false;

  constructor({ socket, dialled, queueBytes, handshakeMs, graceMs, events }: LinkOptions) {
    this.dialled = dialled;
    this.#socket = socket;
    this.#events = events;
    this.#queueBytes = queueBytes;
    const giveUp = (): void => {
      this.wasTooSlow = !socket.connecting;
      this.fail("ETIMEDOUT");
    };
    this.#handshakeTimer = setTimeout(() => {
      if (socket.connecting || graceMs === 0) giveUp();
      else this.#handshakeTimer = setTimeout(giveUp, graceMs);
    }, handshakeMs);
    this.#listen();
  }

  #listen(): void {
    const socket = this.#socket;
    let code = "";
    socket.on("data", (chunk: Uint8Array) => this.#read(chunk));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      code = error.code ?? error.message;
    });
    socket.on("end", () => this.fail(""));
    socket.on("close", () => {
      this.fail(code);
      this.#events.onGone(this);
    });
  }

  /** The other side's address, for messages. */
  get address(): string {
    return plainAddress(this.#socket.remoteAddress);
  }

  /** Null without TLS. */
  get secureSocket(): TLSSocket | null {
    return this.#socket instanceof TLSSocket ? this.#socket : null;
  }

  /** The handshake is complete: larger frames are accepted, and the timer ends. */
  settle(number: number, now: number): void {
    this.number = number;
    this.upSince = now;
    this.#parser.limit = MAX_FRAME_BYTES;
    clearTimeout(this.#handshakeTimer);
  }

  /** The replica on the other side; 0 if it is not known yet. */
  get peer(): ReplicaId {
    return this.hello?.replica ?? 0;
  }

  get bytesSent(): number {
    return this.#socket.bytesWritten;
  }

  get bytesReceived(): number {
    return this.#socket.bytesRead;
  }

  ping(): void {
    this.#pingedAt ??= performance.now();
    this.tell(encodeBare(FRAME_KINDS.ping));
  }

  /** Called when a ping was answered. */
  ponged(): void {
    if (this.#pingedAt === null) return;
    this.#events.onRoundTrip(this, performance.now() - this.#pingedAt);
    this.#pingedAt = null;
  }

  /** Sends a frame ahead of queued messages. Only for the handshake. */
  tell(frame: Uint8Array): void {
    if (this.#dropped) return;
    if (this.#offset === 0) this.#socket.write(frame);
    else this.#enqueue(frame);
  }

  /**
   * Whether the queue is full. The length of the next message does not matter, because otherwise a message longer than
   * the queue could never be sent.
   */
  get isFull(): boolean {
    return this.queued >= this.#queueBytes;
  }

  /** Queues a message until the end of this turn. Must not be called while the queue is full. */
  send(frame: Uint8Array): void {
    if (!this.#dropped) this.#enqueue(frame);
  }

  #enqueue(frame: Uint8Array): void {
    if (this.queued === 0) this.progressAt = performance.now();
    this.#queue.push(frame);
    this.queued += costOf(frame);
    if (this.pumpPlanned || this.writing) return;
    this.pumpPlanned = true;
    nextTick(() => {
      this.pumpPlanned = false;
      this.#pump();
    });
  }

  #pump(): void {
    if (this.writing || this.#socket.destroyed) return;
    if (this.#queue.length === 0) {
      if (this.#lastFrameQueued) this.#socket.end();
      return;
    }
    this.writing = true;
    const { piece, cost } = this.#takePiece();
    this.#socket.write(piece, () => {
      this.writing = false;
      this.queued -= cost;
      this.progressAt = performance.now();
      this.#pump();
    });
  }

  /** Returns the bytes of the next write, and the part of `queued` that it frees. */
  #takePiece(): { piece: Uint8Array; cost: number } {
    const head = this.#queue[0]!;
    if (head.length >= LONG_FRAME_BYTES) {
      const piece = head.subarray(this.#offset, this.#offset + WRITE_BYTES);
      this.#offset += piece.length;
      if (this.#offset < head.length) return { piece, cost: 0 };
      this.#offset = 0;
      this.#queue.shift();
      return { piece, cost: costOf(head) };
    }
    let count = 0;
    let length = 0;
    let cost = 0;
    for (const frame of this.#queue) {
      if (frame.length >= LONG_FRAME_BYTES || length + frame.length > WRITE_BYTES) break;
      count += 1;
      length += frame.length;
      cost += costOf(frame);
    }
    const frames = this.#queue.splice(0, count);
    return { piece: count === 1 ? head : Buffer.concat(frames, length), cost };
  }

  #read(chunk: Uint8Array): void {
    if (this.#dropped) return;
    this.heard = true;
    // A plain Uint8Array, because the core receives parts of it and does not know Buffer.
    this.#parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    while (!this.#dropped) {
      const payload = this.#parser.next();
      if (payload === null) break;
      this.#events.onPayload(this, payload);
    }
    if (this.#dropped) return;
    const { fault } = this.#parser;
    if (fault !== null) {
      if (this.hello === null && beginsWithTls(chunk)) this.#events.onTls(this);
      else this.#events.onBadFrame(this, fault);
    } else if (this.#parser.isWithinFrame) this.#noteReceiving(chunk.length);
    else this.receivingSince = null;
  }

  #noteReceiving(bytes: number): void {
    const now = performance.now();
    if (this.receivingSince !== null) {
      this.#receivedBytes += bytes;
      const ms = now - this.receivingSince;
      if (ms < PROGRESS_MS) return;
      this.#events.onReceiving(this, { bytes: this.#receivedBytes, ms });
    }
    this.receivingSince = now;
    this.#receivedBytes = 0;
  }

  /** The other side says that bytes are arriving, so the link is not stuck, even if no write has ended for long. */
  progressed(): void {
    this.progressAt = performance.now();
  }

  /** Whether there are bytes to send, but none could be written for `stallMs`. */
  isStuck(now: number, stallMs: number): boolean {
    return !this.#dropped && this.queued > 0 && now - this.progressAt >= stallMs;
  }

  /**
   * Returns how many consecutive calls have found that nothing was received. Must be called regularly. It counts calls
   * instead of time, so that after a suspension the process does not consider its peers dead.
   */
  countSilence(): number {
    this.#silentTicks = this.heard ? 0 : this.#silentTicks + 1;
    this.heard = false;
    return this.#silentTicks;
  }

  /** Closes the link as if the system had done so, and reports it. */
  fail(code: string): void {
    if (this.#dropped) return;
    this.drop();
    this.#events.onClosed(this, code);
  }

  /** Closes the link at once. Nothing more is received or reported. */
  drop(): void {
    if (this.#dropped) return;
    this.#silence();
    this.#socket.destroy();
  }

  /** Closes the link and tells the other side why. Nothing more is reported. */
  refuse(text: string): void {
    this.finish(encodeRefusal(text));
  }

  /** Sends what is queued and then `frame`, and closes. Nothing more is reported. */
  finish(frame: Uint8Array): void {
    if (this.#dropped) return;
    this.#enqueue(frame);
    this.#lastFrameQueued = true;
    this.#silence();
    const linger = setTimeout(() => this.#socket.destroy(), LINGER_MS);
    this.#socket.once("close", () => clearTimeout(linger));
  }

  #silence(): void {
    this.#dropped = true;
    clearTimeout(this.#handshakeTimer);
  }
}

function costOf(frame: Uint8Array): number {
  return memoryOf(frame) + FRAME_OVERHEAD_BYTES;
}
