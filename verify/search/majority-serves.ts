// The invariant `majorityServes`: while a majority is healthy, its callers succeed within a bound, whatever state the
// other replicas stay in. Checks that first heal all faults cannot see a sick replica that holds up the others.
import { InvariantBroken } from "../sim/observer/ghost.js";

/** The default for `maxStalledMs`. It has room for an election, since the leader may be the sick one. */
const MAX_STALLED_MS = 4000;
const STALL_MS = 1000;
const PAUSE_MS = 200;

export interface MajorityTrial {
  /** The name of the invariant, if it is a more special one than `majorityServes`. */
  readonly check?: string;
  /** The lasting fault, for the message. */
  readonly fault: string;
  readonly durationMs: number;
  /** A longer wait for a success counts as a stall. */
  readonly stallMs?: number;
  /** How long all stalls of one caller may take together. A cost that recurs exceeds this. */
  readonly maxStalledMs?: number;
  /** Each makes one call at a replica that must serve, and resolves with whether it has succeeded. */
  readonly callers: readonly (() => Promise<boolean>)[];
  now(): number;
  sleep(ms: number): Promise<void>;
}

/** Call this when the fault has begun, and heal it only afterwards. */
export async function checkMajorityServes(trial: MajorityTrial): Promise<void> {
  await Promise.all(trial.callers.map((call) => keepCalling(trial, call)));
}

async function keepCalling(trial: MajorityTrial, call: () => Promise<boolean>): Promise<void> {
  const {
    check = "majorityServes",
    fault,
    durationMs,
    stallMs = STALL_MS,
    maxStalledMs = MAX_STALLED_MS,
  } = trial;
  let stalledMs = 0;
  for (const end = trial.now() + durationMs; trial.now() < end; await trial.sleep(PAUSE_MS)) {
    const since = trial.now();
    while (!(await call()) && trial.now() - since <= maxStalledMs) await trial.sleep(PAUSE_MS);
    const waitedMs = trial.now() - since;
    if (waitedMs > stallMs) stalledMs += waitedMs;
    if (stalledMs > maxStalledMs) {
      throw new InvariantBroken(
        `${check}: while ${fault}, a caller at a replica that must serve has stalled for ${Math.round(stalledMs)} ms`,
      );
    }
  }
}
