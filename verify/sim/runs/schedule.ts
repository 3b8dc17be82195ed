// A run's faults and client requests as data. The run does exactly what its schedule says. Everything else that is
// random comes from generators that the schedule seeds, with one for each fault, so one line can be removed without
// changing the others.

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Scenario } from "../../scenario.js";
import type { Request } from "../history/operation.js";

/** Times are whole virtual milliseconds since the world began. */
export interface FaultLine {
  readonly at: number;
  /** A name of `ALL_FAULTS`. */
  readonly fault: string;
  readonly duration: number;
  /** Seeds the fault's own random choices. */
  readonly seed: number;
}

export interface OperationLine {
  readonly at: number;
  /** Counted from 1. A client that still waits for an answer skips the request. */
  readonly client: number;
  /** Where the request goes; if that replica is down, to the next one that is up. */
  readonly replica: ReplicaId;
  readonly request: Request;
}

export interface Schedule {
  /** Seeds the random choices of network, disks and clocks. */
  readonly seed: number;
  /** What the scenario of the seed has fixed. Some of these choices come up only during the run. */
  readonly choices?: Scenario;
  readonly replicas: number;
  /** The last of the first members, if it is a witness (W1). 0: there is none. */
  readonly witness: ReplicaId;
  /** Replicas whose disk may be damaged. All others keep an intact copy of everything, as recovery requires. */
  readonly damageable: readonly ReplicaId[];
  /** When faults and client requests end, unless `goesOn` extends them. */
  readonly end: number;
  /** The run may continue for this long after `end`, until it has enough operations and faults to count. */
  readonly goesOn: number;
  /**
   * Seeds the choice of the core that heals and the requests it gets. Null: the run ends with the faults and requests.
   */
  readonly healing: number | null;
  /** How many programs hold a lease until the faults end. */
  readonly holders: number;
  /** How many clients watch keys. */
  readonly watching: number;
  /** How many programs repeat writes whose answer is late or lost. */
  readonly repeating: number;
  /** Seeds the sizes of slices, pieces and segments, which are then mostly tiny. 0: the usual ones. */
  readonly sizes: number;
  /** With leader leases: clocks start as fast or as slow as the bound allows, and deposed leaders get reads. */
  readonly hasLeaderLease?: boolean;
  /** Both are sorted by time. */
  readonly faults: readonly FaultLine[];
  readonly operations: readonly OperationLine[];
}
