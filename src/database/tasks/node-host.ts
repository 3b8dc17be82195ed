// Time and chance for the engine on Node.js, in any thread.
import { fillRandom } from "../../library/for-products/files.js";
import { performance } from "../../runtime/timers.js";
import type { RunnerHost } from "./runner.js";

export const NODE_HOST: Pick<RunnerHost, "now" | "fillRandom"> = {
  now: () => performance.now(),
  fillRandom,
};
