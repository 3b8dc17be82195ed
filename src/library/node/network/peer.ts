// Maintains a single connection to one other replica. The replica with the lower id chooses it. If there is already a
// link when another connection of the same run arrives, it first asks over the new one whether the old one still works.
// So simultaneous connections end in one link, and a half-open link blocks nobody.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { clearTimeout, performance, setTimeout, type Timer } from "../../../runtime/timers.js";
import { replicaOf, say, type Words } from "../../faults/sentence.js";
import type { Presence } from "../../replica/reception.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { decodeNumber, encodeBare, encodeNumber, type Hello } from "../../wire/handshake.js";
import type { Link } from "./link.js";

/** If a link has lasted this long, its loss is followed by an immediate attempt to reconnect. */
const SOUND_AFTER_MS = 1000;
const MAX_CHALLENGERS = 64;
const FIRST_BACKOFF_MS = 20;
const LONGEST_BACKOFF_MS = 1000;

export interface PeerHost {
  readonly self: ReplicaId;
  /** Starts a new connection. Its events are passed to this peer. Null: there is no address to connect to. */
  dial(): Link | null;
  nextNumber(): number;
  forPeer(words: Words): string;
  /** `link` has become the link of its peer. */
  onLink(link: Link): void;
}

export class Peer {
  readonly id: ReplicaId;
  readonly presence: Presence;
  /** The current link, if any. */
  link: Link | null = null;
  /** Whether a handshake has timed out since the last link, so that the next ones get longer (G14). */
  isSlow = false;
  readonly #host: PeerHost;
  readonly #decides: boolean;
  /** Our own attempt to connect, until it has become the link or failed. */
  #dialled: Link | null = null;
  /** Connections that have said hello but are not the link. The deciding side has asked about them. */
  readonly #waiting = new Set<Link>();
  #retryTimer: Timer | undefined;
  /** Failed attempts since the last link. */
  #failures = 0;
  /** How many links in a row were lost early. */
  #shortLives = 0;
  #stopped = false;
  /** Later runs that have called while a link was up, and whether that link has proved to be alive since. */
  readonly #challengers = new Map<number, { readonly link: Link; readonly looks: number; isCopy: boolean }>();

  constructor(id: ReplicaId, presence: Presence, host: PeerHost) {
    this.id = id;
    this.presence = presence;
    this.#host = host;
    this.#decides = host.self < id;
  }

  dial(): void {
    clearTimeout(this.#retryTimer);
    this.#retryTimer = undefined;
    if (this.#stopped || this.link !== null || this.#dialled !== null) return;
    this.#dialled = this.#host.dial();
    // After a loss, the other replica gets some time to connect again.
    if (this.#dialled === null && !this.presence.isAwaited) this.#onFailed();
  }

  /**
   * G11: a later start of the same disk is either a restart, and then the link falls silent, or a copy. `looks` counts
   * the checks of the links, and a silent link does not survive `patience` of them.
   */
  judge({ diskId, incarnation, run }: Hello, looks: number, patience: number): "free" | "undecided" | "copy" {
    const { link } = this;
    const known = this.#challengers.get(run);
    if (known?.isCopy) return "copy";
    if (link?.hello?.diskId !== diskId || link.hello.incarnation >= incarnation) return "free";
    const challenger = known?.link === link ? known : { link, looks, isCopy: false };
    challenger.isCopy = looks > challenger.looks + patience;
    if (this.#challengers.set(run, challenger).size > MAX_CHALLENGERS) {
      const older = [...this.#challengers].slice(0, -1);
      this.#challengers.delete((older.find(([, { isCopy }]) => !isCopy) ?? older[0]!)[0]);
    }
    // A machine that has rebooted resets the old connection.
    link.ping();
    return challenger.isCopy ? "copy" : "undecided";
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
    this.presence.expect();
    link.tell(encodeBare(FRAME_KINDS.take));
  }

  #adopt(link: Link, number: number): void {
    const { hello } = link;
    if (hello === null) return;
    this.link?.drop();
    this.link = link;
    this.#forget(link);
    this.#dropOthers(link);
    clearTimeout(this.#retryTimer);
    this.#retryTimer = undefined;
    link.settle(number, performance.now());
    if (this.#decides) link.tell(encodeNumber(FRAME_KINDS.welcome, number));
    const { replica, diskId } = hello;
    if (this.presence.up(hello)) {
      this.#failures = 0;
      this.#host.onLink(link);
      return;
    }
    if (this.link !== link) return;
    const self = replicaOf(this.#host.self);
    this.refuse(
      say`${self} rejected ${replicaOf(replica)} (disk ${diskId}); the reason is in the log of ${self}`,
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
  refuse(words: Words): void {
    this.link?.refuse(this.#host.forPeer(words));
    this.link = null;
    this.#onRefused();
  }

  /** `link`, which was the link of this peer or an attempt to connect to it, has closed. */
  onClosed(link: Link): void {
    const wasLink = this.link === link;
    this.isSlow = !wasLink && (this.isSlow || link.wasTooSlow);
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
    this.presence.expect();
    if (this.#shortLives === 0) this.dial();
    else this.#retryAfter(this.#backoff());
    this.#shortLives += 1;
  }

  /** An attempt has failed. While another one is in progress, there is nothing to report. */
  #onFailed(): void {
    if (this.link !== null || this.#dialled !== null || this.#waiting.size > 0) return;
    this.presence.down();
    this.#failures += 1;
    this.#retryAfter(this.#backoff());
  }

  /** One side has refused the other, or the other side said goodbye, so reconnecting at once would be useless. */
  #onRefused(): void {
    if (this.#stopped || this.link !== null) return;
    this.presence.down();
    this.#retryAfter(LONGEST_BACKOFF_MS);
  }

  onRefusal(link: Link): void {
    if (this.link === link) this.link = null;
    this.#forget(link);
    this.#onRefused();
  }

  /** The other side has ended `link`, which is the current one. */
  onGoodbye(link: Link): void {
    link.drop();
    this.link = null;
    this.presence.down();
    this.#retryAfter(this.#backoff());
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

  /** Says goodbye, and ends all attempts to connect. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#retryTimer);
    this.link?.finish(encodeBare(FRAME_KINDS.goodbye));
    this.link = null;
    for (const link of this.#waiting) link.drop();
    this.#waiting.clear();
    this.#dialled?.drop();
    this.#dialled = null;
  }
}
