// A simulated world: clock, network, disks, processes and their replicas, driven by one seed. Nothing goes wrong by
// itself: that is up to the faults (`fault.ts`). Clients send the requests (`client.ts`).

import { AssertionFailed } from "../../../src/base/assert.js";
import { mixNumber } from "../../../src/base/digest.js";
import { Random } from "../../../src/base/random.js";
import type { ReplicaSizes } from "../../../src/library/replica/sizes.js";
import type { PeerMessage } from "../../../src/library/wire/peer-message.js";
import { isProgramMessage } from "../../../src/library/wire/question-messages.js";
import { isSnapshotMessage } from "../../../src/library/wire/snapshot-messages.js";
import { type ClusterConfig, DEFAULT_ALPHA } from "../../../src/paxos/cluster/genesis.js";
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { Memberships, majorityOf, withWitness } from "../../../src/paxos/terms/membership.js";
import { EventQueue } from "../../../src/testing/virtual/event-queue.js";
import { GOOD_WIRE, SimNetwork } from "../../../src/testing/virtual/network.js";
import { streamOf } from "../../dice.js";
import { drawSegmentBytes } from "../../sizes.js";
import { describeMessage } from "../observer/describe-message.js";
import { Ghost, InvariantBroken } from "../observer/ghost.js";
import { onSend } from "../observer/observe.js";
import { type CrashImage, ShadowRecoveries } from "../observer/shadow-recovery.js";
import { StateRot } from "../observer/state-rot.js";
import { StoredStates } from "../observer/stored-states.js";
import { asksTheWrong, onChunk, onOffer } from "../observer/told-digests.js";
import { Executions } from "../observer/watched-machine.js";
import { WholeChecks } from "../observer/whole-checks.js";
import { Host } from "./host.js";
import { InstalledRelease } from "./installed-release.js";

export interface WorldOptions {
  readonly seed: number;
  readonly replicas: number;
  /** How many of them form the cluster; the others may be added later. Default: all. */
  readonly founders?: number;
  /** The one of them that has no state (W1). Default: none. */
  readonly witness?: ReplicaId | undefined;
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  readonly requestTimeoutMs?: number;
  readonly segmentBytes?: number;
  /** As in `Schedule`. Default: 0. */
  readonly sizes?: number;
  /** The sizes of all replicas, unless `sizes` draws them. Default: the usual ones. */
  readonly fixedSizes?: ReplicaSizes;
  /** How much log compaction keeps; chosen by the seed if not given. */
  readonly tailBytes?: number;
  /** Whether replicas start with older releases; chosen by the seed if not given. */
  readonly isUpgraded?: boolean;
  /** So many commands may be open beside those of the usual clients. Default: 0. */
  readonly rushedCommands?: number;
  /** Whether old messages may be replayed; true by default. */
  readonly keepsPast?: boolean;
  /** Receives the lines of the trace: time, replica, what happened. */
  readonly trace?: TraceSink;
  /** Waits until no microtask is left, by means of a macrotask of the platform. */
  readonly drain: () => Promise<void>;
}

export type TraceSink = (at: number, id: ReplicaId, text: string) => void;

/** Messages that vouch for what is on disk. */
const DURABLE_KINDS: ReadonlySet<string> = new Set(["prepare", "promise", "accepted"]);

/** This many events in a row with practically no time between them are an endless loop. */
const STILL_EVENTS = 100_000;
const LEAST_MS = 1e-6;

/**
 * Bytes of log that compaction keeps: depending on it, a replica needs a snapshot after a short or only after a long
 * absence.
 */
const TAILS = [8 << 10, 32 << 10, 128 << 10] as const;

/** In runs that draw their sizes, so that the window of slots is often full. */
const SMALL_ALPHA = 8;

/** One seed in this many has volatile machines, whose state is kept in snapshots. */
const VOLATILE_EVERY = 4;
const SNAPSHOT_BYTES = 4096;

/** In one seed of this many, the replicas are upgraded during the run. */
const UPGRADED_EVERY = 5;

/** Events between two checks of everything. */
const WHOLE_EVERY = 1000;

/** Microtasks run at least once in this many events. */
const DRAIN_EVERY = 32;

/** How many messages of one kind were delivered. */
interface Arrived {
  atLeaders: number;
  atFollowers: number;
}

