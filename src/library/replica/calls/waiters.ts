// Those who wait for something about a replica: for its leader, its phase, its state, its last command.
import type { Clock } from "../ports.js";

export class Waiters {
  readonly #clock: Pick<Clock, "now" | "at" | "cancel">;
  /** Each is called when something has changed; it returns whether it has what it waits for. */
  readonly #waiters: Set<() => boolean>;

  constructor(clock: Pick<Clock, "now" | "at" | "cancel">) {
    this.#clock = clock;
    this.#waiters = new Set();
  }

  wait(waiter: () => boolean): void {
    if (!waiter()) this.#waiters.add(waiter);
  }

  /** Calls `listener` whenever something has changed. Returns a function that ends this. */
  observe(listener: () => void): () => void {
    const waiter = () => {
      listener();
      return false;
    };
    this.#waiters.add(waiter);
    return () => void this.#waiters.delete(waiter);
  }

  /** Something has changed. */
  wake(): void {
    for (const waiter of this.#waiters) if (waiter()) this.#waiters.delete(waiter);
  }

  /** Resolves once `condition` holds. */
  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.wait(() => {
        const isMet = condition();
        if (isMet) resolve();
        return isMet;
      });
    });
  }

  /** Whether `promise` resolves within `ms`. */
  within(ms: number, promise: Promise<void>): Promise<boolean> {
    const clock = this.#clock;
    return new Promise((resolve) => {
      const timer = clock.at(clock.now() + ms, () => resolve(false));
      void promise.then(() => {
        clock.cancel(timer);
        resolve(true);
      });
    });
  }
}

export function sleep(clock: Pick<Clock, "now" | "at">, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.at(clock.now() + ms, resolve));
}
