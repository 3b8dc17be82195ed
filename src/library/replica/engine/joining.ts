// The second phase of a replica: it meets the other members of its cluster. The first start of a cluster ends when all
// have met (G1); after that it is over as soon as it has begun. A replica whose disk the others do not know stays here,
// and so does a restored one until discovery has ruled out another cluster (G13). So it cannot lead, write or admit.

import { oldestVersionFor } from "../../../base/protocol-versions.js";
import { firstRoster, type Roster, versionInForce } from "../../../paxos/cluster/roster.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { REPLICA, say, worded } from "../../faults/sentence.js";
import { Overloaded } from "../calls/errors.js";
import { LostData } from "../health/lost-data.js";
import type { Ousting } from "../health/ousted-file.js";
import { Ousted, writeOusting } from "../health/ousted-file.js";
import { newDiskFault } from "../peers/bootstrap.js";
import { Peers } from "../peers/peers.js";
import type { Rival } from "../peers/rivals.js";
import type { ClosingStep } from "../startup/closing.js";
import type { Opened } from "../startup/open-directory.js";
import type { Opening } from "./opening.js";
import type { Phase, PhaseStatus, ReplicaContext } from "./phase.js";

export class Joining<C, R, Q, A> implements Phase<C> {
  readonly context: ReplicaContext<C, R, Q, A>;
  readonly #opening: Opening<C, R, Q, A>;
  readonly opened: Opened<C, R, Q, A>;
  readonly lostData: LostData;
  readonly peers: Peers;
  #isStopped = false;
  #onFormed: () => void = () => {};
  /** The cluster is formed, but the policy keeps this replica from taking part. */
  #isHeld = false;
  /** The version of the data directory is being raised. */
  #isRaising = false;
  /** Settles when the file that says so is written; undefined unless this replica was ousted. */
  #ousted: Promise<void> | undefined;

  constructor(opening: Opening<C, R, Q, A>, opened: Opened<C, R, Q, A>) {
    const { context } = opening;
    const { options, timer, events } = context;
    const { clock, network } = options;
    const { committer } = opened;
    this.context = context;
    this.#opening = opening;
    this.opened = opened;
    this.lostData = new LostData(opened, events);
    this.peers = new Peers({
      self: options.id,
      members: options.cluster.members,
      clusterId: opened.identity.clusterId,
      oldestVersion: oldestVersionFor(opened.identity.knownVersion),
      shards: options.shards,
      isRestored: opened.restored !== undefined,
      onOusted: (rivals) => this.#onRivals(rivals),
      history: () => opened.executor.history ?? null,
      onOutvoted: (slot) => this.#onOutvoted(slot),
      bootstrap: opened.bootstrap,
      runs: opened.runs,
      roster: () => this.roster,
      network,
      clock,
      saveGenesis: opened.saveGenesis,
      onComplete: () => this.#complete(),
      events,
      wording: options.wording,
    });
    opened.listen({ onSynced: () => this.commit(), onCommitted: () => this.commit() });
    // A commit that has ended before now had no listener.
    committer.noteReplay(clock.now());
    timer.add({
      get deadline() {
        return committer.deadline;
      },
      elapse: (now) => {
        if (committer.deadline <= now) committer.poke(now);
      },
    });
  }

  /** Joins the network. Rejects if the address cannot be used. Calls `onFormed` when the cluster is formed. */
  async join(onFormed: () => void): Promise<void> {
    const { options, events } = this.context;
    this.#onFormed = onFormed;
    if (options.policy !== undefined)
      await options.policy.open(this.opened.disk, (error) => events.onBroken(error));
    if (this.#isStopped) return;
    this.peers.begin();
    await options.network.start(this.opened.identity, this.peers);
  }

  /** Call this when the `holdReason` of the policy may have changed. */
  followPolicy(): void {
    if (this.#isHeld && !this.#isStopped) this.#complete();
  }

  /** Whether this replica has founded its cluster alone, and that has never had a second member. */
  get isStillAlone(): boolean {
    const { id, cluster } = this.context.options;
    const founders = (this.opened.bootstrap.genesis ?? cluster).members;
    // Both outlast the roster, if a damaged state is being rebuilt.
    const knowsOthers = cluster.members.length > 1 || this.peers.hasGrown;
    return (
      founders.length === 1 &&
      !knowsOthers &&
      (this.roster?.nextId ?? id + 1) === id + 1 &&
      founders[0]!.id === id
    );
  }

  get #holdReason(): string | null {
    const { policy, wording } = this.context.options;
    const reason = policy?.holdReason ?? null;
    return reason && worded(reason, wording);
  }

  /**
   * Version 0.1.0 can use its data directory again until this replica has met another one. So if an upgrade fails at
   * the first member, that member can go back.
   */
  #complete(): void {
    const { opened, peers, context } = this;
    this.#isHeld = this.#holdReason !== null;
    if (this.#isHeld) return;
    if (opened.version() > 0) {
      this.#onFormed();
      return;
    }
    const isAlone = context.options.cluster.members.length === 1;
    if (this.#isRaising || !(isAlone || peers.linked.length > 0)) return;
    this.#isRaising = true;
    opened.raiseVersion(versionInForce(null)).then(
      () => {
        if (!this.#isStopped) this.#onFormed();
      },
      (error: Error) => {
        if (!this.#isStopped) context.events.onBroken(error);
      },
    );
  }

  #onRivals(rivals: readonly Rival[]): void {
    const { acknowledged } = this.context.options;
    this.#oust({
      addresses: rivals.flatMap(({ address }) => address ?? []),
      acknowledged: acknowledged === undefined ? this.#commands : acknowledged(),
    });
  }

  #onOutvoted(forkedBy: Slot): void {
    const others = this.peers.members.filter(({ id }) => id !== this.context.options.id);
    const addresses = others.map(({ address }) => address);
    const isDurable = this.opened.machine.durable !== undefined;
    this.#oust({ addresses, acknowledged: "any writes that only its history has", forkedBy, isDurable });
  }

