// Counts file operations in progress. No file may be closed before they end, even after another operation has failed:
// its file descriptor may be reused for another file, which the operation would then change.
import type { DiskCallback } from "./disk.js";

export class InFlight {
  private steps = 0;
  private waiting: (() => void)[] = [];

  /** Returns the callback for the operation to use instead of `done`. Within `done`, another operation may start. */
  step(done: DiskCallback): DiskCallback {
    this.steps += 1;
    return (error) => {
      try {
        done(error);
      } finally {
        this.steps -= 1;
        if (this.steps === 0) this.#tell();
      }
    };
  }

  #tell(): void {
    for (const resolve of this.waiting) resolve();
    this.waiting = [];
  }

  /** Resolves when no operation is in progress. */
  async ended(): Promise<void> {
    if (this.steps > 0) await new Promise<void>((resolve) => this.waiting.push(resolve));
  }
}