export class World {
  readonly options: WorldOptions;
  /** How much log compaction keeps. */
  readonly tailBytes: number;
  readonly queue: EventQueue;
  ids: readonly ReplicaId[];
  /** The first voters. */
  readonly founders: readonly ReplicaId[];
  readonly network: SimNetwork;
  readonly ghost: Ghost;
  readonly executions: Executions;
  readonly rot: StateRot;
  readonly hosts: Map<ReplicaId, Host>;
  readonly #newHost: (id: ReplicaId) => Host;
  readonly #whole: WholeChecks;
  #nextWhole: number;
  readonly #shadows: ShadowRecoveries;
  readonly #reached: Map<string, number>;
  /** Delivered messages by kind. */
  readonly #arrived: Map<string, Arrived>;
  /** Somebody has asked for other members. */
  changesMembers: boolean;
  /** How many such requests have no answer yet. */
  openMemberRequests: number;
  /** The members that somebody wants to remove or to replace. */
  readonly leaving: Set<ReplicaId>;
  /** How long a grant of a leader lease can hold up an election, in true milliseconds; 0 in runs without any. */
  longestGrantMs = 0;
  /** The first violation of an invariant; it ends the run. */
  violation: Error | null;
  /** Promises of any replica that the world awaits: while there are any, microtasks run after every event. */
  outstanding: number;
  /** Called for each message that vouches for what is on disk, before it leaves. */
  onDurableSend: (from: ReplicaId) => void;
  /** Called for each delivered message. */
  onDelivered: (from: ReplicaId, to: ReplicaId, kind: PeerMessage["kind"]) => void;
  #digestLow: number;
  #digestHigh: number;

