// A seeded random walk: any message may be delivered, lost, duplicated or late, replicas crash between any two writes,
// links break, leaders are deposed and may not notice, and callers propose and read. Then everything heals (E2).

import { ballotAbove, type ReplicaId } from "../../src/paxos/terms/ballot.js";
import { type Membership, majorityOf, withWitness } from "../../src/paxos/terms/membership.js";
import type { CoreSizes } from "../../src/paxos/terms/sizes.js";
import { sameValue } from "../../src/paxos/terms/value.js";
import { Cluster } from "../../test/core/cluster.js";
import { Dice, streamOf } from "../dice.js";
import type { Ghost } from "../sim/observer/ghost.js";
import { drawReplicaSizes } from "../sizes.js";
import { type Asked, healForGood, kill, lifeOf } from "./walk-healing.js";
import { HiddenEnds } from "./walk-hidden-ends.js";
import { Moves } from "./walk-members.js";
import { Rot } from "./walk-rot.js";
import { type Log, Traffic } from "./walk-traffic.js";

export interface WalkOptions {
  readonly seed: number;
  /** The voters at the start. */
  readonly replicas: number;
  /** More replicas. If there are any, the members change. */
  readonly learners?: number;
  readonly steps: number;
  /** Collects one line per event. */
  readonly trace?: string[];
}

/** The walk of a seed. Most clusters have three replicas, because coincidences are most likely there. */
export function walkOf(seed: number): WalkOptions {
  return { seed, replicas: [3, 3, 5, 3, 4][seed % 5]!, steps: 300 + (seed % 4) * 200 };
}

/** A walk in which the members change. */
export function changingWalkOf(seed: number): WalkOptions {
  return { ...walkOf(seed), replicas: [3, 1, 3, 2][seed % 4]!, learners: [1, 2, 3][seed % 3]! };
}

/**
 * How much more often than usual some things happen in a walk. If each is frequent in some walks, more of them
 * coincide.
 */
const SWARM = [0, 1, 2, 6];

/** In some clusters, one replica is a witness. Its own dice leave everything else in the walk as it is. */
function witnessOf(seed: number, replicas: number): ReplicaId | undefined {
  const random = streamOf(seed, "witness");
  return replicas >= 3 && random.below(4) === 0 ? 1 + random.below(replicas) : undefined;
}

/** In most walks, promises and values are split into small parts. */
function sizesOf(seed: number): CoreSizes | undefined {
  const random = streamOf(seed, "sizes");
  return random.below(4) > 0 ? drawReplicaSizes(random) : undefined;
}

class Walk {
  readonly cluster: Cluster;
  readonly random: Dice;
  readonly traffic: Traffic;
  readonly log: Log;
  readonly asked: Asked[] = [];
  readonly rot: Rot;
  readonly hiddenEnds: HiddenEnds;
  readonly moves: Moves;
  /** The largest number of milliseconds between two steps. */
  readonly hurry: number;
  /** The replicas that usually compete for leadership, so that the same ones lead again and again. */
  readonly rivals: readonly ReplicaId[];
  /** What may happen, and how often in this walk. */
  readonly steps: readonly (readonly [weight: number, take: () => void])[];
  readonly total: number;

