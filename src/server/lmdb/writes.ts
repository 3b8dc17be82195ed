// Writes passed to lmdb, in any number of its transactions. Rule: all of them are awaited, because after one that fails
// for lack of space, smaller ones may still succeed.
import { ignoreAbandonedWrites, reasonOf } from "./errors.js";

export class LmdbWrites {
  /** lmdb returns the same promise for all writes of a transaction. */
  readonly #answers: Promise<unknown>[] = [];

  get isEmpty(): boolean {
    return this.#answers.length === 0;
  }

  add(answer: Promise<unknown>): void {
    if (answer === this.#answers.at(-1)) return;
    this.#answers.push(answer);
    // A failure before `done` is called must not end the process.
    answer.catch((error: unknown) => {
      ignoreAbandonedWrites();
      return reasonOf(error);
    });
  }

  /** Resolves when all writes are visible. Rejects with the first error, once none are in progress. */
  async done(): Promise<void> {
    await Promise.allSettled(this.#answers);
    await Promise.all(this.#answers);
  }
}

/** Total length of the values in bytes. */
export function sizeOf(written: readonly { readonly sealed: Uint8Array }[]): number {
  let bytes = 0;
  for (const { sealed } of written) bytes += sealed.length;
  return bytes;
}
