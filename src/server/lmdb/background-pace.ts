// Gives work that no client waits for a quarter of this thread's time. A write takes several turns of the event loop,
// so work that ran in every turn would delay it several times over.
import { setTimeout as sleep } from "node:timers/promises";

const REST_MS = 2;
/** Of the time that the last rest really took, so that the work also keeps up on a busy member. */
const SHARE = 1 / 3;
const MOST_WORK_MS = 5;

export class BackgroundPace {
  #worksUntil = 0;

  /** To be awaited after each short step. Resolves at once while the work has time left. */
  async rest(): Promise<void> {
    const since = performance.now();
    if (since < this.#worksUntil) return;
    await sleep(REST_MS);
    const now = performance.now();
    this.#worksUntil = now + Math.min(MOST_WORK_MS, SHARE * (now - since));
  }
}
