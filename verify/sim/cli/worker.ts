// A worker of a campaign: runs the seeds that it receives one by one, and sends back the results.
import { parentPort } from "node:worker_threads";
import { runSeed } from "./seed-outcome.js";

export interface SeedOrder {
  readonly seed: number;
  /** How long to shrink a failed run; 0: not at all. */
  readonly shrinkSeconds: number;
  readonly leases: boolean;
}

const port = parentPort;
if (port === null) throw new Error("worker.ts must be started by a campaign");
port.on("message", ({ seed, shrinkSeconds, leases }: SeedOrder) => {
  runSeed(seed, shrinkSeconds, leases).then(
    (outcome) => port.postMessage(outcome),
    // An error outside any replica is a bug in the simulator, so the campaign must stop and report it.
    (error: Error) => {
      throw error;
    },
  );
});
