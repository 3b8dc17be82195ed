// One run of a copy: an ordinary replica of the objects of a shard. While it leads, it carries out the plan.

import { unreachable } from "../../../base/assert.js";
import { MemberError } from "../../../library/for-products/errors.js";
import { ofDataDirectory } from "../../../library/for-products/files.js";
import {
  failsUnlessBusy,
  MOST_HELD_BYTES,
  type Platform,
  pause,
  REPLICA_SIZES,
  Replica,
  removeMember,
  type TuningOptions,
  waitUntil,
} from "../../../library/for-products/replicas.js";
import { SEGMENT_BYTES } from "../../../library/for-products/storage.js";
import { defaultConfig } from "../../../paxos/cluster/genesis.js";
import { Paxos } from "../../../paxos/paxos.js";
import { backlogOf } from "../../machine/inspection.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { Share } from "../../machine/saved-objects.js";
import type { Stopwatch } from "../../machine/time-limit.js";
import type { Cluster } from "../../node/backend.js";
import type { ObjectReplica } from "../../node/calls/group-log.js";
import { behindAlarms } from "../../node/deploys/fitting-leader.js";
import { Group } from "../../node/group.js";
import { heldWorkAlarms } from "../../node/held-work-alarms.js";
import { takeDuties } from "../../node/leader/duties.js";
import type { Pace } from "../../node/leader/pace.js";
import { lostTypeAlarms } from "../../node/lost-type-alarms.js";
import { reclaimSpace } from "../../node/reclaiming.js";
import { Watches } from "../../node/watches.js";
import { type ObjectOptions, objectMachine } from "../../object-machine.js";
import { conflictWithShards, earlyMigrationsIn } from "../mesh/early-migrations.js";
import type { HubPort } from "../mesh/messages.js";
import { type CopyReport, idleReport, type ShardMember } from "../mesh/reports.js";
import { entryFor, type PlannedView } from "../mesh/view.js";
import { SHARD_WORDING } from "../wording.js";
import { copyStart } from "./copy-backups.js";
import { type Folders, folderOf } from "./copy-folders.js";
import { CopyNetwork } from "./copy-network.js";
import { type Change, nextChange } from "./next-change.js";

const RETRY_MS = 200;
/** A copy has no address of its own, so its roster names its node, after this prefix. */
const ADDRESS = "node ";

/** What the copies of a host have in common. */
export interface HostOptions {
  readonly platform: Pick<Platform, "clock" | "randomHex" | "storage">;
  readonly folders: Folders;
  readonly hub: HubPort;
  /** This node's router. */
  readonly cluster: Cluster;
  readonly pace: Pace;
  /** A thread has its own. */
  readonly stopwatch?: Stopwatch | undefined;
  readonly program: ObjectOptions<ObjectTypes>;
  readonly dataDir: string;
  readonly times: Readonly<Record<"heartbeatMs" | "electionMs" | "requestTimeoutMs", number>>;
  readonly search: TuningOptions;
}

/** The logs of all shards together take as much of a node's disk and memory as that of one replica. */
export function logShare(shards: number): TuningOptions {
  const part = 2 ** -Math.ceil(Math.log2(shards));
  const { queuedBytes, recentBytes, maxVotes, maxVoteBytes } = REPLICA_SIZES;
  return {
    segmentBytes: part * SEGMENT_BYTES,
    mostHeldBytes: part * MOST_HELD_BYTES,
    sizes: {
      ...REPLICA_SIZES,
      queuedBytes: part * queuedBytes,
      recentBytes: part * recentBytes,
      maxVotes: part * maxVotes,
      maxVoteBytes: part * maxVoteBytes,
    },
  };
}

