// Maintains a single connection to one other replica. The replica with the lower id chooses it. If there is already a
// link when another connection of the same run arrives, it first asks over the new one whether the old one still works.
// So simultaneous connections end in one link, and a half-open link blocks nobody.
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Identity } from "../../replica/ports.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { decodeNumber, encodeBare, encodeNumber } from "../../wire/handshake.js";
import type { Link } from "./link.js";

/** If a link has lasted this long, its loss is followed by an immediate attempt to reconnect. */
const SOUND_AFTER_MS = 1000;
const FIRST_BACKOFF_MS = 20;
const LONGEST_BACKOFF_MS = 1000;

export interface PeerHost {
  readonly self: ReplicaId;
  /** How long reconnecting may take before `onLinkDown` is called. */
  readonly reconnectMs: number;
  /** Starts a new connection. Its events are passed to this peer. Null: there is no address to connect to. */
  dial(peer: ReplicaId): Link | null;
  nextNumber(): number;
  /** Returns whether the replica is accepted. */
  onLinkUp(peer: Identity, link: Link): boolean;
  onLinkDown(peer: ReplicaId): void;
}

export class Peer {
  readonly id: ReplicaId;
  /** The current link, if any. */
  link: Link | null;
  readonly #host: PeerHost;
  readonly #decides: boolean;
  /** Our own attempt to connect, until it has become the link or failed. */
  #dialled: Link | null;
  /** Connections that have said hello but are not the link. The deciding side has asked about them. */
  readonly #waiting: Set<Link>;
  /** `onLinkDown` was called, and there has been no link since. */
  #down: boolean;
  #graceTimer: NodeJS.Timeout | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  /** Failed attempts since the last link. */
  #failures: number;
  /** How many links in a row were lost early. */
  #shortLives: number;
  #stopped: boolean;

  constructor(id: ReplicaId, host: PeerHost) {
    this.id = id;
    this.link = null;
    this.#host = host;
    this.#decides = host.self < id;
    this.#dialled = null;
    this.#waiting = new Set();
    this.#down = false;
    this.#graceTimer = undefined;
    this.#retryTimer = undefined;
    this.#failures = 0;
    this.#shortLives = 0;
    this.#stopped = false;
  }

