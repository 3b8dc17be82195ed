// The part of AbortSignal that is needed to cancel work. AbortController exists in Node.js and in browsers. It is
// declared by hand because the pure layers are compiled without the types of either platform.

declare const AbortController: new () => CancelController;

/** An `AbortSignal`, or anything with these parts of one. */
export interface CancelSignal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/** The platform's `AbortSignal`, where its types are installed. */
export type PlatformSignal = typeof globalThis extends { AbortSignal: { prototype: infer Platform } }
  ? Platform
  : CancelSignal;

/** The platform's `AbortController`. */
export interface CancelController {
  readonly signal: PlatformSignal;
  abort(reason?: unknown): void;
}

export function newCancelController(): CancelController {
  return new AbortController();
}

/** Throws a `TypeError` if the value is not a signal, for example if it is the controller. */
export function checkSignal(signal: CancelSignal | undefined): void {
  if (signal === undefined || signal === null || typeof signal.addEventListener === "function") return;
  throw new TypeError("signal must be an AbortSignal: pass the `signal` of an AbortController");
}

/** Like `work`, but rejects as soon as the signal is aborted. The work itself goes on. */
export function untilCanceled<T>(
  work: Promise<T>,
  signal: CancelSignal,
  reason = (): unknown => signal.reason,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(reason());
    if (signal.aborted) onAbort();
    else signal.addEventListener("abort", onAbort);
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}

/** Why the signal of `interruptible` is aborted when its reader leaves. */
const RETURNED = new Error("the iterator was closed");

/**
 * The values of `generate`, whose signal is aborted with `signal`, and also by `return()`. A generator by itself lets
 * `return()` wait for a pending `next()`, which may be for ever. Here that `next()` ends as done.
 */
export function interruptible<T>(
  signal: CancelSignal | undefined,
  generate: (signal: CancelSignal) => AsyncIterable<T>,
): AsyncGenerator<T, void, void> {
  const controller = newCancelController();
  const source = generate(controller.signal);
  const onAbort = (): void => controller.abort(signal?.reason);
  async function* values(): AsyncGenerator<T, void, void> {
    if (signal?.aborted) onAbort();
    signal?.addEventListener("abort", onAbort);
    try {
      yield* source;
    } catch (error) {
      if (error !== RETURNED) throw error;
    } finally {
      signal?.removeEventListener("abort", onAbort);
    }
  }
  const generator = values();
  const end = generator.return.bind(generator);
  generator.return = (value) => {
    controller.abort(RETURNED);
    return end(value);
  };
  return generator;
}