export class Copy {
  readonly replica: ObjectReplica;
  readonly group: Group;
  readonly watches: Watches;
  readonly network: CopyNetwork;
  readonly #shard: number;
  readonly #hub: HubPort;
  readonly #cluster: Cluster;
  #view: PlannedView;
  /** The last `review` has found these. Every report repeats them until the next one. */
  #findings: Pick<CopyReport, "alarms" | "backlog" | "isFull"> = { alarms: [] };
  /** This is the last report as text. An equal report is not published again. */
  #published = "";
  /** The view or the replica has changed since the leader last compared them. */
  #hasNews = true;

  /** Every copy has the founders as its settings; a later one learns the rest from the log. */
  constructor(shard: number, id: number, view: PlannedView, share: Share, options: HostOptions) {
    const { platform, hub } = options;
    const { token, founders } = view.plan;
    const members = entryFor(founders, shard).map((node, i) => ({ id: i + 1, address: ADDRESS + node }));
    const config = defaultConfig(`${token}/${shard}`, members);
    const { cluster, restore } = copyStart(view.plan, { shard, id, dataDir: options.dataDir }, config);
    const dataDir = folderOf(options.dataDir, shard, id);
    const machine = objectMachine({ ...options.program, share, place: { shard, shards: founders.length } });
    if (options.stopwatch !== undefined) machine.objects.stopwatch = options.stopwatch;
    this.#cluster = options.cluster;
    this.#shard = shard;
    this.#hub = hub;
    this.#view = view;
    this.network = new CopyNetwork(shard, hub, () => this.publish());
    this.replica = new Replica({
      ...logShare(founders.length),
      ...options.search,
      ...options.times,
      id,
      cluster,
      network: this.network,
      clock: platform.clock,
      randomHex: platform.randomHex,
      openStorage: platform.storage({
        id,
        cluster,
        dataDir,
        machine,
        storage: null,
        restore,
        faults: [],
      }),
      checksReplay: true,
      reportsClocks: false,
      wording: SHARD_WORDING,
      versionLimit: () => this.#view.plan.version,
      makeCore: (core) => new Paxos(core),
      explainFailure: (error) => ofDataDirectory(error, dataDir),
    });
    this.group = new Group(this.replica, machine.objects, options.pace);
    this.group.conflictWithShards = () => conflictWithShards(this.#view, machine.objects.ownEntries);
    this.watches = new Watches(this.group);
  }

  start(): void {
    this.replica.on("fault", ({ text, code, error }) => {
      // The node reports these itself, and not once for each shard.
      if (code !== "MEMBERS_MISSING" && code !== "STOPPED")
        this.#hub.warn({ text: `shard ${this.#shard}: ${text}`, error, ...(code && { code }) });
    });
    this.replica.start();
    this.#publishChanges();
    takeDuties(this.group, this.#cluster);
    void reclaimSpace(this.group);
    void this.#followPlan();
  }

  onView(view: PlannedView): void {
    const isUpgraded = view.plan.version !== this.#view.plan.version;
    this.#view = view;
    if (isUpgraded) this.replica.reconciler?.reconcile();
    this.#hasNews = true;
    this.network.onView(view);
    this.replica.waiters.wake();
  }

  #publishChanges(): void {
    const { replica, objects } = this.group;
    let seen: readonly unknown[] = [];
    replica.waiters.observe(() => {
      const now = [
        replica.roster,
        replica.voters,
        replica.leader,
        replica.isReadable,
        replica.unreadyReason,
        objects.catalog,
      ];
      if (now.every((value, i) => value === seen[i])) return;
      seen = now;
      replica.clock.soon(() => this.publish());
    });
    // The same leader may have a new ballot.
    replica.on("leader", () => this.publish());
  }

  /** Call this periodically, to pick up new alarms and the backlog. */
  review(): void {
    const alarms = [
      ...lostTypeAlarms(this.group),
      ...behindAlarms(this.group),
      ...heldWorkAlarms(this.group),
    ];
    const backlog = this.replica.leadingBallot === 0 ? null : this.group.look(backlogOf);
    for (const text of alarms) if (!this.#findings.alarms.includes(text)) this.replica.report(text);
    this.#findings = { alarms, isFull: this.replica.lackOfSpace !== null, ...(backlog && { backlog }) };
    this.publish();
  }

  /** Tells the hub if anything has changed. */
  publish(): void {
    const { replica, objects } = this.group;
    const { id, leader, ballot, alarms, toleratedFailures, ailingVoters } = replica.status();
    const { identity } = this.network;
    const idle = idleReport(this.#shard, this.#view.self, id, "starting");
    const report: CopyReport =
      identity === null
        ? idle
        : {
            ...idle,
            phase: "running",
            identity,
            leader,
            ballot,
            ...this.#findings,
            alarms: [...alarms, ...this.#findings.alarms],
            members: this.#members,
            isServing: replica.isReadable && replica.voters.includes(id),
            ...(leader === id && { toleratedFailures, ...(ailingVoters && { ailingVoters }) }),
            nextId: replica.roster?.nextId ?? 0,
            generation: objects.catalog.generation,
            ...earlyMigrationsIn(objects.catalog.entries),
            ...(replica.unreadyReason !== null && { isFarBehind: true }),
            ...(objects.fit === "behind" && { lacksMigration: true }),
          };
    const text = JSON.stringify(report);
    if (text === this.#published) return;
    this.#published = text;
    this.#hub.publish(this.#shard, report);
  }

  get #members(): ShardMember[] {
    const { roster } = this.replica;
    if (roster === null) return [];
    return this.replica
      .members()
      .map(({ id, address, isVoter, goal, hasStarted, replaces, priority = 0 }) => ({
        id,
        isVoter,
        goal,
        hasStarted,
        replaces,
        priority,
        node: Number(address.slice(ADDRESS.length)),
        diskId: roster.members.find((member) => member.id === id)?.diskId,
      }));
  }

  async #followPlan(): Promise<void> {
    const { replica } = this;
    while (replica.isOpen) {
      await waitUntil(replica, () => this.#hasNews && replica.leadingBallot !== 0);
      this.#hasNews = false;
      if (this.#nextStep() === null) continue;
      let isDone = false;
      await failsUnlessBusy(replica, "move the shard as planned", async () => {
        // A new leader may not have executed the last changes yet.
        await replica.catchUp();
        await this.#nextStep()?.();
        isDone = true;
      });
      if (!isDone) await pause(replica, RETRY_MS);
      this.#hasNews = true;
    }
  }

  #nextStep(): (() => Promise<unknown>) | null {
    const { replica, objects } = this.group;
    const { stage, plan, nodes, shards } = this.#view;
    const { catalog, revision, lease } = plan;
    if (stage !== "formed" || replica.leadingBallot === 0) return null;
    if (objects.catalog.generation < catalog.generation)
      return () => this.group.log.propose({ kind: "adopt", catalog });
    // With an old plan, it would undo a move.
    if ([...nodes.values()].some((node) => node.revision > revision)) return null;
    const change = nextChange(this.#members, entryFor(shards, this.#shard));
    if (change !== null) return () => this.#patiently(this.#make(change));
    const own = replica.roster?.lease;
    if (own?.ms === lease?.ms && own?.drift === lease?.drift) return null;
    return () => this.#patiently(replica.changeLeaderLease(lease ?? { ms: 0 }));
  }

  #make(change: Change): Promise<unknown> {
    switch (change.kind) {
      case "add":
        return this.replica.addMember({ address: ADDRESS + change.node, replaces: change.replaces });
      case "remove":
        return removeMember(this.replica, change.id, change.leastVoters);
      case "setPriority":
        return this.replica.changePriority(change.id, change.priority);
      default:
        return unreachable(change);
    }
  }

  /** A change is refused while members are missing. The node's status shows that, and the move that waits. */
  async #patiently(change: Promise<unknown>): Promise<void> {
    try {
      await change;
    } catch (error) {
      if (!(error instanceof MemberError)) throw error;
      await pause(this.replica, RETRY_MS);
    }
  }
}
