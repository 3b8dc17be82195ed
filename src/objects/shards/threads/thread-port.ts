// Calls the functions of another thread, and sends it the messages of the shards.
// Rule: calls, answers and messages arrive in order, in one delivery for each turn.
import type { MessagePort, Worker } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { setImmediate } from "../../../runtime/timers.js";
import { decodeMessage, encodeMessage, type MessageFields } from "../mesh/message-format.js";
import type { ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { decodeError, encodeError, type SentError } from "./sent-error.js";

type ArgumentsOf<Method> = Method extends (...values: infer Values) => unknown ? Values : never;
type ResultOf<Method> = Method extends (...values: never) => infer Result ? Awaited<Result> : never;

/** Without a `number`, a call gets no answer. */
type ControlItem =
  | { readonly kind: "call"; readonly name: string; readonly values: unknown[]; readonly number?: number }
  | { readonly kind: "resolve"; readonly number: number; readonly value: unknown }
  | { readonly kind: "reject"; readonly number: number; readonly error: SentError };

/** Every call of an object takes this way, and arrays are cloned faster than objects. */
type MessageItem = [node: NodeId, fields: MessageFields];

type Item = ControlItem | MessageItem;

/** Others use the port of a worker too, such as `node --watch` and the modules that the program loads. */
interface Delivery {
  readonly synodItems: readonly Item[];
}

interface Waiting {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

/** `Own` has the functions that this thread offers, and `Other` those of the other one. */
export class ThreadPort<Own, Other> {
  readonly #port: MessagePort | Worker;
  readonly #own: Own;
  readonly #onMessage: (node: NodeId, message: ShardMessage) => void;
  readonly #waiting = new Map<number, Waiting>();
  readonly #outbox: Item[] = [];
  #lastNumber = 0;
  /** This says why the other thread is gone, and is null until it is. */
  #ending: Error | null = null;

  constructor(
    port: MessagePort | Worker,
    own: Own,
    onMessage: (node: NodeId, message: ShardMessage) => void,
  ) {
    this.#port = port;
    this.#own = own;
    this.#onMessage = onMessage;
    port.on("message", (delivery: Partial<Delivery> | null | undefined) => {
      for (const item of delivery?.synodItems ?? []) if (this.isOpen) this.#receive(item);
    });
  }

  get isOpen(): boolean {
    return this.#ending === null;
  }

  /** `node` is the receiver on the way to the hub, and otherwise the sender. */
  send(node: NodeId, message: ShardMessage): void {
    this.#post([node, trimmed(encodeMessage(message))]);
  }

  /** Calls a function without waiting for it. */
  tell<Name extends keyof Other & string>(name: Name, ...values: ArgumentsOf<Other[Name]>): void {
    this.#post({ kind: "call", name, values: trimmed(values) });
  }

  ask<Name extends keyof Other & string>(
    name: Name,
    ...values: ArgumentsOf<Other[Name]>
  ): Promise<ResultOf<Other[Name]>> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) throw this.#ending;
      this.#lastNumber += 1;
      // An argument that cannot be cloned must fail this call, and not the whole delivery.
      this.#post({ kind: "call", name, values: structuredClone(values), number: this.#lastNumber });
      this.#waiting.set(this.#lastNumber, { resolve, reject });
    });
  }

  /** The other thread is gone. Later calls are rejected with `error`, and those that wait with `unanswered`. */
  end(error: Error, unanswered: Error = error): void {
    this.#ending ??= error;
    for (const { reject } of this.#waiting.values()) reject(unanswered);
    this.#waiting.clear();
  }

  #post(item: Item): void {
    if (!this.isOpen) return;
    if (this.#outbox.length === 0)
      setImmediate(() => this.#port.postMessage({ synodItems: this.#outbox.splice(0) } satisfies Delivery));
    this.#outbox.push(item);
  }

  #receive(item: Item): void {
    if (Array.isArray(item)) {
      const [node, fields] = item;
      const message = decodeMessage(fields);
      assert(
        message !== null && message.kind !== "report",
        "threads send each other only messages about a shard",
      );
      this.#onMessage(node, message);
    } else if (item.kind === "call") this.#run(item);
    else {
      const waiting = this.#waiting.get(item.number);
      assert(waiting !== undefined, "a call is answered once");
      this.#waiting.delete(item.number);
      if (item.kind === "resolve") waiting.resolve(item.value);
      else waiting.reject(decodeError(item.error));
    }
  }

  #run({ name, values, number }: Extract<ControlItem, { kind: "call" }>): void {
    const run = (): unknown => Reflect.apply(Reflect.get(this.#own as object, name), this.#own, values);
    if (number === undefined) {
      run();
      return;
    }
    new Promise((resolve) => resolve(run())).then(
      (value) => this.#post({ kind: "resolve", number, value: trimmed(value) }),
      (error) => this.#post({ kind: "reject", number, error: encodeError(error) }),
    );
  }
}

/** Copies the bytes of views in arrays, because the clone of a view has the whole buffer behind it. */
function trimmed<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(trimmed) as Value;
  const isView = value instanceof Uint8Array && value.length < value.buffer.byteLength;
  return isView ? (new Uint8Array(value) as Value) : value;
}
