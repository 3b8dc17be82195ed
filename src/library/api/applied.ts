// `applied`: every command that is executed here, in order and without a gap. The last ones are kept in memory, from
// the first call on, so that a reader may be slow, or come back. Before that call, nothing is kept and nothing copied.

import { type CancelSignal, checkSignal, interruptible } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { shareErrors } from "../../base/shared-errors.js";
import { copyOf } from "../machine/copy.js";
import type { Replica } from "../replica/replica.js";
import type { ExecutionListener } from "../replica/state/executor.js";
import { waitUntil } from "./waiting.js";

const MOST_COMMANDS = 10_000;
const MOST_BYTES = 16 << 20;

export interface AppliedOptions {
  /** The slot of the first command. Default: begins with the next command that is executed. */
  readonly from?: number | undefined;
  /** Ends the reading: the reader gets the signal's reason as an error. */
  readonly signal?: CancelSignal | undefined;
}

export interface AppliedCommand<Command, Result> {
  /** The command's position in the log. Several commands can share a slot. */
  readonly slot: number;
  /** Its position among the commands of the slot, the same on every replica. */
  readonly index: number;
  readonly command: Command;
  /** What the machine returned for it. */
  readonly result: Result;
}

/**
 * Some commands can no longer be read from `applied`: the reader was too slow, they were executed before the first
 * call, or the replica got the state from a snapshot. Read the state, which includes them, then go on with `{ from }`.
 */
export class CommandsMissed extends Error {
  override readonly name = "CommandsMissed";
  readonly code = "COMMANDS_MISSED";
  /** The slot to go on from. */
  readonly from: number;

  constructor(from: number) {
    super(
      `some commands before slot ${from} are no longer in memory: read the state, then go on with applied({ from: ${from} })`,
    );
    this.from = from;
  }
}

shareErrors("library", { CommandsMissed });

interface Kept<Result> {
  readonly slot: number;
  readonly index: number;
  readonly payload: Uint8Array;
  readonly result: Result;
  readonly bytes: number;
}

/** The last commands that were executed here. */
export class History<Result> implements ExecutionListener<Result> {
  /** By their numbers, which are consecutive. A number that is skipped tells a reader that it has missed something. */
  readonly #kept = new Map<number, Kept<Result>>();
  #next = 0;
  #bytes = 0;
  /** All commands from this slot on are here. Null: the replica has not opened its state yet. */
  #completeFrom: number | null = null;
  #lastSlot = 0;

  get isOpen(): boolean {
    return this.#completeFrom !== null;
  }

  /** The number of the next command to be executed. */
  get next(): number {
    return this.#next;
  }

  /** The number of a command at or before the first one in `slot`. Throws `CommandsMissed`. */
  before(slot: number): number {
    // The first slot is 1, so 0 means the beginning, too.
    if (Math.max(slot, 1) < (this.#completeFrom ?? 1)) throw this.#missed();
    return this.#next - this.#kept.size;
  }

  /** Null: it has not been executed yet. Throws `CommandsMissed`. */
  get(number: number): Kept<Result> | null {
    if (number >= this.#next) return null;
    const kept = this.#kept.get(number);
    if (kept === undefined) throw this.#missed();
    return kept;
  }

  #missed(): CommandsMissed {
    return new CommandsMissed(this.#lastSlot + 1);
  }

  executed(slot: number, index: number, payload: Uint8Array, result: Result): void {
    this.#lastSlot = slot;
    const bytes = payload.length + sizeOf(result);
    this.#kept.set(this.#next, { slot, index, payload, result, bytes });
    this.#next += 1;
    this.#bytes += bytes;
    for (const [number, oldest] of this.#kept) {
      if (this.#kept.size <= MOST_COMMANDS && this.#bytes <= MOST_BYTES) break;
      this.#kept.delete(number);
      this.#bytes -= oldest.bytes;
      this.#completeFrom = oldest.slot + 1;
    }
  }

  replaced(slot: number): void {
    // Nobody has missed anything if the state has only just been opened.
    if (this.isOpen) this.#next += 1;
    this.#kept.clear();
    this.#bytes = 0;
    this.#completeFrom = slot + 1;
    this.#lastSlot = slot;
  }
}

/** As `EmbeddedReplica` says. */
export function applied<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  history: History<R>,
  options: AppliedOptions = {},
): AsyncGenerator<AppliedCommand<C, R>, void, void> {
  checkKnown("applied", options, ["from", "signal"]);
  const { from, signal } = options;
  checkSignal(signal);
  if (from !== undefined && !(Number.isSafeInteger(from) && from >= 0)) {
    throw new TypeError(`from is ${String(from)}, but must be the number of a slot`);
  }
  return interruptible(signal, (own) => commands(replica, history, history.next, { from, signal: own }));
}

async function* commands<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  history: History<R>,
  next: number,
  { from, signal }: AppliedOptions,
): AsyncGenerator<AppliedCommand<C, R>, void, void> {
  await waitUntil(replica, () => history.isOpen, { signal });
  let number = from === undefined ? next : history.before(from);
  for (;;) {
    if (signal?.aborted) throw signal.reason;
    const kept = history.get(number);
    if (kept !== null) {
      number += 1;
      const { slot, index, payload, result } = kept;
      const proposed = slot >= (from ?? 0) ? replica.proposed(payload) : null;
      // Every reader gets a copy of its own.
      if (proposed !== null) yield { slot, index, ...proposed, result: copyOf(result) };
    } else if (replica.isOpen) {
      await waitUntil(replica, () => history.next > number, { signal });
    } else if (replica.failure === null) {
      return;
    } else {
      throw replica.failure;
    }
  }
}

/** How many bytes a result takes up, roughly: enough to limit how many are kept. */
function sizeOf(value: unknown): number {
  let bytes = sizeOfPart(value);
  if (typeof value !== "object" || value === null) return bytes;
  const parts = new Set<object>([value]);
  const add = (part: unknown) => {
    bytes += sizeOfPart(part);
    if (typeof part === "object" && part !== null) parts.add(part);
  };
  // The set grows while it is iterated.
  for (const part of parts) {
    if (ArrayBuffer.isView(part)) bytes += part.byteLength;
    else if (part instanceof Map) for (const [key, entry] of part) [key, entry].forEach(add);
    else if (part instanceof Set || Array.isArray(part)) part.forEach(add);
    else Object.values(part).forEach(add);
  }
  return bytes;
}

const POINTER = 8;

function sizeOfPart(value: unknown): number {
  return typeof value === "string" ? POINTER + value.length : POINTER;
}
