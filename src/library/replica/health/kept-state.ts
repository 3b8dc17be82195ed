// The way out when no majority agrees on a state: the operator names the replica to keep, and the others copy it (C3).
// Fenced replicas cannot lead, so this uses no log: the caller's replica asks each member directly.
// Rule: the others are fenced before the kept replica resumes, so that none of their digests can outvote it. Until a
// copy has arrived, each keeps its own state, so that another call can still name any of them.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { sleep } from "../../../base/wait.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import { errorOf, replicaOf, say } from "../../faults/sentence.js";
import { isBusy, Unavailable } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import type { Clock } from "../ports.js";
import type { Divergence } from "./divergence.js";

const LOOK_MS = 100;

/** A question is one of these, and the id of the replica to keep in two bytes. */
const Order = { report: 0, copy: 1, keep: 2 } as const;
const Condition = { sound: 0, fenced: 1, divided: 2, incomplete: 3 } as const;

/** The answer to each question. */
interface Report {
  /** One of `Condition`. */
  readonly condition: number;
  readonly appliedUpTo: Slot;
  readonly compactedUpTo: Slot;
}

type Order = (typeof Order)[keyof typeof Order];

interface Member {
  readonly id: ReplicaId;
  readonly isVoter: boolean;
  readonly isWitness?: boolean | undefined;
}

export interface KeptStatePorts {
  readonly clock: Clock;
  readonly questions: Pick<Questions, "askMember" | "answerWith">;
  readonly divergence: Pick<Divergence, "copyFrom" | "keepOwn" | "isFenced" | "isTrusted">;
  readonly executor: { readonly appliedUpTo: Slot };
  readonly wal: { readonly compactedUpTo: Slot };
  /** Whether this replica has lost a part of its state. */
  isRebuilding(): boolean;
  /** This replica, and those that it is connected to. */
  reachable(): readonly ReplicaId[];
}

export class KeptState {
  readonly #ports: KeptStatePorts;

  constructor(ports: KeptStatePorts) {
    this.#ports = ports;
    ports.questions.answerWith(Topic.keptState, (question) => this.#answer(question));
  }

  /** As `keepState` of `EmbeddedReplica` says. */
  async keep(kept: ReplicaId, members: readonly Member[]): Promise<void> {
    const holders = members.filter(({ isWitness }) => !isWitness);
    const candidates = holders.filter(({ isVoter }) => isVoter).map(({ id }) => id);
    if (!candidates.includes(kept))
      throw new TypeError(`keepState needs the id of a voter with a state: one of ${candidates.join(", ")}`);
    const reachable = this.#ports.reachable();
    const others = holders.map(({ id }) => id).filter((id) => id !== kept && reachable.includes(id));
    if (!reachable.includes(kept))
      throw errorOf(
        Unavailable,
        say`there is no connection to ${replicaOf(kept)}: start it, or name another`,
      );
    // Nothing is changed unless all of them can follow.
    const own = await this.#ask(kept, Order.report, kept);
    const reports = await Promise.all(others.map((id) => this.#ask(id, Order.report, kept)));
    if (own.condition === Condition.incomplete)
      throw errorOf(Unavailable, say`${replicaOf(kept)} has lost a part of its state: name another`);
    // It could catch up only with a snapshot, which would be another replica's state.
    if (reports.length > 0 && reports.every(({ compactedUpTo }) => compactedUpTo > own.appliedUpTo))
      throw errorOf(
        Unavailable,
        say`${replicaOf(kept)} is further behind than the logs reach back: name another`,
      );

    await Promise.all(others.map((id) => this.#ask(id, Order.copy, kept)));
    await this.#ask(kept, Order.keep, kept);
    for (const id of others) await this.#untilCopied(id, kept);
  }

  async #untilCopied(member: ReplicaId, kept: ReplicaId): Promise<void> {
    while ((await this.#ask(member, Order.report, kept)).condition === Condition.fenced) {
      if ((await this.#ask(kept, Order.report, kept)).condition !== Condition.sound) {
        throw errorOf(
          Unavailable,
          say`the state of ${replicaOf(kept)} differs from another one again: make sure that all run the same program, and repeat the call`,
        );
      }
      await sleep(this.#ports.clock, LOOK_MS);
    }
  }

  async #ask(member: ReplicaId, order: Order, kept: ReplicaId): Promise<Report> {
    const { questions, clock } = this.#ports;
    const question = Uint8Array.of(order, kept >> 8, kept & 0xff);
    try {
      const reader = new ByteReader(
        await questions.askMember(member, Topic.keptState, question, clock.now()),
      );
      return { condition: reader.u8(), appliedUpTo: reader.varint(), compactedUpTo: reader.varint() };
    } catch (error) {
      if (!isBusy(error)) throw error;
      throw errorOf(
        Unavailable,
        say`${replicaOf(member)} has not answered: make sure that it runs, with Synod 0.5.0 or later, and repeat the call`,
      );
    }
  }

  async #answer([order, high = 0, low = 0]: Uint8Array): Promise<Uint8Array> {
    const { divergence, executor, wal } = this.#ports;
    if (order === Order.copy) divergence.copyFrom((high << 8) | low);
    else if (order === Order.keep) await divergence.keepOwn();
    else if (order !== Order.report) throw new TypeError("not an order about a state");
    const writer = new ByteWriter(32);
    writer.u8(this.#condition);
    writer.varint(executor.appliedUpTo);
    writer.varint(wal.compactedUpTo);
    return writer.finish();
  }

  get #condition(): number {
    const { divergence, isRebuilding } = this.#ports;
    if (isRebuilding()) return Condition.incomplete;
    if (divergence.isFenced) return Condition.fenced;
    return divergence.isTrusted ? Condition.sound : Condition.divided;
  }
}
