// The shared memory through which the replica watches and interrupts a worker that is too busy for messages.

import type { SqlError } from "../../sql/queries/sql-error.js";
import type { Client } from "../../sql/writers/writer-queue.js";
import { Code, sqliteError } from "../engine/codes.js";
import type { MemoryAccount } from "../engine/memory-budget.js";

/** One request has at most this many tasks. */
export const MOST_TASKS = 256;
const TASK = 0;
const STATEMENTS = 1;
const FIRST_CLIENT = 2;
const ClientState = { ordinary: 0, gone: 1, unlimited: 2 } as const;

/** Who waits for a task. Its properties can change while that runs. */
export interface TaskClient extends Client {
  /** While this is true, the task's time limit does not apply. */
  readonly isUnlimited?: boolean;
  /** Its results have arrived, and no longer count for the worker. */
  holdMemory?(bytes: number): void;
}

export class Signals {
  /** Only the worker writes the words `TASK` and `STATEMENTS`, and only the replica writes those of the clients. */
  readonly words: Int32Array;
  readonly memory: MemoryAccount;

  constructor(
    memory: MemoryAccount,
    words: Int32Array = new Int32Array(new SharedArrayBuffer(4 * (FIRST_CLIENT + MOST_TASKS))),
  ) {
    this.memory = memory;
    this.words = words;
  }

  /** The index of the task that is running, or -1. */
  get task(): number {
    return Atomics.load(this.words, TASK) - 1;
  }

  /** Changes whenever a statement begins. */
  get statements(): number {
    return Atomics.load(this.words, STATEMENTS);
  }

  beginStatement(task: number): void {
    Atomics.add(this.words, STATEMENTS, 1);
    Atomics.store(this.words, TASK, task + 1);
  }

  endTask(): void {
    Atomics.store(this.words, TASK, 0);
  }

  isGone(task: number): boolean {
    return Atomics.load(this.words, FIRST_CLIENT + task) === ClientState.gone;
  }

  isUnlimited(task: number): boolean {
    return Atomics.load(this.words, FIRST_CLIENT + task) === ClientState.unlimited;
  }

  setClient(task: number, { isGone, isUnlimited }: TaskClient): void {
    const waiting = isUnlimited ? ClientState.unlimited : ClientState.ordinary;
    Atomics.store(this.words, FIRST_CLIENT + task, isGone ? ClientState.gone : waiting);
  }
}

export function timedOut(timeoutMs: number): SqlError {
  return sqliteError(
    Code.INTERRUPT,
    `the statement was interrupted after ${timeoutMs} ms: make it faster, raise statementTimeoutMs, or run it in exclusively()`,
  );
}

export function abandoned(): SqlError {
  return sqliteError(
    Code.INTERRUPT,
    "the statement was interrupted, because its client cancelled it or disconnected",
  );
}

/** It is not `SQLITE_BUSY`, after which the client would start the same work again. */
export function killedByOperator(): SqlError {
  return sqliteError(
    Code.INTERRUPT,
    "an operator has killed this statement or its transaction, and uncommitted changes were rolled back",
  );
}
