// Runs the fuzzer on one target, and notices when it throws, hangs or runs out of memory.
import { join } from "node:path";
import { inspect } from "node:util";
import { Worker } from "node:worker_threads";
import { ROOT } from "../../test/support/checkout.js";

export const TARGET_NAMES = ["http2", "http1", "peers"] as const;
export type TargetName = (typeof TARGET_NAMES)[number];

/** Ends after `rounds` or `seconds`, whichever comes first. Round `i` has the seed `seed + i`. */
export interface Campaign {
  readonly target: TargetName;
  readonly seed: number;
  readonly rounds: number;
  readonly seconds: number;
}

export interface Progress {
  /** Rounds that have passed. */
  readonly done: number;
  /** The number of connections, by how far they got. */
  readonly outcomes: Readonly<Record<string, number>>;
  readonly isOver: boolean;
}

export interface Verdict extends Progress {
  /** What went wrong in the round after those that are done; null if nothing did. */
  readonly failure: string | null;
}

/** A round takes a fraction of a second. */
const HANG_MS = 60_000;
const HEAP_MB = 512;

/** `root`: the checkout, or a copy of it with a planted bug. */
export async function fuzz(campaign: Campaign, root = ROOT): Promise<Verdict> {
  const worker = new Worker(join(root, "dist/verify/fuzz/worker.js"), {
    workerData: campaign,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  });
  let progress: Progress = { done: 0, outcomes: {}, isOver: false };
  let watchdog: NodeJS.Timeout | undefined;
  const failure = await new Promise<string | null>((resolve) => {
    watchdog = setTimeout(() => resolve(`it hangs: no round has ended for ${HANG_MS / 1000} s`), HANG_MS);
    worker.on("message", (message: Progress) => {
      progress = message;
      watchdog!.refresh();
      if (message.isOver) resolve(null);
    });
    worker.on("error", (error) => resolve(inspect(error)));
    worker.on("exit", () => resolve("it waits for something that cannot happen any more"));
  });
  clearTimeout(watchdog);
  await worker.terminate();
  return { ...progress, failure };
}
