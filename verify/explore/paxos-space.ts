// Explores every interleaving of a small Multi-Paxos cluster. A message that was sent can be delivered at any time, any
// number of times, or never, which covers loss, duplicates and any order. A state consists of two numbers per replica,
// for its own state and for the set of messages that it has sent. The core runs only once for each replica state and
// event.
import { type Ballot, ballotOf, NO_BALLOT, type ReplicaId, type Slot } from "../../src/paxos/terms/ballot.js";
import { Memberships, membershipOf, withWitness } from "../../src/paxos/terms/membership.js";
import { encodeChange } from "../../src/paxos/terms/membership-change.js";
import type { PromiseMessage } from "../../src/paxos/terms/message.js";
import type { QuorumSizes } from "../../src/paxos/terms/quorum-sizes.js";
import { describeMessage } from "../sim/observer/describe-message.js";
import { type Chosen, ChosenValues } from "./chosen-values.js";
import { Interner, PairMap } from "./interner.js";
import { MessageSets } from "./message-sets.js";
import {
  assembleGhost,
  dependsOnOthers,
  type Observation,
  observe,
  type Surroundings,
} from "./replica-ghost.js";
import { Act, changeTo, commandText, ReplicaLife } from "./replica-life.js";
import type { Space } from "./search.js";
import { guarded } from "./search.js";
import { Fingerprint, StateTable } from "./state-table.js";

export interface PaxosConfiguration {
  readonly replicas: number;
  /** Replicas 1 to `candidates` may become leader; the others only accept and learn. */
  readonly candidates: number;
  /** How many times a replica may try to become leader, in total; each attempt uses a ballot. */
  readonly ballots: number;
  /** Commands are proposed in the slots up to this one. */
  readonly slots: Slot;
  /** 0 or 1: any one replica may crash and restart once. */
  readonly crashes: number;
  /** After the crash, the end of its log is damaged, which may hide a vote in any slot (A4, A8). */
  readonly mayHide?: boolean;
  /**
   * What is proposed in slot 1 is that other replicas vote from slot 2 on. Without it, all of them vote on everything.
   */
  readonly change?: { readonly from: readonly ReplicaId[]; readonly to: readonly ReplicaId[] };
  /** Without it, quorums are majorities. */
  readonly quorums?: QuorumSizes;
  /** This replica is a witness, so it must not be a candidate. */
  readonly witness?: ReplicaId;
  /** A replica with this many votes declines further ones (P9). Alpha is then 1, or it would decline none. */
  readonly maxVotes?: number;
  /** Each command is forwarded by a follower, to which the leader sends its own vote (L7). */
  readonly hasCallers?: boolean;
}

const SYNC = 0;
const CRASH = 1;
const PROPOSE = 2;
const WAIT = 3;
/** A crash after which the end of the log is unreadable. */
const CRASH_HIDDEN = 14;
/**
 * Only in the first state: chooses the replica that may crash, so that the others need not be prepared to lose
 * anything.
 */
const MORTAL = 15;
/** Events from here on: try to become leader, after this many ballots were used. */
const TAKE_OVER = 4;
/** From here on, events are message numbers. */
const MESSAGES = 16;
const EVENTS = 2 ** 26;
/** The number of a transition that changes nothing. */
const NOTHING = 0;
/** Stands for the replica that may crash if there is none. */
const NOBODY = -1;
const UNDECIDED = -2;

/** What an event does to a replica in a certain state. */
interface Transition {
  readonly before: number;
  readonly after: number;
  /** The number of the set of messages that it sends. */
  readonly sent: number;
  /** What must be checked wherever the transition happens; empty if checking it once is enough. */
  readonly seen: readonly Observation[];
  /** Whether it proposes values, which depends on the promises of others. */
  readonly proposes: boolean;
}

export class PaxosSpace implements Space {
  readonly width: number;
  readonly next: Int32Array;
  readonly #options: PaxosConfiguration;
  readonly #memberships: Memberships;
  readonly #lives = new Interner<ReplicaLife>();
  /** For each replica state, the number of its durable votes. */
  readonly #votesOf: number[] = [];
  readonly #sets: MessageSets;
  readonly #deliveriesOf = new PairMap();
  readonly #deliveryLists: Int32Array[] = [];
  readonly #answers = new PairMap();
  readonly #liveOf = new PairMap();
  readonly #liveSets = new Interner<null>();
  readonly #transitions: Transition[] = [];
  readonly #transitionOf = new PairMap();
  readonly #chosen: ChosenValues;
  readonly #met: Int32Array;
  readonly #checked = new StateTable();
  readonly #checking = new Fingerprint();

