// Tells the operator which members a new cluster waits for: all must connect once before it can start (G1). Nothing is
// reported if they do so within a few seconds.

import type { ClusterConfig } from "../../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { fault, type Sentence, say } from "../../faults/sentence.js";
import { named } from "../members/missing-members.js";
import type { Clock, EngineEvents } from "../ports.js";

const WARN_AFTER_MS = 3000;

export interface FormingPorts {
  readonly members: ClusterConfig["members"];
  readonly clock: Clock;
  readonly events: Pick<EngineEvents, "onFault" | "onWell">;
  /** The missing members. When there are none, the cluster is formed as soon as all have saved the genesis. */
  awaited(): readonly ReplicaId[];
  isFormed(): boolean;
}

export class Forming {
  readonly #ports: FormingPorts;
  #timer: unknown = null;
  #isLate = false;
  /** The members that were reported as missing. */
  #told = "";

  constructor(ports: FormingPorts) {
    this.#ports = ports;
  }

  /** Which members are missing, as a sentence; null if none are. */
  get reason(): Sentence | null {
    const { members, awaited } = this.#ports;
    const ids = awaited();
    if (ids.length === 0) return null;
    return fault(
      "MEMBERS_MISSING",
      say`waiting for ${named(members, ids)}: all members must be running when a cluster starts for the first time`,
    );
  }

  /** The same, but only once it takes too long. */
  get alarms(): readonly Sentence[] {
    const reason = this.#isLate ? this.reason : null;
    return reason === null ? [] : [reason];
  }

  begin(): void {
    const { clock, isFormed } = this.#ports;
    if (isFormed()) return;
    this.#timer = clock.at(clock.now() + WARN_AFTER_MS, () => {
      this.#timer = null;
      this.#isLate = true;
      this.changed();
    });
  }

  /** Call this when a connection was opened or lost. */
  changed(): void {
    const { reason } = this;
    const awaited = this.#ports.awaited().join();
    const isFormed = this.#ports.isFormed();
    if (isFormed) this.stop();
    if (!this.#isLate || awaited === this.#told || (reason === null && !isFormed)) return;
    this.#told = awaited;
    if (reason === null) this.#ports.events.onWell("all members are connected: the cluster is formed");
    else this.#ports.events.onFault(reason);
  }

  stop(): void {
    if (this.#timer !== null) this.#ports.clock.cancel(this.#timer);
    this.#timer = null;
  }
}
