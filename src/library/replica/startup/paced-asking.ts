// Lets slow processes answer inquiries, and keeps them from delaying anybody (G14). Each address has one inquiry at a
// time, whose timeout grows. A caller waits only briefly for it, and a late answer goes to the following callers.
import { newCancelController, type PlatformSignal } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";
import { inTime } from "../../../base/wait.js";
import type { Inquiry, Reply } from "../../wire/newcomer.js";

/** Asks the member at `address`. Once it is connected, only the signal ends the waiting. */
export type Ask = (address: string, inquiry: Inquiry, signal: PlatformSignal) => Promise<Reply>;

/** How long a caller waits for a reply, and an inquiry for its connection. */
export const PATIENCE_MS = 2000;
const FIRST_TIMEOUT_MS = 10_000;
const MAX_TIMEOUT_MS = 80_000;
/** An address that nobody has asked for this long starts afresh, without its late answer. */
const FORGET_AFTER_MS = 10_000;

/** All calls of the result must have the same signal, because they share inquiries. */
export function paced(clock: Timers, ask: Ask): Ask {
  const lines = new Map<string, Line>();
  // One listener for all addresses, because Node.js warns of more than ten.
  const stop = (): void => {
    for (const line of lines.values()) line.abort();
  };
  return (address, inquiry, signal) => {
    signal.addEventListener("abort", stop);
    for (const [known, { idleSince }] of lines)
      if (clock.now() - idleSince > FORGET_AFTER_MS) lines.delete(known);
    const line = lines.get(address) ?? new Line(clock, (question, end) => ask(address, question, end));
    lines.set(address, line);
    return line.ask(inquiry, signal);
  };
}

type Send = (inquiry: Inquiry, signal: PlatformSignal) => Promise<Reply>;

/** The inquiries to one address. */
class Line {
  readonly #clock: Timers;
  readonly #send: Send;
  /** Settles when the inquiries so far have ended. */
  #ended: Promise<unknown> = Promise.resolve();
  /** All calls that come during an inquiry share the next one, which asks the newest question. */
  #next: Promise<Reply> | null = null;
  #question!: Inquiry;
  /** Null between inquiries. */
  #sentAt: number | null = null;
  /** The last answer, if its callers had stopped waiting. */
  #late: Reply | null = null;
  #timeoutMs = FIRST_TIMEOUT_MS;
  /** Infinity while an inquiry is due or in progress. */
  idleSince = Number.POSITIVE_INFINITY;
  /** Ends the inquiry that is in progress. */
  abort = (): void => {};

  constructor(clock: Timers, send: Send) {
    this.#clock = clock;
    this.#send = send;
  }

  async ask(inquiry: Inquiry, signal: PlatformSignal): Promise<Reply> {
    const clock = this.#clock;
    this.#question = inquiry;
    this.idleSince = Number.POSITIVE_INFINITY;
    if (this.#next === null) {
      const calledAt = clock.now();
      this.#next = this.#ended.then(() => this.#inquire(calledAt, signal));
      // The callers get the error.
      this.#ended = Promise.allSettled([this.#next]);
    }
    const reply = this.#late ?? (await inTime(clock, PATIENCE_MS, this.#next)) ?? this.#late;
    // An inquiry that gets no connection ends before that.
    const hasLasted = this.#sentAt !== null && clock.now() - this.#sentAt > 1.5 * PATIENCE_MS;
    const isSlow = hasLasted || this.#timeoutMs > FIRST_TIMEOUT_MS;
    return reply ?? { silence: "ETIMEDOUT", ...(isSlow && { isSlow }) };
  }

  async #inquire(calledAt: number, signal: PlatformSignal): Promise<Reply> {
    const clock = this.#clock;
    this.#next = null;
    if (signal.aborted) return { silence: "ETIMEDOUT" };
    const ending = newCancelController();
    this.abort = () => ending.abort();
    const timer = clock.at(clock.now() + this.#timeoutMs, this.abort);
    this.#sentAt = clock.now();
    try {
      const reply = await this.#send(this.#question, ending.signal);
      const isLate = !("silence" in reply) && clock.now() - calledAt >= PATIENCE_MS;
      this.#late = isLate ? reply : null;
      if (ending.signal.aborted) this.#timeoutMs = Math.min(MAX_TIMEOUT_MS, 2 * this.#timeoutMs);
      else if (!isLate) this.#timeoutMs = FIRST_TIMEOUT_MS;
      return reply;
    } finally {
      clock.cancel(timer);
      this.#sentAt = null;
      if (this.#next === null) this.idleSince = clock.now();
    }
  }
}
