// Sends pings to detect that a silent peer is gone, and counts the peer's own pings that come too often. Both work as
// in gRPC: another ping is allowed once data or headers have been sent.
import type { ConnectionLimits } from "./limits.js";

/** How many pings that come too early are tolerated. */
const FREE_STRIKES = 2;

export class KeepAlive {
  readonly #limits: Pick<ConnectionLimits, "pingIntervalMs" | "pingTimeoutMs" | "minPingIntervalMs">;
  #heardAt: number;
  /** -1 if no ping is waiting for an answer. */
  #pingedAt = -1;
  #theirLastPing = Number.NEGATIVE_INFINITY;
  #strikes = 0;

  constructor(
    limits: Pick<ConnectionLimits, "pingIntervalMs" | "pingTimeoutMs" | "minPingIntervalMs">,
    now: number,
  ) {
    this.#limits = limits;
    this.#heardAt = now;
  }

  /** Called when bytes have arrived, which shows that the other end is there. */
  heard(now: number): void {
    this.#heardAt = now;
    this.#pingedAt = -1;
  }

  /** Returns what to do now. */
  next(now: number): "nothing" | "ping" | "give up" {
    if (this.#pingedAt >= 0) {
      return now - this.#pingedAt >= this.#limits.pingTimeoutMs ? "give up" : "nothing";
    }
    if (now - this.#heardAt < this.#limits.pingIntervalMs) return "nothing";
    this.#pingedAt = now;
    return "ping";
  }

  /** Called when something was sent whose delivery a client may want to measure with a ping. */
  sent(): void {
    this.#strikes = 0;
    this.#theirLastPing = Number.NEGATIVE_INFINITY;
  }

  /** Called when the other end sends a ping. Returns false if it does so too often. */
  allowsPing(now: number): boolean {
    if (now - this.#theirLastPing < this.#limits.minPingIntervalMs) this.#strikes += 1;
    this.#theirLastPing = now;
    return this.#strikes <= FREE_STRIKES;
  }
}
