// Counts lmdb's writing threads. Rule: a store is closed only after all of them have ended. lmdb confirms a write
// before its thread has finished with the environment. Closing frees the environment, and the process would die of
// SIGSEGV.

/** Status 1: a transaction is visible; 2: it waits for a callback. Any other status is the thread's last one. */
const PROGRESS: readonly number[] = [1, 2];

/** The part of lmdb's environment that starts such threads. Its typings lack it. */
export interface NativeEnvironment {
  startWriting(instructions: number, told: (status: number) => unknown): unknown;
}

export class WriteThreads {
  #running = 0;
  #waiting: (() => void)[] = [];

  /** Starts counting the threads of `environment`. */
  constructor(environment: NativeEnvironment) {
    const start = environment.startWriting.bind(environment);
    const counted: NativeEnvironment["startWriting"] = (instructions, told) => {
      const started = start(instructions, (status) => {
        if (!PROGRESS.includes(status)) this.#ended();
        return told(status);
      });
      // The thread reports nothing before the next turn.
      this.#running += 1;
      return started;
    };
    // An inherited property cannot be replaced by assignment.
    Object.defineProperty(environment, "startWriting", { value: counted });
  }

  get running(): number {
    return this.#running;
  }

  #ended(): void {
    this.#running -= 1;
    if (this.#running > 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const goOn of waiting) goOn();
  }

  /** Resolves when no thread is running. */
  async allEnded(): Promise<void> {
    if (this.#running > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}
