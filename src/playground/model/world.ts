// The cluster of the playground: replicas, network and clock, all in virtual time. `next` does the next thing that is
// due, `apply` what the person asks for. The same seed and the same moves give the same run.
import { assert, unreachable } from "../../base/assert.js";
import { Random } from "../../base/random.js";
import type { Ballot, ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import { isPhase2Quorum, Memberships, majorityOf } from "../../paxos/terms/membership.js";
import { membershipsAfter } from "../../paxos/terms/membership-change.js";
import type { Message } from "../../paxos/terms/message.js";
import { encodeBatch, isNoop, sameValue, type Value } from "../../paxos/terms/value.js";
import type { Bug, LinkState, Move } from "./moves.js";
import { Replica, textOf } from "./replica.js";
import {
  ALPHA,
  type Contradiction,
  type Decision,
  type Flight,
  LEASE_TERMS,
  linkKey,
  linkOf,
  type Period,
  type Reading,
  type ReplicaView,
  type WorldView,
  type Write,
} from "./view.js";

export interface Setup {
  readonly replicas: number;
  readonly seed: number;
  /** This many slots are chosen and executed everywhere before the run begins. */
  readonly filled: number;
  /** Only the first ones vote; the others learn. Without it, all vote. */
  readonly voters?: number;
}

/** Why a step happened. */
export type Cause =
  | { readonly kind: "start" }
  | { readonly kind: "move"; readonly move: Move }
  | { readonly kind: "message"; readonly flight: Flight }
  /** The link was cut, or the receiver is down. */
  | { readonly kind: "lost"; readonly flight: Flight; readonly isAsked: boolean }
  | { readonly kind: "waits"; readonly flight: Flight }
  | { readonly kind: "timer" | "disk"; readonly at: ReplicaId }
  /** In a recorded run: what else happened, in words. */
  | { readonly kind: "note"; readonly text: string; readonly isFailure: boolean };

const NEVER = Number.POSITIVE_INFINITY;
/** A message takes 8 to 12 ms, so that the answers to a broadcast arrive one after the other. */
const TRAVEL_MS = 8;
const SPREAD_MS = 4;
const SLOWNESS = 6;
/** Messages on one connection stay in order, at least this far apart. */
const APART_MS = 0.2;
/** In one moment, a timer may go off this often. */
const MOST_TICKS = 1000;

/** The moves that happen to a replica itself. */
type ReplicaMove = Exclude<
  Move,
  { kind: "link" | "links" | "group" | "voters" | "deliver" | "lose" | "leases" | "bug" }
>;

/** What the replicas have done that is not part of their state. */
export interface Output {
  readonly sent: readonly Flight[];
  readonly writes: readonly Write[];
  readonly readings: readonly Reading[];
}

interface Due {
  readonly at: number;
  run(): Cause;
}

interface Votes {
  readonly slot: Slot;
  readonly ballot: Ballot;
  readonly value: Value;
  readonly voters: Set<ReplicaId>;
}

export class World {
  readonly #ids: readonly ReplicaId[];
  readonly #random: Random;
  readonly #replicas: readonly Replica[];
  #now = 0;
  #views: readonly ReplicaView[];
  #flights: readonly Flight[] = [];
  #nextFlight = 1;
  readonly #lastArrival = new Map<string, number>();
  #links: ReadonlyMap<string, LinkState> = new Map();
  readonly #votes = new Map<string, Votes>();
  #decisions: ReadonlyMap<Slot, Decision> = new Map();
  readonly #chosen = new Map<Slot, Value>();
  /** Everything up to this slot is chosen, and has led to these memberships. */
  #chosenUpTo: Slot;
  #memberships: Memberships;
  #periods: readonly Period[];
  #contradiction: Contradiction | null = null;
  #bugs: readonly Bug[] = [];
  readonly #sent: Flight[] = [];
  readonly #writes: Write[] = [];
  readonly #readings: Reading[] = [];
  #ticks = 0;

  constructor({ replicas, seed, filled, voters = replicas }: Setup) {
    this.#ids = Array.from({ length: replicas }, (_, i) => i + 1);
    this.#random = new Random(seed);
    const memberships = new Memberships(majorityOf(this.#ids.slice(0, voters)), ALPHA);
    this.#chosenUpTo = filled;
    this.#memberships = memberships;
    this.#periods = periodsOf(memberships);
    const around = {
      now: () => this.#now,
      send: this.#send.bind(this),
      voted: (id: ReplicaId, slot: Slot, ballot: Ballot, value: Value) =>
        this.#countVote(id, slot, ballot, value),
      wrote: (write: Write) => this.#writes.push(write),
      answered: (reading: Reading) => this.#readings.push(reading),
      hasBug: (bug: Bug) => this.#bugs.includes(bug),
    };
    const entries = Array.from({ length: filled }, (_, i) => ({ slot: i + 1, value: commandNumber(i + 1) }));
    this.#replicas = this.#ids.map((id) => new Replica(id, seed + id, memberships, entries, around));
    for (const replica of this.#replicas) replica.start(this.#peersOf(replica.id));
    this.#views = this.#replicas.map((replica) => replica.view());
  }

  /** Everything that can be seen now. */
  view(): WorldView {
    return {
      now: this.#now,
      replicas: this.#views,
      flights: this.#flights,
      links: this.#links,
      periods: this.#periods,
      decisions: this.#decisions,
      contradiction: this.#contradiction,
      bugs: this.#bugs,
      hasLeases: this.#replicas[0]!.leaseTerms !== null,
    };
  }

  /** Everything since the last call. */
  takeOutput(): Output {
    return { sent: this.#sent.splice(0), writes: this.#writes.splice(0), readings: this.#readings.splice(0) };
  }

  #replica(id: ReplicaId): Replica {
    return this.#replicas[id - 1]!;
  }

  #peersOf(id: ReplicaId): ReplicaId[] {
    return this.#ids.filter((peer) => peer !== id && linkOf({ links: this.#links }, id, peer) !== "cut");
  }

  #pairs(): [ReplicaId, ReplicaId][] {
    return this.#ids.flatMap((a) =>
      this.#ids.filter((b) => b > a).map((b): [ReplicaId, ReplicaId] => [a, b]),
    );
  }

  /** Does the next thing that is due. Returns null if nothing will ever happen by itself. */
  next(): Cause | null {
    let first: Due | null = null;
    const consider = (at: number, run: () => Cause): void => {
      if (at < (first?.at ?? NEVER)) first = { at, run };
    };
    for (const flight of this.#flights) consider(flight.arrivesAt, () => this.#arrive(flight));
    for (const replica of this.#replicas) {
      if (replica.life !== "up") continue;
      const { id } = replica;
      consider(replica.syncAt, () => this.#on(id, "disk", () => replica.sync()));
      consider(replica.flushAt, () => this.#on(id, "disk", () => replica.flush()));
      consider(replica.clock.when(replica.core!.deadline), () =>
        this.#on(id, "timer", () => replica.turn({ kind: "tick" })),
      );
    }
    const due = first as Due | null;
    if (due === null) return null;
    this.#ticks = due.at > this.#now ? 0 : this.#ticks + 1;
    assert(this.#ticks < MOST_TICKS, "time stands still");
    this.#now = Math.max(this.#now, due.at);
    return due.run();
  }

  #on(id: ReplicaId, kind: "timer" | "disk", run: () => void): Cause {
    run();
    this.#look(id);
    return { kind, at: id };
  }

  #look(id: ReplicaId): void {
    const view = this.#replica(id).view();
    this.#views = this.#views.map((before) => (before.id === id ? view : before));
  }

  #arrive(flight: Flight): Cause {
    const { from, to } = flight;
    const replica = this.#replica(to);
    const isCut = linkOf({ links: this.#links }, from, to) === "cut";
    if (replica.life === "paused" && !isCut) {
      this.#replace(flight, { ...flight, arrivesAt: NEVER });
      return { kind: "waits", flight };
    }
    this.#flights = this.#flights.filter((other) => other.id !== flight.id);
    if (isCut || replica.life === "down") return { kind: "lost", flight, isAsked: false };
    replica.receive(from, flight.message, flight.purpose);
    this.#look(to);
    return { kind: "message", flight };
  }

  #replace(flight: Flight, other: Flight): void {
    this.#flights = this.#flights.map((each) => (each.id === flight.id ? other : each));
  }

  #send(from: ReplicaId, to: readonly ReplicaId[], message: Message, purpose: Flight["purpose"]): void {
    for (const target of to) {
      const slowness = linkOf({ links: this.#links }, from, target) === "slow" ? SLOWNESS : 1;
      const travel = (TRAVEL_MS + SPREAD_MS * this.#random.next()) * slowness;
      const wire = `${from}-${target}`;
      const arrivesAt = Math.max(this.#now + travel, (this.#lastArrival.get(wire) ?? 0) + APART_MS);
      this.#lastArrival.set(wire, arrivesAt);
      const flight = {
        id: this.#nextFlight,
        from,
        to: target,
        message,
        sentAt: this.#now,
        arrivesAt,
        ...(purpose && { purpose }),
      };
      this.#nextFlight += 1;
      this.#flights = [...this.#flights, flight];
      this.#sent.push(flight);
    }
  }

  /** What nobody in the cluster can see: whether a majority has voted for a value. */
  #countVote(id: ReplicaId, slot: Slot, ballot: Ballot, value: Value): void {
    const key = `${slot}-${ballot}`;
    let votes = this.#votes.get(key);
    if (votes === undefined || !sameValue(votes.value, value)) {
      votes = { slot, ballot, value, voters: new Set() };
      this.#votes.set(key, votes);
    }
    votes.voters.add(id);
    const { first, next } = this.#memberships;
    const membership = next !== null && slot >= next.from ? next.membership : first;
    if (!isPhase2Quorum(membership, [...votes.voters])) return;
    const before = this.#chosen.get(slot);
    const text = textOf(value);
    if (before === undefined) {
      this.#chosen.set(slot, value);
      const decision = {
        text,
        isNoop: isNoop(value),
        ballot,
        voters: [...votes.voters].sort(),
        at: this.#now,
      };
      this.#decisions = new Map(this.#decisions).set(slot, decision);
      this.#followChanges();
    } else if (!sameValue(before, value)) {
      this.#contradiction ??= { slot, texts: [textOf(before), text] };
    }
  }

  #followChanges(): void {
    const before = this.#memberships;
    for (;;) {
      const value = this.#chosen.get(this.#chosenUpTo + 1);
      if (value === undefined) break;
      this.#chosenUpTo += 1;
      this.#memberships = membershipsAfter(this.#memberships, this.#chosenUpTo, value);
    }
    if (this.#memberships !== before) this.#periods = periodsOf(this.#memberships);
  }

  /** Does what the person asks for. Moves that make no sense at the moment change nothing. */
  apply(move: Move): Cause {
    switch (move.kind) {
      case "link":
        this.#setLink(move.a, move.b, move.state);
        break;
      case "links":
        for (const peer of this.#ids) if (peer !== move.at) this.#setLink(move.at, peer, move.state);
        break;
      case "group":
        for (const [a, b] of this.#pairs()) {
          this.#setLink(a, b, move.ids.includes(a) && move.ids.includes(b) ? "up" : "cut");
        }
        break;
      case "deliver":
      case "lose": {
        const flight = this.#flights.find(({ id }) => id === move.flight);
        if (flight === undefined) break;
        if (move.kind === "deliver") return this.#arrive(flight);
        this.#flights = this.#flights.filter(({ id }) => id !== flight.id);
        return { kind: "lost", flight, isAsked: true };
      }
      case "voters": {
        const leader = this.#replicas.find(({ life, core }) => life === "up" && core!.isLeading);
        if (leader === undefined || move.ids.length === 0) break;
        leader.turn({ kind: "changeMembers", membership: majorityOf(move.ids) });
        this.#look(leader.id);
        break;
      }
      case "leases":
        for (const replica of this.#replicas) {
          replica.leaseTerms = move.isOn ? LEASE_TERMS : null;
          if (replica.life === "up") replica.turn();
          this.#look(replica.id);
        }
        break;
      case "bug":
        this.#bugs = this.#bugs.filter((bug) => bug !== move.bug);
        if (move.isOn) this.#bugs = [...this.#bugs, move.bug];
        break;
      default:
        this.#moveReplica(move, this.#replica(move.at));
        this.#look(move.at);
    }
    return { kind: "move", move };
  }

  #moveReplica(move: ReplicaMove, replica: Replica): void {
    switch (move.kind) {
      case "propose":
        if (replica.life === "up") replica.propose(move.text);
        break;
      case "read":
        if (replica.life === "up")
          replica.read(Math.max(...this.#views.map(({ executedUpTo }) => executedUpTo)));
        break;
      case "clock":
        replica.clock.set(move.state, this.#now);
        break;
      case "lead":
        if (replica.life === "up") replica.lead();
        break;
      case "crash":
        // What has arrived and was not read is lost as well.
        this.#flights = this.#flights.filter(({ to, arrivesAt }) => to !== replica.id || arrivesAt !== NEVER);
        if (replica.life !== "down") replica.crash();
        break;
      case "restart":
        if (replica.life === "down") this.#restart(replica);
        break;
      case "pause":
        if (replica.life === "up") replica.pause();
        break;
      case "resume":
        if (replica.life === "paused") this.#resume(replica);
        break;
      case "disk":
        replica.setDisk(move.state);
        break;
      default:
        unreachable(move);
    }
  }

  #restart(replica: Replica): void {
    const peers = this.#peersOf(replica.id).filter((peer) => this.#replica(peer).life !== "down");
    replica.start(peers);
    for (const peer of peers) this.#connect(peer, replica.id);
  }

  #connect(id: ReplicaId, peer: ReplicaId): void {
    const replica = this.#replica(id);
    if (replica.life !== "up") return;
    replica.turn({ kind: "linkUp", peer });
    this.#look(id);
  }

  /** First the replica notices how late it is, then it reads what has arrived meanwhile. */
  #resume(replica: Replica): void {
    replica.resume();
    let arrivesAt = this.#now;
    this.#flights = this.#flights.map((flight) => {
      if (flight.to !== replica.id || flight.arrivesAt !== NEVER) return flight;
      arrivesAt += APART_MS;
      return { ...flight, arrivesAt };
    });
  }

  #setLink(a: ReplicaId, b: ReplicaId, state: LinkState): void {
    const before = linkOf({ links: this.#links }, a, b);
    const links = new Map(this.#links);
    if (state === "up") links.delete(linkKey(a, b));
    else links.set(linkKey(a, b), state);
    this.#links = links;
    if (before !== "cut" || state === "cut") return;
    if (this.#replica(a).life === "down" || this.#replica(b).life === "down") return;
    this.#connect(a, b);
    this.#connect(b, a);
  }
}

function periodsOf({ first, firstFrom, next }: Memberships): readonly Period[] {
  const periods = [{ from: firstFrom, voters: first.voters }];
  return next === null ? periods : [...periods, { from: next.from, voters: next.membership.voters }];
}

/** What fills the log before a run begins: each command counts one up. */
function commandNumber(number: number): Value {
  const payload = Uint8Array.of("+".charCodeAt(0), "1".charCodeAt(0));
  return encodeBatch([{ origin: 1, incarnation: 0, number, settled: number - 1, payload }]);
}