  constructor(options: WorldOptions) {
    this.options = options;
    this.tailBytes = options.tailBytes ?? streamOf(options.seed, "log").choose("tailBytes", TAILS);
    this.queue = new EventQueue();
    this.ids = Array.from({ length: options.replicas }, (_, i) => i + 1);
    this.#reached = new Map();
    this.#arrived = new Map();
    this.changesMembers = false;
    this.openMemberRequests = 0;
    this.leaving = new Set();
    this.violation = null;
    this.outstanding = 0;
    this.onDurableSend = () => {};
    this.onDelivered = () => {};
    this.#digestLow = 1;
    this.#digestHigh = 2;
    this.founders = this.ids.slice(0, options.founders);
    const { witness } = options;
    const sizes = options.sizes ? new Random(options.sizes) : null;
    const cluster = clusterOf(this.founders, witness, sizes === null ? DEFAULT_ALPHA : SMALL_ALPHA);
    this.executions = new Executions(
      (broken) => this.violate(broken),
      () => this.queue.now,
    );
    const watch = {
      onSend: (from: ReplicaId, to: readonly ReplicaId[], message: PeerMessage) =>
        this.#onSend(from, to, message),
      onDeliver: (from: ReplicaId, to: ReplicaId, message: PeerMessage) => this.#onDeliver(from, to, message),
      reached: (what: string) => this.reach(what),
    };
    const features = streamOf(options.seed, "features");
    const random = streamOf(options.seed, "network");
    this.network = new SimNetwork(this.queue, random, this.ids, watch, options.keepsPast);
    this.ghost = new Ghost(new Memberships(withWitness(majorityOf(this.founders), witness), cluster.alpha));
    this.rot = new StateRot(this.ghost);
    const { heartbeatMs = 50, electionMs = 500, requestTimeoutMs = 3000 } = options;
    const { segmentBytes = sizes === null ? 32768 : drawSegmentBytes(sizes) } = options;
    const hostOptions = {
      cluster,
      queue: this.queue,
      network: this.network,
      ghost: this.ghost,
      executions: this.executions,
      rot: this.rot,
      storedStates: new StoredStates(this.executions),
      heartbeatMs,
      electionMs,
      requestTimeoutMs,
      // Segments must be small, because even a short tail keeps at least one.
      segmentBytes: Math.min(segmentBytes, this.tailBytes),
      fixedSizes: options.fixedSizes,
      tailBytes: this.tailBytes,
      isVolatile: features.decide("isVolatile", 1 / VOLATILE_EVERY),
      snapshotBytes: SNAPSHOT_BYTES,
      violate: (broken: Error) => this.violate(broken),
      reached: (what: string) => this.reach(what),
      tell: (id: ReplicaId, text: string) => this.tell(id, text),
    };
    const { isUpgraded = features.decide("isUpgraded", 1 / UPGRADED_EVERY) } = options;
    // Each host has its own random generator, so that events on one do not change what happens to the others.
    this.#newHost = (id) =>
      new Host(id, {
        ...hostOptions,
        random: streamOf(options.seed, `host ${id}`),
        sizes: options.sizes ? streamOf(options.sizes, `sizes ${id}`) : null,
        release: new InstalledRelease(isUpgraded ? streamOf(options.seed, `release ${id}`) : null),
      });
    this.hosts = new Map(this.ids.map((id) => [id, this.#newHost(id)]));
    for (const [id, one] of this.hosts) one.isLost = !this.founders.includes(id);
    if (witness !== undefined) this.host(witness).isWitness = true;
    this.#whole = new WholeChecks(this);
    this.#nextWhole = WHOLE_EVERY;
    this.#shadows = new ShadowRecoveries(this, options.seed);
  }

  host(id: ReplicaId): Host {
    return this.hosts.get(id)!;
  }

  /** Sets up more machines until there is one for `id`. They are not members yet. */
  provide(id: ReplicaId): void {
    for (let next = this.ids.length + 1; next <= id; next += 1) {
      this.ids = [...this.ids, next];
      this.network.add(next);
      this.hosts.set(next, Object.assign(this.#newHost(next), { isLost: true }));
    }
  }

  /** Those of `ids` that have a state. */
  holdersAmong(ids: readonly ReplicaId[]): readonly ReplicaId[] {
    return ids.filter((id) => !this.host(id).isWitness);
  }

  /** A replica that was added to the cluster starts for the first time. */
  join(id: ReplicaId, isWitness: boolean): void {
    const host = this.host(id);
    if (this.isRemoved(id) || host.isUp) return;
    host.isWitness = isWitness;
    host.isLost = false;
    host.start();
  }

  /** Whether some replica knows that `id` is not a member any more. */
  isRemoved(id: ReplicaId): boolean {
    for (const { replica } of this.hosts.values()) {
      const roster = replica?.roster ?? null;
      if (roster !== null && id < roster.nextId && !roster.members.some((member) => member.id === id))
        return true;
    }
    return false;
  }

  /** A hash of 16 hex digits over all messages sent and delivered, with their times: equal runs have equal hashes. */
  get hash(): string {
    const hex = (half: number) => (half >>> 0).toString(16).padStart(8, "0");
    return hex(this.#digestHigh) + hex(this.#digestLow);
  }

  reach(what: string): void {
    this.#reached.set(what, (this.#reached.get(what) ?? 0) + 1);
  }

  /** Everything that happened at least once, and how often. */
  get reached(): ReadonlyMap<string, number> {
    const all = new Map(this.#reached);
    for (const [kind, { atLeaders }] of this.#arrived)
      if (atLeaders > 0) all.set(`${kind} at a leader`, atLeaders);
    for (const [kind, { atFollowers }] of this.#arrived)
      if (atFollowers > 0) all.set(`${kind} at a follower`, atFollowers);
    return all;
  }

  /** Takes over the counters of an earlier world that has ended. */
  absorb(other: World): void {
    for (const [what, count] of other.reached)
      this.#reached.set(what, (this.#reached.get(what) ?? 0) + count);
    for (const half of [other.#digestLow, other.#digestHigh]) this.#mix(half, other.queue.events);
    if (other.violation !== null) this.violate(other.violation);
  }

  tell(id: ReplicaId, text: string): void {
    this.options.trace?.(this.queue.now, id, text);
  }

  violate(broken: Error): void {
    if (this.violation !== null) return;
    this.violation = broken;
    this.tell(0, `VIOLATION ${broken.message}`);
  }

  /** Runs until `end` (true time in milliseconds), until `isDone`, or until an invariant is violated. */
  async run(end: number, isDone: () => boolean = () => false): Promise<void> {
    let since = DRAIN_EVERY;
    let still = 0;
    for (;;) {
      if (since >= DRAIN_EVERY || this.queue.isStirred || this.outstanding > 0) {
        since = 0;
        this.queue.isStirred = false;
        await this.options.drain();
        const image = this.#shadows.due();
        if (image !== null) await this.#recoverShadow(image);
      }
      if (this.violation !== null || isDone()) break;
      if (this.queue.next > end) {
        await this.options.drain();
        if (this.queue.next > end) break;
      }
      const before = this.queue.now;
      this.queue.step();
      since += 1;
      if (this.queue.events >= this.#nextWhole) this.#checkWhole();
      still = this.queue.now > before + LEAST_MS ? 0 : still + 1;
      if (still > STILL_EVENTS) {
        this.violate(new AssertionFailed(`time stands still at ${this.queue.now}`));
      }
    }
    if (this.violation === null && !isDone() && end > this.queue.now) this.queue.now = end;
  }

  /**
   * No microtask of the run is pending here, so the ones that run meanwhile belong to the shadow, and they must finish.
   */
  async #recoverShadow(image: CrashImage): Promise<void> {
    let isOver = false;
    const end = () => {
      isOver = true;
    };
    this.#shadows.recover(image).then(end, (error: Error) => {
      end();
      this.violate(error);
    });
    await this.options.drain();
    if (!isOver)
      this.violate(new InvariantBroken(`staysUp: replica ${image.id} never comes to the end of its start`));
  }

  #checkWhole(): void {
    this.#nextWhole = this.queue.events + WHOLE_EVERY;
    this.#guard(() => this.#whole.check());
    for (const { isWitness, snapshotSlot } of this.hosts.values()) {
      if (isWitness && snapshotSlot > 0) this.reach("a witness keeps a snapshot");
    }
  }

  /** Checks everything, at the end of a run. */
  checkAll(): void {
    if (this.violation === null) this.#guard(() => this.#whole.checkAll());
  }

  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.violate(error as Error);
    }
  }

  /** Repairs all wires between these replicas. */
  healNetwork(among: readonly ReplicaId[] = this.ids): void {
    for (const from of among) {
      for (const to of among) if (from !== to) Object.assign(this.network.wire(from, to), GOOD_WIRE);
    }
    this.network.changed();
  }

  #mix(a: number, b: number): void {
    this.#digestLow = mixNumber(this.#digestLow, a);
    this.#digestHigh = mixNumber(mixNumber(this.#digestHigh, b), a);
  }

  #onSend(from: ReplicaId, to: readonly ReplicaId[], message: PeerMessage): void {
    const { kind } = message;
    if (kind === "genesis" || kind === "history" || kind === "bundle") return;
    if (this.options.trace !== undefined) this.tell(from, `> ${to.join(",")} ${describeMessage(message)}`);
    this.#mix(Math.floor(this.queue.now * 1000), from * 64 + to.length + kind.length * 4096);
    if (isSnapshotMessage(message)) {
      if (kind === "snapshotRequest") this.#guard(() => asksTheWrong(this.ghost, from, to, message));
      if (kind === "snapshotOffer") onOffer(this.ghost, from, message);
      return;
    }
    if (isProgramMessage(message)) return;
    if (DURABLE_KINDS.has(kind)) this.onDurableSend(from);
    if (!this.host(from).isUp) return;
    try {
      onSend(this.ghost, from, message);
    } catch (error) {
      this.violate(error as Error);
    }
  }

  #onDeliver(from: ReplicaId, to: ReplicaId, message: PeerMessage): void {
    const { kind } = message;
    if (this.options.trace !== undefined && kind !== "genesis" && kind !== "history" && kind !== "bundle") {
      this.tell(to, `< ${from} ${describeMessage(message)}`);
    }
    let arrived = this.#arrived.get(kind);
    if (arrived === undefined) {
      arrived = { atLeaders: 0, atFollowers: 0 };
      this.#arrived.set(kind, arrived);
    }
    if (this.host(to).core?.isLeading === true) arrived.atLeaders += 1;
    else arrived.atFollowers += 1;
    this.#mix(Math.floor(this.queue.now * 1000), from * 64 + to + kind.length * 4096);
    if (kind === "snapshotChunk") onChunk(this.ghost, to, message.slot);
    this.onDelivered(from, to, kind);
  }
}

/** Runs have few slots, so states are compared often. */
const DIGEST_INTERVAL = 16;

function clusterOf(ids: readonly ReplicaId[], witness: ReplicaId | undefined, alpha: number): ClusterConfig {
  return {
    token: "simulated",
    members: ids.map((id) => ({ id, address: `simulated:${id}` })),
    alpha,
    quorum: "majority",
    digestInterval: DIGEST_INTERVAL,
    ...(witness === undefined ? {} : { witness }),
  };
}
