// `proposeAll`: sends many commands, several at a time. Rule: when the caller's loop has ended, in whatever way, no
// command is in flight any more.
import { type CancelSignal, checkSignal, untilCanceled } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import type { ProposeOptions } from "../replica/calls/call-options.js";
import type { Clock } from "../replica/ports.js";
import { Pace } from "./pace.js";

/** The part of a `Replica` that is needed. */
export interface Proposer<Command, Result> {
  readonly clock: Pick<Clock, "now" | "at">;
  propose(command: Command, options?: ProposeOptions): Promise<Result>;
}

/** As `EmbeddedReplica` says. */
export function proposeAll<Command, Result>(
  replica: Proposer<Command, Result>,
  commands: Iterable<Command> | AsyncIterable<Command>,
  options: ProposeOptions = {},
): AsyncGenerator<Result, void, void> {
  checkKnown("proposeAll", options, ["signal", "ballot"]);
  checkSignal(options.signal);
  if (!isIterable(commands)) {
    throw new TypeError("proposeAll takes an array of commands, or something else to iterate over");
  }
  return results(replica, commands, options);
}

/** The characters of a string are not what the caller wanted to send. */
function isIterable(value: unknown): boolean {
  return (
    typeof value === "object" && value !== null && (Symbol.iterator in value || Symbol.asyncIterator in value)
  );
}

async function* results<Command, Result>(
  replica: Proposer<Command, Result>,
  commands: Iterable<Command> | AsyncIterable<Command>,
  options: ProposeOptions,
): AsyncGenerator<Result, void, void> {
  const source = new Source(commands, options.signal);
  const pace = new Pace(replica.clock);
  /** In the order of the commands. */
  const pending: Promise<Result>[] = [];
  const send = (command: Command) => {
    const result = pace.run(
      () => replica.propose(command, options),
      () => source.isOver,
    );
    // No more commands are sent. The caller gets the error after the results of earlier commands.
    result.catch(() => source.end());
    pending.push(result);
  };
  try {
    for (;;) {
      if (pending.length < pace.limit) source.read(send);
      const [first] = pending;
      if (first === undefined && source.reading === null) break;
      // The next command may take long to come, and so may the next result.
      if (source.reading !== null && (await isEarlier(source.reading, first))) continue;
      yield await first!;
      void pending.shift();
    }
    source.check();
  } finally {
    source.end();
    await Promise.allSettled(pending);
  }
}

/** Whether `reading` ends before `result` settles. */
function isEarlier(reading: Promise<void>, result: Promise<unknown> | undefined): Promise<boolean> {
  const first = reading.then(() => true);
  if (result === undefined) return first;
  const isSecond = () => false;
  return Promise.race([first, result.then(isSecond, isSecond)]);
}

/** Reads the commands, one after the other. */
class Source<Command> {
  readonly #iterator: Iterator<Command> | AsyncIterator<Command>;
  readonly #signal: CancelSignal | undefined;
  /** Resolves when the next command has been read. Null: none is being read. */
  reading: Promise<void> | null = null;
  /** No more commands are read: there are none, or they are not wanted. */
  isOver = false;
  #failure: { readonly reason: unknown } | null = null;

  constructor(commands: Iterable<Command> | AsyncIterable<Command>, signal: CancelSignal | undefined) {
    this.#iterator =
      Symbol.asyncIterator in commands ? commands[Symbol.asyncIterator]() : commands[Symbol.iterator]();
    this.#signal = signal;
  }

  read(take: (command: Command) => void): void {
    if (this.reading !== null || this.isOver) return;
    const reading = this.#read(take).catch((reason: unknown) => {
      this.isOver = true;
      this.#failure = { reason };
    });
    this.reading = reading.then(() => {
      this.reading = null;
    });
  }

  async #read(take: (command: Command) => void): Promise<void> {
    const next = this.#iterator.next();
    const { done, value } = await (this.#signal ? untilCanceled(Promise.resolve(next), this.#signal) : next);
    const command = await value;
    if (done === true) this.isOver = true;
    else if (!this.isOver) take(command);
  }

  /** As after a `break`, the source may close its files. It is not waited for, because it may still wait for input. */
  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    void this.#iterator.return?.();
  }

  /** Throws what the source has thrown, or the reason of an abort. */
  check(): void {
    if (this.#failure !== null) throw this.#failure.reason;
  }
}
