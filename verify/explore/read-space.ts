// Adds one read to every run of a `PaxosSpace`, to explore R8. It may begin at any replica at any time. From then on,
// its request may reach any leader at any time, directly or through any relay. A read changes nothing else, so one is
// enough, and the cores handle it on copies.
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ballot.js";
import type { Event } from "../../src/paxos/terms/event.js";
import type { Message } from "../../src/paxos/terms/message.js";
import { Outbox } from "../../src/paxos/terms/outbox.js";
import { Interner, PairMap } from "./interner.js";
import { type PaxosConfiguration, PaxosSpace } from "./paxos-space.js";
import type { ReplicaLife } from "./replica-life.js";
import { Broken, type Space } from "./search.js";
import type { Fingerprint } from "./state-table.js";

/** Actions from here on: a read begins at a replica. After those: its request arrives. */
const BEGIN = 2 ** 30;
const ARRIVE = BEGIN + 256;
/** The number of the request before the read has begun, and of one that a replica does not send. */
const NO_REQUEST = 0;
const NO_ANSWER = 2 ** 30;

interface Request {
  readonly from: ReplicaId;
  readonly message: Message;
}

interface Reaction {
  readonly messages: readonly Message[];
  /** The slot with which the leader will answer once it is chosen (R9). */
  readonly heldFor: Slot | undefined;
}

export class ReadSpace implements Space {
  readonly width: number;
  readonly next: Int32Array;
  readonly #paxos: PaxosSpace;
  readonly #replicas: number;
  /** Where a state has the number of the request, and the last slot that anybody had executed before the read. */
  readonly #requestAt: number;
  readonly #executedAt: number;
  readonly #requests = new Interner<Request | null>();
  /** By the numbers of a replica's state and of the request that it gets, what it sends on and what it answers. */
  readonly #sent = new PairMap();
  readonly #answered = new PairMap();
  /** How many different answers were checked. */
  answers = 0;

  constructor(options: PaxosConfiguration) {
    this.#paxos = new PaxosSpace(options);
    this.#replicas = options.replicas;
    this.#requestAt = this.#paxos.width;
    this.#executedAt = this.#paxos.width + 1;
    this.width = this.#paxos.width + 2;
    this.next = new Int32Array(this.width);
    this.#requests.id("", () => null);
  }

  start(): void {
    this.#paxos.start();
    this.next.fill(0).set(this.#paxos.next);
  }

  fingerprint(state: Int32Array, into: Fingerprint): void {
    this.#paxos.fingerprint(state, into);
    into.mix(state[this.#requestAt]!);
    into.mix(state[this.#executedAt]!);
  }

  expand(state: Int32Array, emit: (action: number) => void): void {
    const request = state[this.#requestAt]!;
    if (request !== NO_REQUEST) this.#checkAnswers(state, request);
    // Before that, no answer could be stale.
    else if (state[this.#executedAt]! > 0) this.#beginReads(state, emit);
    this.#paxos.expand(state.subarray(0, this.#paxos.width), (action) => {
      const { next } = this;
      next.set(state);
      next.set(this.#paxos.next);
      for (let at = 0; at < this.#replicas && request === NO_REQUEST; at += 1)
        next[this.#executedAt] = Math.max(
          next[this.#executedAt]!,
          this.#paxos.lifeIn(next, at).core.chosenUpTo,
        );
      emit(action);
    });
  }

  #beginReads(state: Int32Array, emit: (action: number) => void): void {
    for (let at = 0; at < this.#replicas; at += 1) {
      this.next.set(state);
      this.next[this.#requestAt] = this.#sentBy(state, at, NO_REQUEST);
      emit(BEGIN + at);
    }
  }

  #checkAnswers(state: Int32Array, request: number): void {
    const executed = state[this.#executedAt]!;
    for (let relay = -1; relay < this.#replicas; relay += 1) {
      const arriving = relay < 0 ? request : this.#sentBy(state, relay, request);
      for (let at = 0; at < this.#replicas && arriving !== NO_REQUEST; at += 1) {
        const slot = this.#answerOf(state, at, arriving);
        if (slot >= executed) continue;
        const { from } = this.#requests.values[arriving]!;
        throw new Broken(
          ARRIVE + at,
          `readsLatest: the request from ${from} gets slot ${slot}, but ${executed} was executed before the read`,
        );
      }
    }
  }

  /** The request that a replica sends for a read of its own, or passes on. */
  #sentBy(state: Int32Array, at: number, request: number): number {
    const lifeNumber = this.#paxos.lifeNumberIn(state, at);
    let number = this.#sent.get(lifeNumber, request);
    if (number >= 0) return number;
    const life = this.#paxos.lifeIn(state, at);
    const message = this.#turn(life, request).messages.find(({ kind }) => kind === "readIndex");
    const sent = message && { from: life.id, message };
    number = sent === undefined ? NO_REQUEST : this.#requests.id(JSON.stringify(sent), () => sent);
    this.#sent.set(lifeNumber, request, number);
    return number;
  }

  #answerOf(state: Int32Array, at: number, request: number): Slot {
    const lifeNumber = this.#paxos.lifeNumberIn(state, at);
    let slot = this.#answered.get(lifeNumber, request);
    if (slot >= 0) return slot;
    const { messages, heldFor } = this.#turn(this.#paxos.lifeIn(state, at), request);
    slot = messages.find((message) => message.kind === "readIndexReply")?.slot ?? heldFor ?? NO_ANSWER;
    if (slot !== NO_ANSWER) this.answers += 1;
    this.#answered.set(lifeNumber, request, slot);
    return slot;
  }

  /** What a replica sends when it gets the request, or without one, a read of its own. */
  #turn(life: ReplicaLife, request: number): Reaction {
    const arriving = this.#requests.values[request] ?? null;
    if (arriving?.from === life.id) return { messages: [], heldFor: undefined };
    const event: Event = arriving === null ? { kind: "read", id: 1 } : { kind: "message", ...arriving };
    const core = life.core.copy();
    // Whom it takes for the leader decides only where the request goes, and that is anywhere here.
    if (!core.isLeading)
      core.state.election.leader = [1, 2, 3].find((id) => id !== life.id && id !== arriving?.from)!;
    const outbox = new Outbox(life.turn + 1);
    core.step({ kind: "protocolVersion", version: PROTOCOL_VERSION }, life.now, outbox);
    core.step(event, life.now, outbox);
    core.endTurn(life.now, outbox);
    return {
      messages: outbox.sendNow.map(({ message }) => message),
      heldFor: core.state.reads.held[0]?.slot,
    };
  }

  describe(state: Int32Array, action: number): string {
    if (action >= ARRIVE) return `replica ${action - ARRIVE + 1}: answers the request for the read`;
    return action >= BEGIN
      ? `replica ${action - BEGIN + 1}: a read begins`
      : this.#paxos.describe(state, action);
  }
}