  dial(): void {
    clearTimeout(this.#retryTimer);
    this.#retryTimer = undefined;
    if (this.#stopped || this.link !== null || this.#dialled !== null) return;
    this.#dialled = this.#host.dial(this.id);
    // After a loss, the other replica gets some time to connect again.
    if (this.#dialled === null && this.#graceTimer === undefined) this.#onFailed();
  }

  /** The hello of `link` was accepted. */
  onHello(link: Link): void {
    this.#waiting.add(link);
    if (!this.#decides) return;
    const current = this.link;
    if (current === null || current.hello?.run !== link.hello?.run)
      this.#adopt(link, this.#host.nextNumber());
    else link.tell(encodeNumber(FRAME_KINDS.question, current.number));
  }

  /** Handles a frame of the handshake after hello. Returns false if it is not expected. */
  onHandshakeFrame(link: Link, payload: Uint8Array): boolean {
    if (!this.#waiting.has(link)) return false;
    const number = decodeNumber(payload);
    if (this.#decides) {
      if (payload[0] !== FRAME_KINDS.take) return false;
      this.#adopt(link, this.#host.nextNumber());
      return true;
    }
    if (number === null) return false;
    if (payload[0] === FRAME_KINDS.welcome) this.#adopt(link, number);
    else if (payload[0] === FRAME_KINDS.question) this.#answer(link, number);
    else return false;
    return true;
  }

  /** The deciding side asks whether link `number` still works, because `link` is a second connection. */
  #answer(link: Link, number: number): void {
    if (this.link?.number === number && this.link.hello?.run === link.hello?.run) {
      this.#forget(link);
      link.drop();
      return;
    }
    // The other side refers to a link that is not known here, so only this connection may become the link.
    this.link?.drop();
    this.link = null;
    this.#dropOthers(link);
    this.#startGrace();
    link.tell(encodeBare(FRAME_KINDS.take));
  }

  #adopt(link: Link, number: number): void {
    const { hello } = link;
    if (hello === null) return;
    this.link?.drop();
    this.link = link;
    this.#forget(link);
    this.#dropOthers(link);
    clearTimeout(this.#graceTimer);
    clearTimeout(this.#retryTimer);
    this.#graceTimer = undefined;
    this.#retryTimer = undefined;
    link.settle(number, performance.now());
    if (this.#decides) link.tell(encodeNumber(FRAME_KINDS.welcome, number));
    const { to: _, ...identity } = hello;
    const { replica, diskId } = identity;
    if (this.#host.onLinkUp(identity, link)) {
      this.#down = false;
      this.#failures = 0;
      return;
    }
    if (this.link !== link) return;
    this.refuse(
      `replica ${this.#host.self} rejected replica ${replica} (disk ${diskId}); the reason is in the log of replica ${this.#host.self}`,
    );
  }

  #forget(link: Link): void {
    this.#waiting.delete(link);
    if (this.#dialled === link) this.#dialled = null;
  }

  #dropOthers(kept: Link): void {
    for (const link of this.#waiting) {
      if (link !== kept) {
        this.#waiting.delete(link);
        link.drop();
      }
    }
    if (this.#dialled !== null && this.#dialled !== kept) {
      this.#dialled.drop();
      this.#dialled = null;
    }
  }

  /** Closes the link and tells the other side why. */
  refuse(text: string): void {
    this.link?.refuse(text);
    this.link = null;
    this.onRefused();
  }

  /** `link`, which was the link of this peer or an attempt to connect to it, has closed. */
  onClosed(link: Link): void {
    const wasLink = this.link === link;
    this.#forget(link);
    if (this.#stopped) return;
    if (wasLink) this.#onLost(link);
    else this.#onFailed();
  }

  #onLost(link: Link): void {
    this.link = null;
    if (this.#decides) {
      const next = [...this.#waiting].pop();
      if (next !== undefined) {
        this.#adopt(next, this.#host.nextNumber());
        return;
      }
    }
    if (performance.now() - link.upSince >= SOUND_AFTER_MS) this.#shortLives = 0;
    this.#startGrace();
    if (this.#shortLives === 0) this.dial();
    else this.#retryAfter(this.#backoff());
    this.#shortLives += 1;
  }

  /** An attempt has failed. While another one is in progress, there is nothing to report. */
  #onFailed(): void {
    if (this.link !== null || this.#dialled !== null || this.#waiting.size > 0) return;
    this.#reportDown();
    this.#failures += 1;
    this.#retryAfter(this.#backoff());
  }

  /** One side has refused the other, or the other side said goodbye, so reconnecting at once would be useless. */
  onRefused(): void {
    if (this.#stopped || this.link !== null) return;
    this.#reportDown();
    this.#retryAfter(LONGEST_BACKOFF_MS);
  }

  onRefusal(link: Link): void {
    if (this.link === link) this.link = null;
    this.#forget(link);
    this.onRefused();
  }

  onGoodbye(link: Link): void {
    this.#forget(link);
    if (this.link !== link) return;
    this.link = null;
    this.#reportDown();
    this.#retryAfter(this.#backoff());
  }

  #startGrace(): void {
    if (this.#down || this.#graceTimer !== undefined) return;
    const planned = performance.now() + this.#host.reconnectMs;
    this.#graceTimer = setTimeout(() => this.#onGraceOver(planned), this.#host.reconnectMs);
  }

  #onGraceOver(planned: number): void {
    this.#graceTimer = undefined;
    // If the timer is late, this process was suspended and the peer is not slow, so it gets the same time again.
    if (performance.now() - planned > this.#host.reconnectMs / 2) this.#startGrace();
    else this.#reportDown();
  }

  #reportDown(): void {
    clearTimeout(this.#graceTimer);
    this.#graceTimer = undefined;
    if (this.#down || this.#stopped) return;
    this.#down = true;
    this.#host.onLinkDown(this.id);
  }

  #backoff(): number {
    const doublings = Math.min(this.#failures + this.#shortLives, 10);
    const longest = Math.min(LONGEST_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** doublings);
    return longest * (0.5 + Math.random() / 2);
  }

  #retryAfter(ms: number): void {
    if (this.#stopped || this.#retryTimer !== undefined) return;
    this.#retryTimer = setTimeout(() => this.dial(), ms);
  }

  /** Says goodbye, and ends all timers and attempts. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#graceTimer);
    clearTimeout(this.#retryTimer);
    this.link?.finish(encodeBare(FRAME_KINDS.goodbye));
    this.link = null;
    for (const link of this.#waiting) link.drop();
    this.#waiting.clear();
    this.#dialled?.drop();
    this.#dialled = null;
  }
}
