// Limits the memory for calls on all connections together. Each byte of a request counts as soon as it arrives, so slow
// requests cannot use more than others. Unsent answers are counted separately, and when there are too many, only those
// who have a large share in them are refused.
import type { GrpcError } from "../../../transport/grpc/codes.js";
import type { CallBudget } from "../../../transport/grpc/server-call.js";
import { tooManyRequests } from "./errors.js";
import type { Limits } from "./limits.js";

/** A connection with no more than this part of the budget is not to blame: 1 MiB by default. */
const SMALL_SHARE = 1 / 256;
/** With this many times the budget in unsent answers everybody is refused, rather than run out of memory. */
const LAST_RESORT = 8;

export class SharedBudget implements CallBudget {
  readonly #limits: Pick<Limits, "maxCalls" | "maxStreams" | "maxBytes">;
  #requestBytes = 0;
  #answerBytes = 0;
  calls = 0;
  /** Calls whose clients send a stream, which may last. */
  streams = 0;
  refused = 0;

  constructor(limits: Pick<Limits, "maxCalls" | "maxStreams" | "maxBytes">) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#requestBytes + this.#answerBytes;
  }

  begin(takesStream: boolean, unsentBytes = 0): GrpcError | null {
    const { maxCalls, maxStreams, maxBytes } = this.#limits;
    const isFull = takesStream ? this.streams >= maxStreams : this.calls >= maxCalls;
    if (isFull || this.#requestBytes >= maxBytes || !this.allows(unsentBytes)) return this.tooMuch();
    if (takesStream) this.streams += 1;
    else this.calls += 1;
    return null;
  }

  end(takesStream: boolean): void {
    if (takesStream) this.streams -= 1;
    else this.calls -= 1;
  }

  hold(bytes: number): boolean {
    if (bytes > 0 && this.#requestBytes + bytes > this.#limits.maxBytes) return false;
    this.#requestBytes += bytes;
    return true;
  }

  holdAnswer(bytes: number): void {
    this.#answerBytes += bytes;
  }

  allows(unsentBytes: number): boolean {
    const { maxBytes } = this.#limits;
    return this.#answerBytes < (unsentBytes > maxBytes * SMALL_SHARE ? maxBytes : maxBytes * LAST_RESORT);
  }

  tooMuch(): GrpcError {
    this.refused += 1;
    return tooManyRequests();
  }
}
