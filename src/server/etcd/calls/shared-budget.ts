// Limits the memory for calls on all connections together. Each byte of a request counts as soon as it arrives, so slow
// requests cannot use more than others.
import type { GrpcError } from "../../../transport/grpc/codes.js";
import type { CallBudget } from "../../../transport/grpc/server-call.js";
import { tooManyRequests } from "./errors.js";
import type { Limits } from "./limits.js";

export class SharedBudget implements CallBudget {
  readonly #limits: Pick<Limits, "maxCalls" | "maxStreams" | "maxBytes">;
  calls: number;
  /** Calls whose clients send a stream, which may last. */
  streams: number;
  bytes: number;
  refused: number;

  constructor(limits: Pick<Limits, "maxCalls" | "maxStreams" | "maxBytes">) {
    this.#limits = limits;
    this.calls = 0;
    this.streams = 0;
    this.bytes = 0;
    this.refused = 0;
  }

  begin(takesStream: boolean): GrpcError | null {
    const { maxCalls, maxStreams, maxBytes } = this.#limits;
    const isFull = takesStream ? this.streams >= maxStreams : this.calls >= maxCalls;
    if (isFull || this.bytes >= maxBytes) return this.tooMuch();
    if (takesStream) this.streams += 1;
    else this.calls += 1;
    return null;
  }

  end(takesStream: boolean): void {
    if (takesStream) this.streams -= 1;
    else this.calls -= 1;
  }

  hold(bytes: number): boolean {
    if (bytes > 0 && this.bytes + bytes > this.#limits.maxBytes) return false;
    this.bytes += bytes;
    return true;
  }

  /** Answers are never refused, because their work is already done. New calls are refused instead. */
  holdAnswer(bytes: number): void {
    this.bytes += bytes;
  }

  tooMuch(): GrpcError {
    this.refused += 1;
    return tooManyRequests();
  }
}
