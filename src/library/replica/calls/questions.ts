// Questions to the program beside the leader, which may be this one. They take the same way as commands (E5). Rule: a
// question ends when the leader changes or its connection breaks, so that it can be asked again at once. An answer says
// nothing about who leads by the time it arrives. A question can also go to a connected member, whoever leads.
import type { CancelSignal } from "../../../base/cancel.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { ProgramMessage } from "../../wire/question-messages.js";
import { Overloaded, Unavailable } from "./errors.js";

/** Questions without an answer. */
const WINDOW = 65_536;

/**
 * Which part of the library asks, and answers. A product has its own `topics.ts`, with other numbers than these. A new
 * one needs no protocol version: an older leader has no answer.
 */
export const Topic = {
  /** What the embedding program asks. */
  program: 0,
  /** The version of the state machine in this program. */
  version: 1,
  /** The members of the cluster: see `members/requests.ts`. */
  members: 2,
  /** What a witness may drop: see `engine/witness-keeper.ts`. */
  witness: 3,
  /** The receiver is to ask the leader in its own name (E5). The first byte is the topic for the leader. */
  relay: 4,
  /** Who is to lead: see `leadership/preferred-leader.ts`. */
  leadership: 5,
  /** To any member. Whose state to keep: see `health/kept-state.ts`. */
  keptState: 16,
  /** To any member. Its time of day: see `time/cluster-clock.ts`. */
  clock: 17,
  /** To any member. Whether its state has a slot as it was first executed: see `health/known-past.ts`. */
  past: 18,
  /** To any member. Bytes with which to time its link: see `leadership/slow-peers.ts`. */
  probe: 21,
  /** Whose turn it is to save a backup: see `backup-turns.ts`. */
  backups: 70,
  /** To any member. Its lag, its release and its alarms: see `admin/agent.ts`. */
  report: 71,
  /** To the member that leads. To whom it is to hand over: see `admin/agent.ts`. */
  moveLeader: 72,
} as const;

/** Answers questions of other replicas' programs. If it rejects, they are told that there is no answer. */
export type AnswerQuestion = (question: Uint8Array) => Promise<Uint8Array>;

interface PendingQuestion {
  /** The replica that it was sent to. */
  readonly to: ReplicaId;
  readonly isForLeader: boolean;
  readonly deadline: number;
  settle(error: unknown, answer?: Uint8Array): void;
}

export interface QuestionsOptions {
  readonly self: () => ReplicaId;
  /** The leader if there is a link to it, otherwise a replica that may have one; 0: there is no way. */
  readonly way: () => ReplicaId;
  readonly timeoutMs: number;
  /** Chooses one at random, so that an answer to an earlier run of this replica is not taken for one to this run. */
  readonly firstId: () => number;
  send(to: ReplicaId, message: ProgramMessage): void;
  /** Called when `deadline` may have come closer. */
  onDeadline(): void;
}

export class Questions {
  readonly #options: QuestionsOptions;
  /** By id, oldest first. */
  readonly #pending = new Map<number, PendingQuestion>();
  /** 0: none has been asked. */
  #lastId = 0;
  #leader: ReplicaId = 0;
  /** By topic. */
  readonly #answers = new Map<number, AnswerQuestion>();

  constructor(options: QuestionsOptions) {
    this.#options = options;
  }

  answerWith(topic: number, answer: AnswerQuestion): void {
    this.#answers.set(topic, answer);
  }

