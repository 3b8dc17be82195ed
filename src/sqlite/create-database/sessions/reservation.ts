// A migration blocks its process, which then cannot renew the write lock, and may lose its links and the leadership.
// So the holder first asks every member to keep the lock for it, whichever of them may lead. Like the lock, this is
// needed only for progress.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { inTime } from "../../../base/wait.js";
import { isBusy } from "../../../library/for-products/errors.js";
import type { KnownReservation } from "../../../sql/writers/lock-keeper.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import type { OwnReservation } from "../../../sql/writers/write-lock.js";

/** Time is counted in ticks, so that it stands still while this replica applies the migration itself. */
const TICK_MS = 250;
/** By then the request has left this process, so a slow member need not hold it up. */
const ANSWER_MS = 100;

/** A holder announces its reservation no more often. */
const RENEWAL_MS = 200;

/** The holder's side. */
export class AnnouncedReservation implements OwnReservation {
  readonly #replica: SomeReplica;
  readonly #durationMs: number;
  /** The reservation was last announced at this time. It is null before that, and once this replica has ended it. */
  #announcedAt: number | null = null;

  /** After each renewal, this process may be silent for `durationMs` without losing the lock. */
  constructor(replica: SomeReplica, durationMs: number) {
    this.#replica = replica;
    this.#durationMs = durationMs;
  }

  get isActive(): boolean {
    return this.#announcedAt !== null;
  }

  async renew(): Promise<void> {
    const now = this.#replica.clock.now();
    if (this.#announcedAt !== null && now < this.#announcedAt + RENEWAL_MS) return;
    this.#announcedAt = now;
    await announceReservation(this.#replica, this.#durationMs);
  }

  end(): void {
    if (this.#announcedAt === null) return;
    this.#announcedAt = null;
    void announceReservation(this.#replica, 0);
  }
}

/** Asks all members to keep the lock for this replica for `ms`; 0 ends that. */
async function announceReservation(replica: SomeReplica, ms: number): Promise<void> {
  const { id, connected } = replica.status();
  const writer = ByteWriter.forShort();
  writer.varint(id);
  writer.varint(Math.ceil(ms));
  const question = writer.take();
  const tell = (member: number): Promise<unknown> =>
    replica.askMember(member, SqlTopic.reservation, question).catch((error: unknown) => {
      if (!isBusy(error)) throw error;
    });
  await inTime(replica.clock, ANSWER_MS, Promise.all([id, ...connected].map(tell)));
}

/** Each member remembers only the latest reservation that was announced to it. */
export class Reservation implements KnownReservation {
  readonly #replica: SomeReplica;
  readonly #onChange: () => void;
  /** While there is an owner, this timer counts its time down, one tick at a time. */
  #timer: unknown;
  /** The lock is reserved for the replica with this id, or for nobody if the id is 0. */
  owner = 0;

  constructor(replica: SomeReplica, onChange: () => void) {
    this.#replica = replica;
    this.#onChange = onChange;
    replica.answerQuestions(async (question) => {
      const reader = new ByteReader(question);
      const from = reader.varint();
      const ms = reader.varint();
      if (ms > 0) this.#keepFor(from, ms);
      else this.endFor(from);
      return new Uint8Array(0);
    }, SqlTopic.reservation);
  }

  endFor(owner: number): void {
    if (owner === this.owner) this.#keepFor(owner, 0);
  }

  #keepFor(owner: number, ms: number): void {
    const { clock, isOpen } = this.#replica;
    clock.cancel(this.#timer);
    this.owner = ms > 0 && isOpen ? owner : 0;
    if (this.owner !== 0)
      this.#timer = clock.at(clock.now() + TICK_MS, () => this.#keepFor(owner, ms - TICK_MS));
    this.#onChange();
  }
}