  constructor(options: PaxosConfiguration) {
    this.#options = options;
    this.width = 2 * options.replicas + 2;
    this.next = new Int32Array(this.width);
    const ids = Array.from({ length: options.replicas }, (_, at) => at + 1);
    const { change, slots, quorums = "majority", witness } = options;
    this.#memberships = new Memberships(
      withWitness(membershipOf(change?.from ?? ids, quorums), witness),
      change === undefined && options.maxVotes === undefined ? 64 : 1,
    );
    this.#sets = new MessageSets(options.replicas);
    this.#met = new Int32Array(options.replicas);
    const commands: string[] = [];
    for (const id of ids) {
      for (let life = 1; life <= options.crashes + 1; life += 1) {
        for (let number = 1; number <= slots * options.ballots; number += 1) {
          commands.push(commandText(id, life, number));
        }
      }
    }
    this.#chosen = new ChosenValues(this.#memberships, commands, encodeChange(changeTo(change?.to ?? ids)));
    // The transition with the number `NOTHING` is never used.
    this.#transitions.push({ before: -1, after: -1, sent: 0, seen: [], proposes: false });
  }

  /** How many replica states, message sets and transitions there are, as text. */
  get sizes(): string {
    const lives = `${this.#lives.values.length} replica states`;
    const sets = `${this.#sets.messages} messages in ${this.#sets.count} sets`;
    return `${lives}, ${sets}, ${this.#transitions.length} transitions, ${this.#checked.size} checks`;
  }

  /** The number of the state of replica `at + 1`. */
  lifeNumberIn(state: Int32Array, at: number): number {
    return state[2 * at]!;
  }

  lifeIn(state: Int32Array, at: number): ReplicaLife {
    return this.#lives.values[this.lifeNumberIn(state, at)]!;
  }

  start(): void {
    const { replicas } = this.#options;
    for (let at = 0; at < replicas; at += 1) {
      this.next[2 * at] = this.#lifeId(new ReplicaLife(at + 1, this.#memberships, replicas, this.#options));
      this.next[2 * at + 1] = this.#sets.empty;
    }
    this.next[2 * replicas] = UNDECIDED;
    this.next[2 * replicas + 1] = 0;
  }

  fingerprint(state: Int32Array, into: Fingerprint): void {
    const { replicas } = this.#options;
    for (let at = 0; at < replicas; at += 1) {
      const life = state[2 * at]!;
      into.mix(life);
      for (let from = 0; from < replicas; from += 1) {
        if (from !== at) into.mix(this.#live(state[2 * from + 1]!, at, life));
      }
    }
    into.mix(state[2 * replicas]!);
    into.mix(state[2 * replicas + 1]!);
  }

  /** The number of the set of those messages in `set` that can still change something at replica `at`. */
  #live(set: number, at: number, life: number): number {
    let live = this.#liveOf.get(set, life);
    if (live < 0) {
      const receiver = this.#lives.values[life]!;
      const numbers = this.#sets.messagesTo(set, at);
      const alive = numbers.filter((number) => !receiver.ignores(this.#sets.message(number).message));
      live = this.#liveSets.id(alive.join(), () => null);
      this.#liveOf.set(set, life, live);
    }
    return live;
  }

  expand(state: Int32Array, emit: (action: number) => void): void {
    const { replicas, candidates, ballots, crashes } = this.#options;
    const mortal = state[2 * replicas]!;
    const used = state[2 * replicas + 1]!;
    if (mortal === UNDECIDED) {
      for (let at = crashes === 0 ? NOBODY : 0; at < (crashes === 0 ? 0 : replicas); at += 1) {
        this.next.set(state);
        this.next[2 * replicas] = at;
        emit((at + 1) * EVENTS + MORTAL);
      }
      return;
    }
    for (let at = 0; at < replicas; at += 1) {
      this.#try(state, at, SYNC, emit);
      if (mortal === at) this.#try(state, at, this.#options.mayHide ? CRASH_HIDDEN : CRASH, emit);
      // Replicas are interchangeable at first, so the one that uses the first ballot is always replica 1.
      if (used < ballots && at < (used === 0 ? 1 : candidates)) this.#try(state, at, TAKE_OVER + used, emit);
      this.#try(state, at, PROPOSE, emit);
      this.#try(state, at, WAIT, emit);
      for (let from = 0; from < replicas; from += 1) {
        if (from === at) continue;
        const deliveries = this.#deliveries(state, from, at);
        for (let i = 0; i < deliveries.length; i += 2)
          this.#take(state, at, deliveries[i]!, deliveries[i + 1]!, emit);
        const answer = this.#answer(state[2 * from]!, from, at, state[2 * at]!);
        if (answer > 0) this.#try(state, at, MESSAGES + answer - 1, emit);
      }
    }
  }

  /** The messages from `from` that change something at `at`, as pairs of an event and its transition. */
  #deliveries(state: Int32Array, from: number, at: number): Int32Array {
    const set = state[2 * from + 1]!;
    const key = 2 * state[2 * at]! + (state[2 * this.#options.replicas] === at ? 1 : 0);
    const known = this.#deliveriesOf.get(set, key);
    if (known >= 0) return this.#deliveryLists[known]!;
    const list: number[] = [];
    for (const message of this.#sets.messagesTo(set, at)) {
      const number = this.#transition(state, at, MESSAGES + message);
      if (number !== NOTHING) list.push(MESSAGES + message, number);
    }
    this.#deliveriesOf.set(set, key, this.#deliveryLists.length);
    this.#deliveryLists.push(Int32Array.from(list));
    return this.#deliveryLists.at(-1)!;
  }

  /**
   * What `from` answers if `at` asks for the chosen values that it lacks: the number of the answer plus one, or 0 for
   * none. Question and answer are a single action: chosen values are facts, so a late answer says nothing different.
   */
  #answer(answering: number, from: number, at: number, asking: number): number {
    const fromSlot = this.#lives.values[asking]!.core.chosenUpTo + 1;
    const question = fromSlot * this.#options.replicas + at;
    let answer = this.#answers.get(answering, question);
    if (answer < 0) {
      const message = this.#lives.values[answering]!.answer(at + 1, fromSlot);
      answer = message === null ? 0 : this.#sets.number(from, at + 1, message) + 1;
      this.#answers.set(answering, question, answer);
    }
    return answer;
  }

  #try(state: Int32Array, at: number, event: number, emit: (action: number) => void): void {
    const number = this.#transition(state, at, event);
    if (number !== NOTHING) this.#take(state, at, event, number, emit);
  }

  #transition(state: Int32Array, at: number, event: number): number {
    const mayCrash = state[2 * this.#options.replicas] === at;
    const known = this.#transitionOf.get(state[2 * at]!, 2 * event + (mayCrash ? 1 : 0));
    return known >= 0 ? known : this.#run(state, at, event, at * EVENTS + event);
  }

  /** Emits the state after a transition of replica `at`, unless nothing has changed. */
  #take(state: Int32Array, at: number, event: number, number: number, emit: (action: number) => void): void {
    const { replicas } = this.#options;
    const life = state[2 * at]!;
    const sent = state[2 * at + 1]!;
    const transition = this.#transitions[number]!;
    const sentAfter = transition.sent === this.#sets.empty ? sent : this.#sets.union(sent, transition.sent);
    if (transition.after === life && sentAfter === sent) return;
    const action = at * EVENTS + event;
    const { next } = this;
    next.set(state);
    next[2 * at] = transition.after;
    next[2 * at + 1] = sentAfter;
    if (event === CRASH || event === CRASH_HIDDEN) next[2 * replicas] = NOBODY;
    if (event >= TAKE_OVER && event < CRASH_HIDDEN) next[2 * replicas + 1] = next[2 * replicas + 1]! + 1;
    this.#check(number, transition, state, at, action);
    emit(action);
  }

  /** Runs the core, and remembers and returns the number of the transition. */
  #run(state: Int32Array, at: number, event: number, action: number): number {
    const before = state[2 * at]!;
    const life = this.#lives.values[before]!;
    const mayCrash = state[2 * this.#options.replicas] === at;
    let number = NOTHING;
    if (this.#canHappen(life, event)) {
      const act = new Act(life.copy(), mayCrash, this.#surroundings(state, at));
      const happened = guarded(action, () => this.#act(act, event));
      act.finish();
      const after = happened ? this.#lifeId(act.life) : before;
      const sent = this.#sets.of(at, act.sent);
      const seen = act.seen.some(dependsOnOthers) ? act.seen : [];
      const proposes = act.seen.some((o) => o.kind === "send" && o.message.kind === "accept");
      if (happened && (after !== before || sent !== this.#sets.empty)) {
        number = this.#transitions.length;
        this.#transitions.push({ before, after, sent, seen, proposes });
      }
    }
    this.#transitionOf.set(before, 2 * event + (mayCrash ? 1 : 0), number);
    return number;
  }

  #canHappen(life: ReplicaLife, event: number): boolean {
    if (event === SYNC) return life.waiting !== null;
    if (event === WAIT) return life.core.isLeading;
    if (event === PROPOSE) {
      const { freeSlot, core } = life;
      // Otherwise it would wait, and be proposed later, as if it had been proposed then.
      const { memberships, chosenUpTo, state } = core;
      if (freeSlot === 0 || freeSlot > this.#options.slots) return false;
      return state.proposer.mayProposeNew(freeSlot, memberships, chosenUpTo);
    }
    if (event < MESSAGES) return true;
    // A repeated prepare gets the same answer as before.
    const { message } = this.#sets.message(event - MESSAGES);
    return message.kind !== "prepare" || message.ballot > life.core.promised;
  }

  /** Returns false if the event turns out to be impossible. */
  #act(act: Act, event: number): boolean {
    switch (event) {
      case SYNC:
        act.sync();
        return true;
      case CRASH:
      case CRASH_HIDDEN:
        act.crash(event === CRASH_HIDDEN);
        return true;
      case PROPOSE:
        if (this.#options.change !== undefined && act.life.freeSlot === 1)
          act.changeMembers(this.#options.change.to);
        else act.propose();
        return true;
      case WAIT:
        act.wait();
        return true;
    }
    if (event < MESSAGES) {
      const used = event - TAKE_OVER;
      return act.takeOver(used === 0 ? NO_BALLOT : ballotOf(used, this.#options.replicas));
    }
    const { from, message } = this.#sets.message(event - MESSAGES);
    act.deliver(from + 1, message);
    return true;
  }

  #lifeId(life: ReplicaLife): number {
    return this.#lives.id(life.key(), () => {
      this.#votesOf.push(this.#chosen.votesOf(life));
      return life;
    });
  }

  // --- checks in every state in which a transition happens ---

  /** Runs the checks of `transition` that depend on other replicas; `next` is the state after it. */
  #check(number: number, transition: Transition, state: Int32Array, at: number, action: number): void {
    const { before, after, seen, proposes } = transition;
    const isVote = this.#votesOf[before] !== this.#votesOf[after];
    if (!isVote && seen.length === 0) return;
    const chosen = guarded(action, () => this.#chosenIn(this.next));
    if (seen.length === 0) return;
    const checking = this.#checking;
    checking.reset();
    checking.mix(number);
    checking.mix(chosen.number);
    if (proposes) {
      for (let from = 0; from < this.#options.replicas; from += 1) {
        if (from !== at) checking.mix(this.#sets.promisesTo(state[2 * from + 1]!, at));
      }
    }
    checking.finish();
    if (!this.#checked.add(checking.low, checking.high)) return;
    const life = this.#lives.values[before]!;
    const around = { ...this.#surroundings(state, at), chosen: chosen.values };
    const ghost = assembleGhost(this.#memberships, life.id, life.ghost, around);
    guarded(action, () => {
      for (const one of seen) observe(ghost, life.id, one);
    });
  }

  #surroundings(state: Int32Array, at: number): Surroundings {
    const { values, voters } = this.#chosenIn(state);
    const promises = new Map<Ballot, Map<ReplicaId, PromiseMessage[]>>();
    for (let from = 0; from < this.#options.replicas; from += 1) {
      if (from === at) continue;
      for (const number of this.#sets.messagesTo(state[2 * from + 1]!, at)) {
        const { message } = this.#sets.message(number);
        if (message.kind !== "promise") continue;
        const senders = promises.get(message.ballot) ?? new Map<ReplicaId, PromiseMessage[]>();
        promises.set(message.ballot, senders);
        senders.set(from + 1, [...(senders.get(from + 1) ?? []), message]);
      }
    }
    return { chosen: values, voters, promises, submitted: this.#chosen.submitted };
  }

  /** What is chosen in `state`. Throws `InvariantBroken` if two values are chosen in one slot. */
  #chosenIn(state: Int32Array): Chosen {
    for (let at = 0; at < this.#met.length; at += 1) this.#met[at] = this.#votesOf[state[2 * at]!]!;
    return this.#chosen.of(this.#met);
  }

  describe(state: Int32Array, action: number): string {
    const at = Math.floor(action / EVENTS);
    const event = action % EVENTS;
    if (event === MORTAL)
      return at === 0 ? "no replica will crash" : `replica ${at} is the one that may crash`;
    const life = this.#lives.values[state[2 * at]!]!;
    switch (event) {
      case SYNC:
        return `replica ${life.id}: what it wrote is on disk`;
      case CRASH:
        return `replica ${life.id}: crashes, loses what is not on disk, and starts again`;
      case CRASH_HIDDEN:
        return `replica ${life.id}: crashes, starts again, and cannot tell what was at the end of its log`;
      case PROPOSE:
        if (this.#options.change !== undefined && life.freeSlot === 1)
          return `replica ${life.id}: proposes that ${this.#options.change.to} vote`;
        return `replica ${life.id}: proposes "${commandText(life.id, life.incarnation, life.nextNumber)}"`;
      case WAIT:
        return `replica ${life.id}: a heartbeat interval passes`;
    }
    if (event < MESSAGES) return `replica ${life.id}: finds a quorum willing, and prepares a ballot`;
    const { from, message } = this.#sets.message(event - MESSAGES);
    return `replica ${life.id}: receives from ${from + 1} ${describeMessage(message)}`;
  }
}
