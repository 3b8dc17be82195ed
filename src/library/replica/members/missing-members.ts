// Tells the operator that this replica has no connection to some of the others, and what that means for the cluster.
// Short interruptions are not reported.

import type { ClusterConfig } from "../../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { fault, nameOf, replicasOf, type Sentence, say } from "../../faults/sentence.js";
import type { Clock, EngineEvents } from "../ports.js";

export interface MissingMembersPorts {
  members(): ClusterConfig["members"];
  readonly clock: Clock;
  readonly events: Pick<EngineEvents, "onFault" | "onWell">;
  /** How long they may be missing before that is reported. */
  readonly graceMs: number;
  /** The replicas without a connection; empty if that does not matter. */
  missing(): readonly ReplicaId[];
  /** The report, for example about "replica 3 (host:port)". */
  reason(names: Sentence): Sentence;
  /** What to log when that is over; null: nothing. */
  relief(): string | null;
}

/** Returns `replica 3 (host:port)` or `replicas 2 (...), 3 (...)`. */
export function named(members: ClusterConfig["members"], ids: readonly ReplicaId[]): Sentence {
  return replicasOf(ids, (id) => {
    const member = members.find((other) => other.id === id);
    return member === undefined ? nameOf(id) : say`${nameOf(id)} (${member.address})`;
  });
}

export class MissingMembers {
  readonly #ports: MissingMembersPorts;
  /** Runs while some are missing, until that is reported. */
  #timer: unknown = null;
  #isTold = false;

  constructor(ports: MissingMembersPorts) {
    this.#ports = ports;
  }

  get alarms(): readonly Sentence[] {
    return this.#isTold && this.#ports.missing().length > 0 ? [this.#reason] : [];
  }

  /** Call this at the start, and when a connection was opened or lost. */
  changed(): void {
    const { clock, events, missing, graceMs, relief } = this.#ports;
    if (missing().length === 0) {
      this.stop();
      const text = this.#isTold ? relief() : null;
      this.#isTold = false;
      if (text !== null) events.onWell(text);
    } else if (!this.#isTold && this.#timer === null) {
      this.#timer = clock.at(clock.now() + graceMs, () => {
        this.#timer = null;
        this.#isTold = true;
        events.onFault(this.#reason);
      });
    }
  }

  stop(): void {
    if (this.#timer !== null) this.#ports.clock.cancel(this.#timer);
    this.#timer = null;
  }

  get #reason(): Sentence {
    const { members, missing, reason } = this.#ports;
    return fault("MEMBERS_MISSING", reason(named(members(), missing())));
  }
}