  constructor(options: WalkOptions) {
    const { replicas, learners = 0, seed, trace } = options;
    this.random = new Dice(seed);
    const alpha = [2, 3, 64][this.random.below(3)]!;
    const membership = withWitness(this.#membership(replicas), witnessOf(seed, replicas));
    this.cluster = new Cluster({ replicas, learners, seed, alpha, membership, sizes: sizesOf(seed) });
    this.log = (line) => trace?.push(`${this.cluster.now} ${line()}`);
    this.traffic = new Traffic(this.cluster, this.random, this.log);
    this.rot = new Rot(this.cluster, seed);
    this.hiddenEnds = new HiddenEnds(this.cluster, seed, this.log);
    this.moves = new Moves(this.cluster, seed, this.hiddenEnds.victims, this.log);
    this.hurry = [20, 60, 600][this.random.below(3)]!;
    this.rivals = [1 + this.random.below(replicas), 1 + this.random.below(replicas)];
    this.steps = this.#draw();
    this.total = this.steps.reduce((sum, [weight]) => sum + weight, 0);
  }

  /** Usually majorities, sometimes the smallest quorums that still intersect. */
  #membership(replicas: number): Membership {
    const majority = majorityOf(Array.from({ length: replicas }, (_, i) => i + 1));
    if (this.random.below(4) > 0) return majority;
    const phase2 = 1 + this.random.below(replicas);
    return { voters: majority.voters, phase1: replicas + 1 - phase2, phase2 };
  }