  async #answer(topic: number, question: Uint8Array): Promise<Uint8Array> {
    const answer = this.#answers.get(topic);
    if (answer === undefined) throw new Unavailable("this program has no answer to such questions");
    return answer(question);
  }

  get deadline(): number {
    for (const { deadline } of this.#pending.values()) return deadline;
    return Number.POSITIVE_INFINITY;
  }

  elapse(now: number): void {
    for (const [id, question] of this.#pending) {
      if (question.deadline > now) return;
      this.#settle(id, new Unavailable(`the leader has not answered within ${this.#options.timeoutMs} ms`));
    }
  }

  /** Rejects with `Unavailable` if there is no leader, or if it changes or has no answer, and with `Overloaded`. */
  ask(topic: number, question: Uint8Array, now: number, signal?: CancelSignal): Promise<Uint8Array> {
    const { self, way } = this.#options;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#leader === self()) return this.#answer(topic, question).catch(() => Promise.reject(noAnswer()));
    const to = way();
    if (to === 0) return Promise.reject(new Unavailable("there is no leader to ask"));
    if (to === this.#leader) return this.#send({ to, isForLeader: true }, topic, question, now, signal);
    const wrapped = new Uint8Array(1 + question.length);
    wrapped[0] = topic;
    wrapped.set(question, 1);
    return this.#send({ to, isForLeader: true }, Topic.relay, wrapped, now, signal);
  }

  /** Asks a member that is connected, or this one. Rejects like `ask`, but not because the leader changes. */
  askMember(to: ReplicaId, topic: number, question: Uint8Array, now: number): Promise<Uint8Array> {
    if (to === this.#options.self()) return this.#answer(topic, question);
    return this.#send({ to, isForLeader: false }, topic, question, now);
  }

  /** Only straight to the leader, so that no question goes round in circles. A way always has a link to it. */
  async #relay(wrapped: Uint8Array, now: number): Promise<Uint8Array> {
    const { self, way } = this.#options;
    const topic = wrapped[0];
    const isNear = this.#leader === self() || this.#leader === way();
    if (topic === undefined || topic === Topic.relay || !isNear) throw noAnswer();
    return this.ask(topic, wrapped.slice(1), now);
  }

  #send(
    { to, isForLeader }: Pick<PendingQuestion, "to" | "isForLeader">,
    topic: number,
    bytes: Uint8Array,
    now: number,
    signal?: CancelSignal,
  ): Promise<Uint8Array> {
    const { timeoutMs, send, onDeadline } = this.#options;
    if (this.#pending.size >= WINDOW) {
      return Promise.reject(new Overloaded(`${WINDOW} questions wait already: try again later`));
    }
    this.#lastId = this.#lastId === 0 ? this.#options.firstId() : this.#lastId + 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      const onAbort = () => this.#settle(id, signal?.reason);
      signal?.addEventListener("abort", onAbort);
      this.#pending.set(id, {
        to,
        isForLeader,
        deadline: now + timeoutMs,
        settle: (error, answer) => {
          signal?.removeEventListener("abort", onAbort);
          if (answer === undefined) reject(error);
          else resolve(answer);
        },
      });
      send(to, { kind: "question", id, topic, bytes });
      onDeadline();
    });
  }

  onMessage(from: ReplicaId, message: ProgramMessage, now: number): void {
    const { kind, id, bytes } = message;
    if (kind === "answer") {
      if (message.isGiven) this.#settle(id, null, bytes.slice());
      else this.#settle(id, noAnswer());
      return;
    }
    const tell = (isGiven: boolean, answer: Uint8Array) =>
      this.#options.send(from, { kind: "answer", id, isGiven, bytes: answer });
    const { topic } = message;
    const answered = topic === Topic.relay ? this.#relay(bytes, now) : this.#answer(topic, bytes.slice());
    answered.then(
      (answer) => tell(true, answer),
      () => tell(false, new Uint8Array(0)),
    );
  }

  onLeader(leader: ReplicaId): void {
    this.#leader = leader;
    const error = new Unavailable("the leader has changed");
    for (const [id, { isForLeader }] of this.#pending) if (isForLeader) this.#settle(id, error);
  }

  /** The connection to `peer` is gone or new. What was sent over the old one may be lost, and so may its answer. */
  onLink(peer: ReplicaId): void {
    const error = new Unavailable("the connection to the leader was interrupted");
    for (const [id, { to }] of this.#pending) if (to === peer) this.#settle(id, error);
  }

  failAll(error: Error): void {
    for (const id of this.#pending.keys()) this.#settle(id, error);
  }

  #settle(id: number, error: unknown, answer?: Uint8Array): void {
    const question = this.#pending.get(id);
    this.#pending.delete(id);
    question?.settle(error, answer);
  }
}

/** The reason stays with the leader's program: the caller can only ask again. */
function noAnswer(): Unavailable {
  return new Unavailable("the leader has no answer");
}