  /** The replica stops at once, but its owner hears of it only when no restart can undo that (G4, G12). */
  #oust(reason: Omit<Ousting, "name">): void {
    const { options, events } = this.context;
    const ousting = { name: options.cluster.members.find(({ id }) => id === options.id)?.name, ...reason };
    this.#ousted = writeOusting(this.opened.disk, ousting).catch((error: Error) =>
      events.onFault(say`cannot record that this ${REPLICA} must stay stopped: ${error.message}`),
    );
    events.onBroken(new Ousted(ousting), this.#ousted);
  }

  /** The state that a start finds does not say how many commands led to it. */
  get #commands(): string | null {
    const { executor, heldAtStart } = this.opened;
    const count = `${executor.executed} ${executor.executed === 1 ? "command" : "commands"}`;
    if (heldAtStart > 0) return `${count} since its last snapshot, and all before`;
    return executor.executed === 0 ? null : count;
  }

  /** Call this when there may be something to commit. */
  commit(): void {
    if (!this.#isStopped) this.opened.committer.poke(this.context.options.clock.now());
  }

  /** The roster after the commands executed here; null before the cluster is formed. */
  get roster(): Roster | null {
    const { executor, bootstrap } = this.opened;
    if (executor.roster !== null) return executor.roster.roster;
    return bootstrap.genesis === null ? null : firstRoster(bootstrap.genesis);
  }

  /** Why this replica never votes: the cluster knows it by another data directory. Null if that is not so. */
  get newDiskReason(): string | null {
    const { id, wording } = this.context.options;
    return this.opened.bootstrap.isDiskUnknown ? worded(newDiskFault(id), wording) : null;
  }

  get unsoundReason(): string | null {
    const { reason } = this.lostData;
    return reason === null ? this.#holdReason : worded(reason, this.context.options.wording);
  }

  refusal(command: C): Error | null {
    if (this.opened.committer.isOverlayFull) return new Overloaded("the store is behind: try again later");
    return this.#opening.refusal(command);
  }

  explain(): string {
    const reason = this.#holdReason;
    return reason === null ? this.peers.explain(0) : `: ${reason}`;
  }

  status(): PhaseStatus {
    const { opened, lostData, peers, newDiskReason } = this;
    const { appliedUpTo, executed } = opened.executor;
    const status = this.#opening.status();
    const alarms = [
      newDiskReason,
      peers.forks.alarm,
      ...peers.alarms,
      ...lostData.alarms,
      opened.committer.alarm,
    ];
    return {
      ...status,
      appliedUpTo,
      clusterId: opened.identity.clusterId,
      connected: peers.linked,
      logBytes: opened.wal.size,
      rebuildingUpTo: lostData.rebuildingUpTo,
      alarms: [...alarms.filter((alarm) => alarm !== null), ...status.alarms],
      counters: { ...status.counters, executedCommands: executed, ignoredMessages: peers.ignored },
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#opening.stop();
    this.peers.stop();
  }

  /** `beforeLog`: see `Opening`. */
  async close(failure: Error | null, beforeLog: readonly ClosingStep[] = []): Promise<void> {
    const { committer } = this.opened;
    const commit = () => committer.finish(failure === null);
    await this.#opening.close(
      failure,
      [...beforeLog, () => this.peers.close(), () => this.#ousted],
      [commit],
    );
  }
}