  #draw(): [number, () => void][] {
    const { traffic, random } = this;
    const often = (choice: string, weight: number) => weight * random.choose(choice, SWARM);
    const crashes = random.choose("crashes", [0, 1, 2]);
    const cuts = random.choose("cuts", [0, 1, 2]);
    return [
      [40, () => this.#move()],
      [21, () => this.#sync()],
      [4, () => this.#tick()],
      [8, () => this.#ask()],
      [2, () => this.#restart()],
      [often("huddles", 3), () => traffic.huddle(this.cluster.ids, new Set())],
      [often("partialHuddles", 3), () => traffic.huddle(this.#some(), traffic.someKinds())],
      [often("coups", 8), () => this.#coup()],
      [often("lateMessages", 6), () => traffic.comeLate()],
      [often("timeouts", 2), () => this.#stand()],
      [often("dreams", 1), () => this.#dream()],
      [often("bursts", 1), () => this.#burst()],
      [often("compactions", 1), () => this.#compact()],
      [often("installs", 1), () => this.#install()],
      [often("transfers", 0.6), () => this.#transfer()],
      [often("healings", 0.4), () => this.#heal()],
      [2 * crashes, () => this.#crash()],
      [cuts, () => this.#cut()],
      [cuts, () => this.#hush()],
    ];
  }

  step(): void {
    this.rot.tell();
    this.hiddenEnds.strike();
    this.moves.move();
    let dice = this.random.next() * this.total;
    for (const [weight, take] of this.steps) {
      dice -= weight;
      if (dice >= 0) continue;
      take();
      return;
    }
  }

  #anyOf(ids: readonly ReplicaId[]): ReplicaId {
    return ids.length === 0 ? 0 : ids[this.random.below(ids.length)]!;
  }

  #anyone(isUp: boolean): ReplicaId {
    return this.#anyOf(this.cluster.ids.filter((id) => (this.cluster.replica(id).core !== null) === isUp));
  }

  #leaderOrAnyone(share: number): ReplicaId {
    const { leaders } = this.cluster;
    return leaders.length > 0 && this.random.next() < share ? this.#anyOf(leaders) : this.#anyone(true);
  }

  #some(): ReplicaId[] {
    return this.cluster.ids.filter(() => this.random.next() < 0.6);
  }

  #move(): void {
    if (!this.traffic.move()) this.#tick();
  }

  #sync(): void {
    const id = this.#anyone(true);
    if (id === 0) return;
    const { waiting } = this.cluster.replica(id);
    if (waiting.length === 0) return;
    const { turn } =
      waiting[this.random.next() < 0.7 ? waiting.length - 1 : this.random.below(waiting.length)]!;
    this.log(() => `sync ${id} up to turn ${turn}`);
    this.cluster.sync(id, turn);
  }

  #burst(): void {
    const id = this.#anyone(true);
    if (id !== 0) this.traffic.burst(id);
  }

  // --- time ---

  /** Lets time pass, for all replicas or only for `id`: safety does not depend on clocks. */
  #pass(ms: number, id: ReplicaId): void {
    const { cluster } = this;
    const isForAll = this.random.next() < 0.5;
    cluster.now += ms;
    for (const other of cluster.ids) {
      const passes = other === id || (isForAll && !this.traffic.dreaming.has(other));
      if (!passes) cluster.replica(other).lag += ms;
    }
  }

  #passToDeadline(id: ReplicaId): void {
    const { cluster } = this;
    const left = cluster.core(id).deadline - (cluster.now - cluster.replica(id).lag);
    if (Number.isFinite(left)) this.#pass(Math.max(0, left), id);
  }

  #tick(): void {
    const id = this.#anyone(true);
    if (id === 0) return;
    const dice = this.random.next();
    if (dice < 0.3) this.#pass(this.random.below(this.hurry), id);
    else if (dice < 0.6) this.#passToDeadline(id);
    this.log(() => `tick ${id}`);
    this.cluster.step(id, { kind: "tick" });
  }

  /** One replica hears no leader for so long that it canvasses. */
  #stand(): void {
    const { cluster } = this;
    const id = this.#anyone(true);
    if (id === 0 || cluster.core(id).isLeading) return;
    this.log(() => `${id} times out`);
    for (let i = 0; i < 4 && cluster.core(id).state.election.canvass === null; i += 1) {
      this.#passToDeadline(id);
      cluster.step(id, { kind: "tick" });
    }
  }

  // --- callers ---

  #ask(): void {
    const id = this.#leaderOrAnyone(0.6);
    if (id === 0) return;
    if (this.random.next() < 0.3) {
      this.log(() => `read at ${id}`);
      this.asked.push({ ...lifeOf(this.cluster, id), text: null, read: this.cluster.read(id) });
      return;
    }
    const text = `c${this.asked.length + 1}`;
    this.log(() => `propose ${text} at ${id}`);
    this.asked.push({ ...lifeOf(this.cluster, id), text, read: 0 });
    this.cluster.propose(id, text);
  }

  // --- snapshots ---

  #compact(): void {
    const id = this.#anyone(true);
    if (id === 0) return;
    const { chosenUpTo, compactedUpTo } = this.cluster.replica(id).disk;
    const upTo = compactedUpTo + this.random.below(chosenUpTo - compactedUpTo + 1);
    this.log(() => `compact ${id} up to ${upTo}`);
    this.cluster.compact(id, upTo);
  }

  /**
   * Installs a snapshot that was offered, or one that was fetched before the replica led. In the second case usually at
   * a leader that does not know the newest values.
   */
  #install(): void {
    const { cluster } = this;
    let id = this.#anyOf([...cluster.offers.keys()]);
    if (this.random.next() < 0.5) {
      id = this.#leaderOrAnyone(0.8);
      const ahead = cluster.ids.map((peer) => cluster.replica(peer).executed);
      const longest = ahead.reduce((a, b) => (a.length > b.length ? a : b));
      if (id !== 0) cluster.offers.set(id, { state: [...longest], at: cluster.now });
    }
    if (id === 0) return;
    this.log(() => `install at ${id}`);
    cluster.install(id);
  }

  // --- leaders ---

  #transfer(): void {
    const id = this.cluster.leaders[0];
    if (id === undefined) return;
    const to = this.random.below(this.cluster.ids.length + 1);
    if (to === id) return;
    this.log(() => `transfer ${id} to ${to}`);
    this.cluster.step(id, { kind: "transfer", to });
  }

  /**
   * Some replica prepares, whoever leads. Leaders overlap, and there are many ballots (P1 matters only for liveness).
   */
  #coup(): void {
    const { cluster, random } = this;
    const waiting = this.rivals.filter((rival) => cluster.replica(rival).core?.isLeading === false);
    const id = waiting.length > 0 && random.next() < 0.6 ? waiting[0]! : this.#anyone(true);
    if (id === 0) return;
    const from = this.#anyOf(cluster.ids.filter((peer) => peer !== id));
    const core = cluster.core(id);
    const ballot = ballotAbove(Math.max(core.promised, core.state.election.leaderBallot), from);
    this.log(() => `coup of ${id}`);
    const deposed = cluster.leaders.filter((leader) => leader !== id);
    cluster.step(id, { kind: "message", from, message: { kind: "transfer", ballot, to: id } });
    if (random.next() < 0.5) return;
    // It succeeds without the former leaders noticing.
    const friends = cluster.ids.filter((peer) => !deposed.includes(peer) && random.next() < 0.8);
    if (!friends.includes(id)) friends.push(id);
    if (random.next() < 0.4) for (const leader of deposed) this.traffic.dreaming.add(leader);
    this.traffic.huddle(friends, new Set());
    if (random.next() < 0.5) this.#ask();
    if (random.next() < 0.5) this.traffic.huddle(friends, this.traffic.someKinds());
  }

  /** A replica, usually a leader, begins or stops living in the past. */
  #dream(): void {
    const id = this.#leaderOrAnyone(1);
    if (id === 0) return;
    const isAwake = !this.traffic.dreaming.delete(id);
    if (isAwake) this.traffic.dreaming.add(id);
    this.log(() => `${id} ${isAwake ? "dreams" : "wakes"}`);
  }

