// Counts the program's calls with SQL, whose answers must go out before that of `close`.

export class RunningCalls {
  #count = 0;
  #onNone = (): void => {};
  readonly #onSettled = (): void => {
    this.#count -= 1;
    if (this.#count === 0) this.#onNone();
  };

  add<T>(call: Promise<T>): Promise<T> {
    this.#count += 1;
    call.then(this.#onSettled, this.#onSettled);
    return call;
  }

  untilNone(): Promise<void> {
    return new Promise((resolve) => {
      this.#onNone = resolve;
      if (this.#count === 0) resolve();
    });
  }
}
