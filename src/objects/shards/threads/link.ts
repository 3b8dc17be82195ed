// Calls the functions of another thread. Rule: calls and answers arrive in order, in one message for each turn.
import type { MessagePort, Worker } from "node:worker_threads";
import { errorIn, type SentError, sentError } from "./sent-error.js";

/** A call with the number 0 gets no answer. */
type Item = readonly [name: string, number: number, values: unknown[]];
type ArgumentsOf<Method> = Method extends (...values: infer Values) => unknown ? Values : never;
type ResultOf<Method> = Method extends (...values: never) => infer Result ? Awaited<Result> : never;

export class Link<Own, Other> {
  readonly #port: MessagePort | Worker;
  readonly #own: Record<string, (...values: unknown[]) => unknown>;
  readonly #waiting = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>();
  readonly #outbox: Item[] = [];
  #asked = 0;
  #ending: Error | null = null;

  constructor(port: MessagePort | Worker, own: Own) {
    this.#port = port;
    this.#own = own as never;
    port.on("message", (items: Item[]) => {
      for (const item of items) if (this.isOpen) this.#receive(item);
    });
  }

  get isOpen(): boolean {
    return this.#ending === null;
  }

  tell<Name extends keyof Other & string>(name: Name, ...values: ArgumentsOf<Other[Name]>): void {
    this.#post(name, 0, values);
  }

  ask<Name extends keyof Other & string>(
    name: Name,
    ...values: ArgumentsOf<Other[Name]>
  ): Promise<ResultOf<Other[Name]>> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) throw this.#ending;
      // An argument that cannot be cloned must fail this call, and not the whole batch.
      this.#post(name, ++this.#asked, structuredClone(values));
      this.#waiting.set(this.#asked, { resolve, reject });
    });
  }

  /** The other thread is gone. Later calls are rejected with `error`, and those that wait with `unanswered`. */
  end(error: Error, unanswered: Error = error): void {
    this.#ending ??= error;
    for (const { reject } of this.#waiting.values()) reject(unanswered);
    this.#waiting.clear();
  }

  #post(name: string, number: number, values: unknown[]): void {
    if (this.isOpen && this.#outbox.push([name, number, values.map(trimmed)]) === 1)
      setImmediate(() => this.#port.postMessage(this.#outbox.splice(0)));
  }

  #receive([name, number, values]: Item): void {
    if (number === 0) this.#own[name]!(...values);
    else if (name === "resolve" || name === "reject") {
      const { resolve, reject } = this.#waiting.get(number)!;
      this.#waiting.delete(number);
      if (name === "resolve") resolve(values[0]);
      else reject(errorIn(values[0] as SentError));
    } else
      new Promise((resolve) => resolve(this.#own[name]!(...values))).then(
        (value) => this.#post("resolve", number, [value]),
        (error) => this.#post("reject", number, [sentError(error)]),
      );
  }
}

/** The clone of a view has the whole buffer behind it. */
function trimmed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(trimmed);
  return value instanceof Uint8Array && value.length < value.buffer.byteLength
    ? new Uint8Array(value)
    : value;
}