  // --- faults ---

  #crash(): void {
    const id = this.#leaderOrAnyone(0.4);
    if (id !== 0) kill(this, id);
  }

  #restart(): void {
    const id = this.#anyone(false);
    if (id === 0) return;
    this.log(() => `restart ${id}`);
    this.cluster.restart(id);
  }

  #heal(): void {
    this.log(() => "heal");
    this.traffic.heal();
  }

  #cut(): void {
    const a = this.#anyOf(this.cluster.ids);
    const b = this.#anyOf(this.cluster.ids);
    if (a === b) return;
    const link = this.random.next() < 0.5 ? "silent" : "closed";
    this.log(() => `cut ${a}-${b} ${link}`);
    this.cluster.setLink(a, b, link);
  }

  /** Blocks or unblocks one direction between two replicas. */
  #hush(): void {
    const { ids } = this.cluster;
    const from = this.#anyOf(ids);
    const to = this.#anyOf(ids);
    const direction = `${from} ${to}`;
    const isMute = this.traffic.mute.delete(direction);
    if (!isMute) this.traffic.mute.add(direction);
    this.log(() => `${from} to ${to} is ${isMute ? "heard" : "mute"}`);
  }
}

/** How much happened in a walk. If nothing happens, the walk has tested nothing. */
export interface Reached {
  chosen: number;
  ballots: number;
  reads: number;
  /** Slots with votes for two different values. */
  contested: number;
  /** How many logs lost their ends, in some walks, and how often free slots healed from that. */
  strikes: number;
  voids: number;
  /**
   * How many replicas were fenced, in the few walks with differing states; some of them only while everything heals.
   */
  fences: number;
  /** How often the members have changed. */
  changes: number;
}

function reached(ghost: Ghost, strikes: number): Omit<Reached, "fences"> {
  let contested = 0;
  for (const [, ballots] of ghost.proposed) {
    const [first, ...others] = [...ballots].map(([, value]) => value);
    if (others.some((value) => !sameValue(value, first!))) contested += 1;
  }
  const chosen = ghost.chosen.size;
  const ballots = ghost.ballotLife.size;
  const reads = ghost.reads.size;
  const { changes } = ghost.memberships;
  return { chosen, ballots, reads, contested, strikes, voids: ghost.voids, changes };
}

/** Runs one walk. Throws at the first violation. */
export function walk(options: WalkOptions): Reached {
  const it = new Walk(options);
  for (let i = 0; i < options.steps; i += 1) it.step();
  const sum = reached(it.cluster.ghost, it.hiddenEnds.strikes);
  healForGood(it);
  return { ...sum, fences: it.rot.fences };
}
