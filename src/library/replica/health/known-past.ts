// Whether this replica's state has the past as it was, for one that wants a copy after its replay has differed (C2).
// Rule: a replica that was behind at its start proves nothing about the slots that it has caught up on, because its
// program may be the edited one too. Then it is fenced as well, so that its results do not count.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { newCancelController } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import { isBusy } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import type { Clock } from "../ports.js";
import type { NotedDigest } from "../state/meta.js";

const RETRY_MS = 200;
/** Within this time, digests show whether a replica has caught up with another program than the others run. */
const COMPARED_MS = 2000;
const ALL_SLOTS = Number.MAX_SAFE_INTEGER;

export interface KnownPastPorts {
  readonly clock: Clock;
  readonly questions: Pick<Questions, "askMember" | "answerWith">;
  readonly executor: {
    readonly appliedUpTo: Slot;
    readonly noted: NotedDigest | null;
    readonly isFenced: boolean;
  };
  /** The start has found the state up to this slot saved, or has checked its replay. */
  readonly checkedUpTo: Slot;
  /** Resolves when everything that was chosen before the call is executed. */
  catchUp(): Promise<unknown>;
  /** The state here may differ from the one that had `digest`. */
  onDoubt(digest: NotedDigest): void;
}

export class KnownPast {
  readonly #ports: KnownPastPorts;
  #checkedUpTo: Slot;
  /** Slots up to this one were chosen before the start, or before the state here was compared. Null until known. */
  #missedUpTo: Slot | null = null;
  /** Up to this slot, the next copy of a state is known to have the past. Null if nobody has said so. */
  #vouchedUpTo: Slot | null = null;
  #isStarted = false;
  readonly #stopping = newCancelController();

  constructor(ports: KnownPastPorts) {
    this.#ports = ports;
    this.#checkedUpTo = ports.checkedUpTo;
    ports.questions.answerWith(Topic.past, async (question) => {
      const writer = new ByteWriter(16);
      writer.varint(this.#vouch(decode(question)));
      writer.varint(ports.executor.appliedUpTo);
      return writer.finish();
    });
  }

  /** Finds out what this replica has missed. Resolves when it knows, or has stopped. */
  async start(): Promise<void> {
    const { clock, executor, catchUp } = this.#ports;
    const { signal } = this.#stopping;
    this.#isStarted = true;
    while (this.#missedUpTo === null && !signal.aborted) {
      try {
        await catchUp();
        if (executor.appliedUpTo > this.#checkedUpTo) {
          await sleep(clock, COMPARED_MS, signal);
          // If it was cut off meanwhile, nothing was compared, and it has missed more.
          if (!signal.aborted) await catchUp();
        }
        this.#missedUpTo ??= executor.appliedUpTo;
      } catch (error) {
        if (!isBusy(error)) throw error;
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** The state is a copy of another replica's, which proves no more than that one has vouched for. */
  copied(): void {
    if (this.#vouchedUpTo === null) return;
    this.#checkedUpTo = Math.min(this.#vouchedUpTo, this.#ports.executor.appliedUpTo);
    this.#vouchedUpTo = null;
  }

  /** The operator has chosen the state that will be copied. */
  copiesKept(): void {
    this.#vouchedUpTo = ALL_SLOTS;
  }

  /** The operator has chosen this state, so whatever it makes of the log counts. */
  kept(): void {
    this.#missedUpTo = 0;
    this.#checkedUpTo = ALL_SLOTS;
  }

  /** How far `peer` has executed the log, if it has the past of which `digest` was noted here. Otherwise null. */
  async findAt(peer: ReplicaId, digest: NotedDigest): Promise<Slot | null> {
    const { vouchedUpTo, appliedUpTo } = await this.#ask(peer, digest);
    if (vouchedUpTo === 0) return null;
    // Any of those that have the past may become the source.
    this.#vouchedUpTo = Math.min(this.#vouchedUpTo ?? ALL_SLOTS, vouchedUpTo);
    return appliedUpTo;
  }

  async #ask(peer: ReplicaId, digest: NotedDigest): Promise<{ vouchedUpTo: Slot; appliedUpTo: Slot }> {
    const { clock, questions } = this.#ports;
    try {
      const answer = new ByteReader(await questions.askMember(peer, Topic.past, encode(digest), clock.now()));
      return { vouchedUpTo: answer.varint(), appliedUpTo: answer.varint() };
    } catch (error) {
      if (!isBusy(error)) throw error;
      return { vouchedUpTo: 0, appliedUpTo: 0 };
    }
  }

  /** The slot up to which this state is known to have the past; 0 unless that includes `past`. */
  #vouch(past: NotedDigest): Slot {
    if (!this.#has(past)) return 0;
    const provenUpTo = Math.max(this.#checkedUpTo, past.slot);
    return this.#missedUpTo !== null && provenUpTo >= this.#missedUpTo ? ALL_SLOTS : provenUpTo;
  }

  #has(past: NotedDigest): boolean {
    const { executor, onDoubt } = this.#ports;
    const { noted, appliedUpTo, isFenced } = executor;
    const { slot } = past;
    // A witness has neither a state nor digests.
    if (isFenced || !this.#isStarted) return false;
    if (slot <= this.#checkedUpTo || (noted?.slot === slot && noted.digest === past.digest)) return true;
    const mayGetDigest = appliedUpTo <= slot && noted?.slot !== slot;
    if (this.#missedUpTo === null || (slot <= this.#missedUpTo && mayGetDigest)) return false;
    if (slot > this.#missedUpTo) return true;
    onDoubt(past);
    return false;
  }
}

function encode({ slot, digest }: NotedDigest): Uint8Array {
  const writer = new ByteWriter(16);
  writer.varint(slot);
  writer.varint(digest);
  return writer.finish();
}

function decode(bytes: Uint8Array): NotedDigest {
  const reader = new ByteReader(bytes);
  const digest = { slot: reader.varint(), digest: reader.varint() };
  if (reader.failed) throw new TypeError("not a digest");
  return digest;
}
