// A worker of a campaign: runs the seeds that it receives one by one, and sends back the results.
import { answerOrders } from "../../pool/answer-orders.js";
import { runSeed } from "./seed-outcome.js";

export interface SeedOrder {
  readonly seed: number;
  /** How long to shrink a failed run; 0: not at all. */
  readonly shrinkSeconds: number;
  readonly leases: boolean;
}

// An error outside any replica is a bug in the simulator, and ends the campaign.
answerOrders(({ seed, shrinkSeconds, leases }: SeedOrder) => runSeed(seed, shrinkSeconds, leases));
