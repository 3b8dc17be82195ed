// Decides how much of a snapshot is on its way to one replica, from the time between a piece and the next request.
// Heartbeats and commands wait behind it in the same queue. Rules: after a piece that took a tenth of a second longer
// than the fastest one, the next is shorter. Several pieces are in flight only if the link is fast enough for the
// longest ones.
import { Allowance } from "../../../base/allowance.js";
import { isSame, type SnapshotInfo } from "./format.js";

/** Shortest piece: a tenth of a second at 1.3 Mbit/s. Shorter ones would cost more round trips. */
const LEAST_BYTES = 16 << 10;
/** A piece that took so much longer than the fastest one was too long. */
const SLOW_MS = 100;
/** After so many pieces the fastest time is measured again, because the link may have become slower. */
const FORGOTTEN = 32;
/** Most bytes in flight, which the receiver keeps in memory while it writes. */
export const MOST_IN_FLIGHT = 2 << 20;

interface Piece {
  readonly offset: number;
  readonly length: number;
  readonly sentAt: number;
  /** Bytes that were in flight when it was sent. */
  readonly ahead: number;
}

export class PiecePace {
  readonly #mostBytes: number;
  #bytes: number;
  #info: SnapshotInfo | null = null;
  /** Consecutive pieces for which the next request has not come yet. */
  #inFlight: Piece[] = [];
  readonly #allowance: Allowance;
  /** The shortest time between sending a piece and the next request: the distance of the other replica. */
  #leastMs = Number.POSITIVE_INFINITY;
  /** Pieces since it was last reset. */
  #count = 0;

  constructor(mostBytes: number) {
    this.#mostBytes = mostBytes;
    this.#bytes = Math.min(LEAST_BYTES, mostBytes);
    this.#allowance = new Allowance(MOST_IN_FLIGHT, SLOW_MS);
  }

  /** How many bytes to send in answer to a request for `offset`; 0: they are already on their way. */
  next(info: SnapshotInfo, offset: number, now: number): number {
    if (this.#info === null || !isSame(this.#info, info)) this.#forget();
    else if (this.#hasArrived(offset, now)) {
      if (this.#inFlight.length > 0) return 0;
    } else if (offset === this.#inFlight[0]?.offset) this.#change(1 / 2);
    this.#info = info;
    // The receiver has not used anything else that was sent.
    this.#inFlight = [];
    return this.#send(offset, now);
  }

  /** Where `more` continues. */
  get end(): number {
    const last = this.#inFlight.at(-1);
    return last === undefined ? 0 : last.offset + last.length;
  }

  /** How many bytes to send at once, before they are requested; 0: none. */
  more(now: number): number {
    const { end } = this;
    if (this.#info === null || this.#bytes < this.#mostBytes || end >= this.#info.bytes) return 0;
    const inFlight = end - this.#inFlight[0]!.offset;
    return this.#allowance.admits(inFlight, this.#bytes) ? this.#send(end, now) : 0;
  }

  #send(offset: number, now: number): number {
    const ahead = this.#inFlight.length === 0 ? 0 : offset - this.#inFlight[0]!.offset;
    this.#inFlight.push({ offset, length: this.#bytes, sentAt: now, ahead });
    return this.#bytes;
  }

  /** Whether a request for `offset` shows that a piece in flight has arrived. */
  #hasArrived(offset: number, now: number): boolean {
    const at = this.#inFlight.findIndex((piece) => piece.offset + piece.length === offset);
    if (at < 0) return false;
    const { sentAt, ahead } = this.#inFlight[at]!;
    this.#inFlight.splice(0, at + 1);
    if (ahead === 0) this.#took(now - sentAt);
    this.#allowance.arrived(sentAt, ahead, now);
    return true;
  }

  #took(ms: number): void {
    if (this.#count >= FORGOTTEN) this.#forget();
    this.#count += 1;
    this.#leastMs = Math.min(this.#leastMs, ms);
    if (ms > this.#leastMs + SLOW_MS) this.#change(1 / 2);
    else if (ms < this.#leastMs + SLOW_MS / 2) this.#change(2);
  }

  #forget(): void {
    this.#leastMs = Number.POSITIVE_INFINITY;
    this.#count = 0;
  }

  #change(factor: number): void {
    const most = this.#mostBytes;
    this.#bytes = Math.min(most, Math.max(LEAST_BYTES, this.#bytes * factor));
  }
}
