// A healed core and the demands on it: who leads, whether all replicas are up to date, and client operations at its
// replicas. A demand that is not met is a violation, unless the data is proved to be beyond repair. In that case the
// run ends, and still counts.
import { LAST_SLOT, type ReplicaId, replicaOf } from "../../../src/paxos/terms/ballot.js";
import type { Recorded } from "../observer/execution-order.js";
import { InvariantBroken } from "../observer/ghost.js";
import { dividedAfter } from "../observer/told-digests.js";
import type { Client } from "../world/client.js";
import type { Host } from "../world/host.js";
import type { Requests } from "../world/requests.js";
import type { WatchingClient } from "../world/watching-client.js";
import type { World } from "../world/world.js";
import { beyondRepair } from "./beyond-repair.js";
import { useLease } from "./lease-use.js";

/** How often a condition is checked, in virtual milliseconds. */
const LOOK_MS = 0.5;
/** A client whose operation failed tries again after this time. */
const AGAIN_MS = 50;
/** A voter at its limit of votes must catch up first (P9). A witness begins with that at its next look (W3). */
const DECLINING_MS = 2500;

function isCovering({ core }: Host): boolean {
  return core?.paxos.state.acceptor.isFaulty(LAST_SLOT) === false;
}

export class HealedCore {
  readonly world: World;
  /** A member that starts for the first time after the healing may be added. */
  ids: readonly ReplicaId[];
  readonly #clients: readonly Client[];
  readonly #history: readonly Recorded[];
  readonly #requests: Requests;
  readonly #watching: readonly WatchingClient[];
  /** The data is beyond repair, so nothing more can be demanded. */
  isExcused: boolean;
  /** Every demand gets this much more time, because a grant of a leader lease may have to end first. */
  patienceMs: number;
  /** How often damage in free slots had been healed when the current probe began. */
  #voids: number;

  constructor(
    world: World,
    ids: readonly ReplicaId[],
    clients: readonly Client[],
    history: readonly Recorded[],
    requests: Requests,
    watching: readonly WatchingClient[],
  ) {
    this.world = world;
    this.ids = ids;
    this.#clients = clients;
    this.#history = history;
    this.#requests = requests;
    this.#watching = watching;
    this.isExcused = false;
    this.patienceMs = world.longestGrantMs;
    this.#voids = 0;
  }

  /**
   * The replicas of the core, without those whose disk turned out to be damaged beyond what a replica can repair alone,
   * and those that were removed.
   */
  get hosts(): Host[] {
    const hosts = this.ids.map((id) => this.world.host(id)).filter((host) => !host.isLost);
    return this.world.changesMembers ? hosts.filter(({ id }) => !this.world.isRemoved(id)) : hosts;
  }

  /** The hosts with a state, which serve clients: all but the witness. */
  get holders(): Host[] {
    return this.hosts.filter(({ isWitness }) => !isWitness);
  }

  /** Those of `hosts` whose votes count: all but the learners. */
  votersAmong(hosts: readonly Host[]): Host[] {
    const { voters } = this.world.ghost.memberships.newest.membership;
    return hosts.filter(({ id }) => voters.includes(id));
  }

  /** Those of `hosts` that can lead: the voters with a state (E6, W1). */
  candidatesAmong(hosts: readonly Host[]): Host[] {
    return this.votersAmong(hosts).filter(({ isWitness }) => !isWitness);
  }

  get isOver(): boolean {
    return this.isExcused || this.world.violation !== null;
  }

  /** Starts a probe and names it, for the trace and the summary of a campaign. */
  begin(what: string): void {
    this.#voids = this.world.ghost.voids;
    this.world.reach(`probe ${what}`);
    this.world.tell(0, `probe: ${what}`);
  }

  othersThan(host: Host): Host[] {
    return this.hosts.filter((other) => other !== host);
  }

  /**
   * Whether `hosts` can elect one of them as leader. A replica whose disk may have lost a vote in any slot (A4) covers
   * no free slot, so its promise does not count (P3) until a leader helps it (A8).
   */
  isQuorum(hosts: readonly Host[]): boolean {
    const { phase1 } = this.world.ghost.memberships.newest.membership;
    return (
      this.votersAmong(hosts).filter(isCovering).length >= phase1 && this.candidatesAmong(hosts).length > 0
    );
  }

  /** Every voter counts in elections. */
  get isSound(): boolean {
    return this.votersAmong(this.hosts).every(isCovering);
  }

  fail(text: string): void {
    if (this.isOver) return;
    const reason = this.#excuse();
    if (reason === null) {
      this.world.violate(new InvariantBroken(`progress: ${text}`));
      return;
    }
    this.isExcused = true;
    this.world.reach("beyond repair");
    this.world.tell(0, `beyond repair: ${text}: ${reason}`);
  }

