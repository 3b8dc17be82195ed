// Holds back the commands of a cluster that comes from a release before the previous one, until all its members have
// been upgraded. Rule: it elects leaders, answers reads and changes its members meanwhile, so that a member which is
// gone for good can be removed (V8).
import { oldestVersionFor, SINCE } from "../../../base/protocol-versions.js";
import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import type { Roster } from "../../../paxos/cluster/roster.js";
import type { Sessions } from "../../../paxos/cluster/sessions.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { say, type Words } from "../../faults/sentence.js";
import type { Clock, EngineEvents, Identity } from "../ports.js";
import { MissingMembers } from "./missing-members.js";

/** Members that are started together connect within this time. */
const START_MS = 3000;

export interface UpgradeGatePorts {
  readonly identity: Identity;
  readonly clock: Clock;
  readonly events: Pick<EngineEvents, "onFault" | "onWell">;
  readonly executor: { readonly sessions: Sessions };
  readonly peers: {
    readonly members: readonly ClusterMember[];
    readonly linked: readonly ReplicaId[];
    knownVersion(id: ReplicaId): number;
  };
  /** See `EngineOptions`. If this is set, another group decides when to upgrade, and waits for the members. */
  readonly versionLimit: (() => number) | undefined;
  roster(): Roster;
  onOpened(): void;
}

export class UpgradeGate {
  readonly #ports: UpgradeGatePorts;
  readonly #missing: MissingMembers;
  /** This is what `isOpen` was at the last call of `changed`. */
  #wasOpen: boolean;

  constructor(ports: UpgradeGatePorts) {
    const { clock, events, peers } = ports;
    this.#ports = ports;
    this.#wasOpen = this.isOpen;
    this.#missing = new MissingMembers({
      members: () => peers.members,
      clock,
      events,
      graceMs: START_MS,
      reportsEachChange: true,
      missing: () => this.#awaited,
      reason: (names) =>
        say`the cluster takes no commands until its upgrade is complete, and waits for ${names}: start each with this release, or replace or remove it if it is gone for good`,
      relief: () => "the upgrade no longer waits for anybody",
    });
  }

  /** Whether commands may be proposed. They then follow the roster that says so in the log. */
  get isOpen(): boolean {
    const { roster, identity } = this.#ports;
    return roster().version >= oldestVersionFor(identity.knownVersion);
  }

  /**
   * Whether the leader raises the version without the members that are away. Every cluster begins behind the gate, and
   * a new one has no old release to go back to.
   */
  get skipsAbsent(): boolean {
    const { roster, executor, versionLimit } = this.#ports;
    const isNew = roster().version === SINCE.rosters && executor.sessions.isEmpty;
    return !this.isOpen && (isNew || versionLimit !== undefined);
  }

  get #awaited(): ReplicaId[] {
    if (this.isOpen) return [];
    const { roster, identity, peers } = this.#ports;
    const started = roster().members.filter(({ diskId }) => diskId !== undefined);
    const absent = started
      .map(({ id }) => id)
      .filter((id) => id !== identity.replica && !peers.linked.includes(id));
    if (!this.skipsAbsent) return absent;
    // The leader never skips a member that it has seen with an old release.
    const oldest = oldestVersionFor(identity.knownVersion);
    return absent.filter((id) => peers.knownVersion(id) !== 0 && peers.knownVersion(id) < oldest);
  }

  /** Names the members for which commands wait; null if there are none. */
  get reason(): Words | null {
    return this.#missing.reason;
  }

  get alarms(): readonly Words[] {
    return this.#missing.alarms;
  }

  /** Call this at the start, and when the roster or the connections may have changed. */
  changed(): void {
    const { isOpen } = this;
    if (isOpen && this.#wasOpen) return;
    this.#wasOpen = isOpen;
    this.#missing.changed();
    if (isOpen) this.#ports.onOpened();
  }

  stop(): void {
    this.#missing.stop();
  }
}
