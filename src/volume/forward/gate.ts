// The gate of one connection (M3). What the command sends passes in its order, each piece once the changes that came
// before it are committed. The command goes on meanwhile, so the pieces of many connections share a commit.
import type { Clearance } from "../ownership/term.js";

export class Gate {
  readonly #clearance: Clearance;
  /** Resolves with whether all pieces so far have passed. */
  #passed = Promise.resolve(true);
  heldBytes = 0;
  /** It is called when a piece is refused, after which none passes. */
  onShut = (): void => {};

  constructor(clearance: Clearance) {
    this.#clearance = clearance;
  }

  /** Calls `send` when a piece of so many bytes, or the end of the stream, may leave; and never after giving up. */
  hold(bytes: number, send: () => void): void {
    const safe = this.#clearance.untilSafeToSend();
    this.heldBytes += bytes;
    this.#passed = this.#passed.then(async (isOpen) => {
      if (!isOpen) return false;
      if (!(await safe)) {
        this.onShut();
        return false;
      }
      this.heldBytes -= bytes;
      send();
      return true;
    });
  }
}