  /** Why no replica of the core can recover everything from those that it reaches; null: one of them can. */
  #excuse(): string | null {
    const { network, ghost } = this.world;
    const isOpen = (a: ReplicaId, b: ReplicaId) => !network.wire(a, b).blocked && !network.wire(b, a).blocked;
    // A replica that a probe has killed is no excuse: the others are enough.
    const there = this.ids.filter((id) => this.world.host(id).isUp || this.world.host(id).isLost);
    const slot = dividedAfter(this.world.ghost);
    if (slot > 0)
      return `no majority has the same state after slot ${slot}, and nobody can tell whose is right`;
    let excuse: string | null = null;
    for (const id of there) {
      const reached = there.filter((peer) => peer === id || isOpen(id, peer));
      const { voters, phase1 } = ghost.memberships.newest.membership;
      if (reached.filter((peer) => voters.includes(peer)).length < phase1) continue;
      excuse = beyondRepair(this.world, reached);
      if (excuse === null) return null;
    }
    return excuse;
  }

  /** Lets time pass until `isDone` or `end`. Returns whether it is done and the run is not over. */
  async until(end: number, isDone: () => boolean): Promise<boolean> {
    const { world } = this;
    let next = 0;
    let done = false;
    await world.run(end, () => {
      if (world.queue.now >= next) {
        next = world.queue.now + LOOK_MS;
        done = isDone();
      }
      return done || this.isOver;
    });
    return !this.isOver && (done || isDone());
  }

  /** Like `until`, but fails with the text of `demand` if it is not done by `end`. */
  async demand(end: number, isDone: () => boolean, demand: () => string): Promise<boolean> {
    if (await this.#untilPatienceEnds(end, isDone)) return true;
    this.fail(demand());
    return false;
  }

  async #untilPatienceEnds(end: number, isDone: () => boolean): Promise<boolean> {
    let hasDeclined = false;
    const look = (): boolean => {
      hasDeclined ||= this.ids.some((id) => this.world.host(id).core?.declinesVotes === true);
      return isDone();
    };
    if (await this.until(end + this.patienceMs, look)) return true;
    return hasDeclined && this.until(end + this.patienceMs + DECLINING_MS, isDone);
  }

  /**
   * All replicas are connected to each other and know it. (A link that breaks and is made again quickly is reported to
   * no one.)
   */
  get isLinked(): boolean {
    const { network } = this.world;
    const ids = this.hosts.map(({ id }) => id);
    return this.hosts.every(({ id, core }) => {
      const isKnown = (peer: ReplicaId) => core?.paxos.state.election.linked.has(peer) === true;
      return ids.every((peer) => peer === id || (network.isLinked(id, peer) && isKnown(peer)));
    });
  }

  /**
   * The leader, if all replicas of the core agree on it; otherwise null. A witness does not canvass, so it need not
   * know of a leader outside the core.
   */
  get leader(): Host | null {
    const leader = this.holders[0]?.core?.leader ?? 0;
    const agrees = ({ core, isWitness }: Host): boolean =>
      core?.leader === leader || (isWitness && core?.leader === 0 && !this.ids.includes(leader));
    if (leader === 0 || !this.hosts.every(agrees)) return null;
    const host = this.world.host(leader);
    return host.core?.isLeading === true ? host : null;
  }

  /** All have executed everything that is chosen, have disk space, and know that a quorum has. */
  get isLevel(): boolean {
    const all = this.holders.map(({ replica }) => replica?.status());
    const first = all[0];
    if (first === undefined || first.appliedUpTo !== first.chosenUpTo) return false;
    if (all.some((one) => one?.isOutOfSpace)) return false;
    if (this.hosts.some(({ core }) => core?.paxos.state.diskSpace.isQuorumFull)) return false;
    return all.every((one) => one?.appliedUpTo === first.appliedUpTo && one.chosenUpTo === first.chosenUpTo);
  }

  get levels(): string {
    const shown = this.hosts.map(({ id, replica, core }) => {
      if (replica === null) return `${id} is down`;
      const { appliedUpTo, chosenUpTo } = replica.status();
      return `${id} has ${appliedUpTo} of ${chosenUpTo}, follows ${core?.leader ?? 0}`;
    });
    return shown.join(", ");
  }

  /** What the replicas still have in progress; "": nothing. */
  get unfinished(): string {
    for (const { id, core } of this.holders) {
      if (core === null) return `replica ${id} has not begun`;
      const { forwarding, reads, proposer, catchUp, learner, told } = core.paxos.state;
      if (forwarding.pending.size > 0) return `replica ${id} has ${forwarding.pending.size} commands pending`;
      if (reads.open.size > 0) return `replica ${id} has ${reads.open.size} reads open`;
      if (proposer.inFlight.size > 0)
        return `replica ${id} has ${proposer.inFlight.size} proposals in flight`;
      if (proposer.isWaiting || told.length > 0 || reads.waiting.length > 0)
        return `replica ${id} has a queue`;
      if (learner.above.size > 0 || catchUp.isBehind(learner.chosenUpTo)) return `replica ${id} has a hole`;
    }
    return "";
  }

  /** Calls `done` when `answer` settles, with "" or the error. Never calls it if the process dies first. */
  follow(host: Host, answer: Promise<unknown>, done: (error: string) => void): void {
    const { replica } = host;
    host.await(1);
    const end = (error: string) => {
      if (host.replica === replica) host.await(-1);
      done(error);
    };
    answer.then(
      () => end(""),
      (error: Error) => end(error.message),
    );
  }

  /** The clients that watch use only this core from now on, and take everything that they get. */
  settleWatches(): void {
    for (const client of this.#watching) client.settle(this.hosts);
  }

  /** The clients that watch and do not have all changes yet; "": there are none. */
  get lateWatches(): string {
    const late = this.#watching.filter(({ isUpToDate }) => !isUpToDate);
    return late.map(({ description }) => description).join(", ");
  }

  get areClientsIdle(): boolean {
    return this.#clients.every(({ isIdle }) => isIdle);
  }

  /** Clients stop waiting for replicas outside the core; the outcome of those operations stays unknown. */
  forgetOthers(): void {
    const replicas = this.hosts.map(({ replica }) => replica);
    for (const client of this.#clients) client.waitOnlyFor(replicas);
  }

  /** Each client sends one request; the clients are spread over `at`. Returns the recorded operations. */
  ask(at: readonly Host[]): readonly Recorded[] {
    const from = this.#history.length;
    const up = at.filter(({ isServer }) => isServer);
    // With more replicas than clients, the replicas take turns.
    const first = up.length > this.#clients.length ? from : 0;
    if (up.length > 0) {
      for (const [i, client] of this.#clients.entries())
        client.ask(up[(first + i) % up.length]!, this.#requests.next());
    }
    return this.#history.slice(from);
  }

  /** Each client sends one put; the clients are spread over `at`. */
  put(at: readonly Host[]): void {
    for (const [i, client] of this.#clients.entries()) client.ask(at[i % at.length]!, this.#requests.put());
  }

  /** Each client sends one request to the same replica, with enough time in between that each gets its own slot. */
  async askApart(at: Host, ms: number): Promise<void> {
    for (const client of this.#clients) {
      if (at.isUp) client.ask(at, this.#requests.next());
      await this.until(this.world.queue.now + ms, () => false);
    }
  }

  /** Sends requests to `at`. All must succeed at the first attempt, within `ms`. */
  async mustDo(at: readonly Host[], ms: number, what: string): Promise<boolean> {
    const undone = await this.#ask(at, this.world.queue.now + ms, what);
    if (undone !== "") this.fail(undone);
    return !this.isOver;
  }

  /** A new lease is renewed at each of `at` that serves clients, which must tell its time too, all within `ms`. */
  async mustRenew(at: readonly Host[], ms: number, what: string): Promise<boolean> {
    const { world } = this;
    const servers = at.filter(({ isServer }) => isServer);
    if (servers.length === 0 || this.isOver) return !this.isOver;
    const use = useLease(world, servers);
    // The answers come from promises at other replicas, too.
    world.outstanding += 1;
    await this.#untilPatienceEnds(world.queue.now + ms, () => use.isOver);
    world.outstanding -= 1;
    if (use.undone !== "") this.fail(`${what}: ${use.undone} within ${Math.round(ms)} ms; ${this.levels}`);
    return !this.isOver;
  }

  /** Like `mustDo`, for a core with bad links: clients whose operations failed send new ones until `ms` are over. */
  async mustDoInTheEnd(at: readonly Host[], ms: number, what: string): Promise<boolean> {
    const { queue } = this.world;
    const end = queue.now + ms;
    for (;;) {
      const undone = await this.#ask(at, end, what);
      if (undone === "" || this.isOver) return !this.isOver;
      if (queue.now + AGAIN_MS >= end) {
        this.fail(undone);
        return false;
      }
      await this.until(queue.now + AGAIN_MS, () => false);
    }
  }

  /** Sends requests to `at` and returns what is wrong at `end`, or "". */
  async #ask(at: readonly Host[], end: number, what: string): Promise<string> {
    const { queue } = this.world;
    const ms = Math.round(end - queue.now);
    const asked = this.ask(at);
    const isDone = () => this.areClientsIdle;
    await this.demand(end, isDone, () => `${what}: not done after ${ms} ms; ${this.levels}`);
    const undone = asked.filter(({ outcome }) => outcome.kind !== "ok").length;
    return undone === 0 ? "" : `${what}: ${undone} of ${asked.length} operations failed; ${this.levels}`;
  }

  /** Within `ms`, the core must have a leader and all its links, be up to date, and have nothing in progress. */
  levelAgain(what: string, ms: number): Promise<boolean> {
    const isDone = () => this.leader !== null && this.isLinked && this.isLevel && this.unfinished === "";
    const end = this.world.queue.now + ms;
    return this.demand(end, isDone, () => `${what}: ${this.unfinished}; ${this.levels}`);
  }

  keeps(ballot: number, what: string): void {
    if (!this.isKept(ballot, this.leader)) this.fail(`${what} changes the leader: ${this.levels}`);
  }

  /**
   * Whether `leader` still leads at the same ballot. It may take a new ballot if a replica asked for one because its
   * disk is damaged (A8).
   */
  isKept(ballot: number, leader: Host | null): boolean {
    if (leader?.core?.ballot === ballot) return true;
    const isAsked = this.world.ghost.voids > this.#voids || !this.isSound;
    return isAsked && (leader === null || leader.id === replicaOf(ballot));
  }
}
