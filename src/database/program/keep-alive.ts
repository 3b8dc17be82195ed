// B5: decides whether a database keeps its process alive. A script for SQLite ends when it has closed its connection,
// and knows nothing of `database.close()`. Acknowledged writes are in the log, so that exit loses none.

export class KeepAlive {
  readonly #onChange: (isNeeded: boolean) => void;
  readonly #holds = new Set<object>();
  /** If a program never opens a connection (it may only use `fetch`), we cannot tell when it is done. */
  #hasConnected = false;
  #hasOpenCalls = false;
  #isNeeded = true;

  constructor(onChange: (isNeeded: boolean) => void) {
    this.#onChange = onChange;
  }

  /** Keeps the process alive until the result is called, which may happen more than once. */
  hold(): () => void {
    const hold = {};
    this.#holds.add(hold);
    this.#review();
    return () => {
      this.#holds.delete(hold);
      this.#review();
    };
  }

  /** The same for a connection. Only `close` may end it, or the exit would depend on garbage collection. */
  holdForConnection(): () => void {
    this.#hasConnected = true;
    return this.hold();
  }

  noteOpenCalls(hasAny: boolean): void {
    this.#hasOpenCalls = hasAny;
    this.#review();
  }

  #review(): void {
    const isNeeded = !this.#hasConnected || this.#hasOpenCalls || this.#holds.size > 0;
    if (isNeeded === this.#isNeeded) return;
    this.#isNeeded = isNeeded;
    this.#onChange(isNeeded);
  }
}
