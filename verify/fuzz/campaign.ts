// Runs the fuzzer on one target, and notices when it throws, hangs or runs out of memory.
import { join } from "node:path";
import { format } from "node:util";
import { ROOT } from "../../test/support/checkout.js";
import { OrderFailed, runPool } from "../pool/pool.js";

export const TARGET_NAMES = ["http2", "http1", "peers"] as const;
export type TargetName = (typeof TARGET_NAMES)[number];

/** Ends after `rounds` or `seconds`, whichever comes first. Round `i` has the seed `seed + i`. */
export interface Campaign {
  readonly target: TargetName;
  readonly seed: number;
  readonly rounds: number;
  readonly seconds: number;
}

export interface Round {
  readonly target: TargetName;
  readonly seed: number;
}

/** The number of connections, by how far they got. */
export type Outcomes = Readonly<Record<string, number>>;

export interface Verdict {
  /** Rounds that have passed. */
  readonly done: number;
  readonly outcomes: Outcomes;
  /** What went wrong in the round after those that are done; null if nothing did. */
  readonly failure: string | null;
}

/** A round takes a fraction of a second. */
const HANG_MS = 60_000;
const HEAP_MB = 512;

/** `root`: the checkout, or a copy of it with a planted bug. */
export async function fuzz({ target, seed, rounds, seconds }: Campaign, root = ROOT): Promise<Verdict> {
  const end = performance.now() + 1000 * seconds;
  let done = 0;
  let outcomes: Outcomes = {};
  try {
    await runPool<Round, Outcomes>({
      worker: join(root, "dist/verify/fuzz/worker.js"),
      // A leak shows only if one thread runs all rounds.
      size: 1,
      next: () => (done < rounds && performance.now() < end ? { target, seed: seed + done } : null),
      answered: (soFar) => {
        done += 1;
        outcomes = soFar;
      },
      hangMs: HANG_MS,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
    });
  } catch (error) {
    if (!(error instanceof OrderFailed)) throw error;
    return { done, outcomes, failure: format(error.cause) };
  }
  return { done, outcomes, failure: null };
}
