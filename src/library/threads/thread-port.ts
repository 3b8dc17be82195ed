// Calls the functions of another thread. Rule: calls, answers and messages arrive in order, several in one delivery.
import { assert } from "../../base/assert.js";
import { decodeError, type ErrorClasses, encodeError, type SentError } from "./sent-error.js";

type ArgumentsOf<Method> = Method extends (...values: infer Values) => unknown ? Values : never;
type ResultOf<Method> = Method extends (...values: never) => infer Result ? Awaited<Result> : never;

/** Without a `number`, a call gets no answer. */
type ControlItem =
  | { readonly kind: "call"; readonly name: string; readonly values: unknown[]; readonly number?: number }
  | { readonly kind: "resolve"; readonly number: number; readonly value: unknown }
  | { readonly kind: "reject"; readonly number: number; readonly error: SentError };

/** An array is a message, which only the port's owner understands. */
type Item = ControlItem | unknown[];

/** Others use the port of a worker too, such as the watch mode of Node.js and the program's modules. */
export interface Delivery {
  readonly synodItems: readonly Item[];
}

/** A `MessagePort`, a `Worker`, or an end of a `queueChannel`. */
export interface ChannelEnd {
  postMessage(delivery: Delivery, moved: ArrayBuffer[]): void;
  on(event: "message", listener: (delivery: Partial<Delivery> | null | undefined) => void): unknown;
}

/** A result whose buffers move to the other thread without a copy. */
export interface WithBuffers {
  readonly movedBuffers?: readonly ArrayBuffer[];
}

export interface PortOptions {
  /** Runs `deliver` later. All that is sent until then shares the delivery. */
  defer(deliver: () => void): void;
  /** What this sends joins the delivery, and so takes effect before any of its promises settles. */
  beforeDelivery?(hasAnswer: boolean): void;
  /** What this sends comes first in the delivery. */
  beginDelivery?(): void;
  afterDelivery?(): void;
  /** Tells whether any call of this thread is unanswered, whenever that may have changed. */
  onOpenCalls?(hasAny: boolean): void;
  onMessage?(message: unknown[]): void;
  readonly errorClasses?: ErrorClasses;
}

interface Waiting {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

/** `Own` has the functions that this thread offers, and `Other` those of the other one. Both take only plain data. */
export class ThreadPort<Own, Other> {
  readonly #end: ChannelEnd;
  readonly #own: Own;
  readonly #options: PortOptions;
  readonly #waiting = new Map<number, Waiting>();
  readonly #outbox: Item[] = [];
  readonly #movedBuffers: ArrayBuffer[] = [];
  private isCollecting = false;
  private isFlushDeferred = false;
  private hasAnswer = false;
  private lastNumber = 0;
  /** This says why the other thread is gone, and is null until it is. */
  #ending: Error | null = null;

  constructor(end: ChannelEnd, own: Own, options: PortOptions) {
    this.#end = end;
    this.#own = own;
    this.#options = options;
    end.on("message", (delivery) => this.receive(delivery));
  }

  get isOpen(): boolean {
    return this.#ending === null;
  }

  /** Calls a function without waiting for it. */
  tell<Name extends keyof Other & string>(name: Name, ...values: ArgumentsOf<Other[Name]>): void {
    this.post({ kind: "call", name, values: trimmed(values) });
  }

  ask<Name extends keyof Other & string>(
    name: Name,
    ...values: ArgumentsOf<Other[Name]>
  ): Promise<ResultOf<Other[Name]>> {
    return new Promise((resolve, reject) => this.request(name, values, { resolve, reject }));
  }

  /** Like `ask`, for a thread that sleeps until the answer, and so cannot wait for a promise. */
  request(name: keyof Other & string, values: unknown[], waiting: Waiting): void {
    if (!this.isOpen) throw this.#ending;
    this.lastNumber += 1;
    const number = this.lastNumber;
    this.post({ kind: "call", name, values: trimmed(values), number });
    this.#waiting.set(number, waiting);
    this.#options.onOpenCalls?.(true);
  }

  /** Delivers at once what has been sent. */
  flush(): void {
    if (!this.isCollecting) return;
    this.#options.beforeDelivery?.(this.hasAnswer);
    this.isCollecting = false;
    this.hasAnswer = false;
    this.#end.postMessage({ synodItems: this.#outbox.splice(0) }, this.#movedBuffers.splice(0));
    this.#options.afterDelivery?.();
  }

  /** The port's listener calls this, and so does a thread that takes deliveries while it sleeps. */
  receive(delivery: Partial<Delivery> | null | undefined): void {
    for (const item of delivery?.synodItems ?? []) if (this.isOpen) this.#receive(item);
  }

  /** The other thread is gone. Later calls are rejected with `error`, and those that wait with `unanswered`. */
  end(error: Error, unanswered: Error = error): void {
    this.#ending ??= error;
    for (const waiting of this.#waiting.values()) waiting.reject(unanswered);
    this.#waiting.clear();
    this.#options.onOpenCalls?.(false);
  }

  protected post(item: Item): void {
    if (!this.isOpen) return;
    if (!this.isCollecting) {
      this.isCollecting = true;
      this.#deferFlush();
      this.#options.beginDelivery?.();
    }
    this.#outbox.push(item);
  }

  /** A long callback may flush millions of times, and must not leave as many tasks behind. */
  #deferFlush(): void {
    if (this.isFlushDeferred) return;
    this.isFlushDeferred = true;
    this.#options.defer(() => {
      this.isFlushDeferred = false;
      this.flush();
    });
  }

  #receive(item: Item): void {
    if (Array.isArray(item)) this.#options.onMessage?.(item);
    else if (item.kind === "call") this.#run(item);
    else {
      const waiting = this.#waiting.get(item.number);
      assert(waiting !== undefined, "a call is answered once");
      this.#waiting.delete(item.number);
      this.#options.onOpenCalls?.(this.#waiting.size > 0);
      if (item.kind === "resolve") waiting.resolve(item.value);
      else waiting.reject(decodeError(item.error, this.#options.errorClasses));
    }
  }

  #run({ name, values, number }: Extract<ControlItem, { kind: "call" }>): void {
    const run = (): unknown => Reflect.apply(Reflect.get(this.#own as object, name), this.#own, values);
    if (number === undefined) run();
    else void this.#answer(number, run);
  }

  async #answer(number: number, run: () => unknown): Promise<void> {
    try {
      const value = await run();
      for (const buffer of (value as WithBuffers | null)?.movedBuffers ?? []) this.#movedBuffers.push(buffer);
      this.post({ kind: "resolve", number, value: trimmed(value) });
    } catch (error) {
      this.post({ kind: "reject", number, error: encodeError(error) });
    }
    this.hasAnswer = true;
  }
}

/** Copies the bytes of views in arrays, because the clone of a view has the whole buffer behind it. */
export function trimmed<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(trimmed) as Value;
  const isView = value instanceof Uint8Array && value.length < value.buffer.byteLength;
  return isView ? (new Uint8Array(value) as Value) : value;
}
