// The leader's side of the write lock, which makes the writers of all replicas queue. Rule: the lock is needed only for
// progress. An entry that was tried without it is skipped if another has come between, so the lock may expire, and two
// leaders may each grant it.
import { ByteReader, ByteWriter, concatBytes } from "../../base/bytes.js";
import { Unavailable } from "../../library/for-products/errors.js";
import type { SomeReplica } from "./some-replica.js";
import { SqlTopic } from "./topics.js";

/** `keepWanted` is `keep` from a holder that already knows that others wait. `release` also ends a wait. */
export const Wish = { acquire: 0, keep: 1, keepWanted: 2, release: 3 } as const;
export const Answer = { held: 0, wanted: 1, lost: 2 } as const;
export type Wish = (typeof Wish)[keyof typeof Wish];
export type Answer = (typeof Answer)[keyof typeof Answer];

export interface LockRequest {
  readonly from: number;
  readonly wish: Wish;
  /** Counts the requests of that replica, which may overtake each other. */
  readonly number: number;
  /** For how long the holder may be silent after an answer. */
  readonly leaseMs: number;
  /** With a release: bytes for the next holder, which follow the answer that grants it the lock. */
  readonly handover?: Uint8Array | undefined;
}

/** A wish to keep the lock is answered when another replica wants it, or after this time. */
const ANSWER_MS = 250;
/** A new leader grants nothing for so long, so that the holder can claim the lock again, and finish its transaction. */
const GRACE_MS = 100;
/** A replica that has written so recently will probably ask again, so it does not pay to keep the lock while idle. */
const CONTENDED_MS = 10;
/** While only stragglers wait, their links are checked at this interval. */
const RECHECK_MS = 50;

export function encodeLockRequest({ from, wish, number, leaseMs, handover }: LockRequest): Uint8Array {
  const writer = ByteWriter.forShort();
  for (const field of [wish, from, number, Math.ceil(leaseMs)]) writer.varint(field);
  if (handover !== undefined) writer.bytes(handover);
  return writer.take();
}

interface Asker extends LockRequest {
  readonly askedAt: number;
  /** This sends the answer. It is null afterwards, so no request is answered twice. */
  tell: ((answer: Uint8Array) => void) | null;
}

/** What the members know of a holder's `OwnReservation`. */
export interface KnownReservation {
  /** Only the replica with this id may get the lock; any may if it is 0. */
  readonly owner: number;
  endFor(owner: number): void;
}

export class LockKeeper {
  readonly #replica: SomeReplica;
  /** The holder and the waiters belong to this term, and are dropped with it. It is 0 unless this replica leads. */
  #ballot = 0;
  /** No waiter is granted the lock before this time, but the holder from an earlier term may claim it. */
  #graceUntil = 0;
  /** This is the current request of the replica that has the lock, or null if the lock is free. */
  #holder: Asker | null = null;
  /** This is the last release, if it carried a handover. It is cleared when the lock gets a new holder. */
  #release: Asker | null = null;
  /** Each waiting replica has one unanswered request here. A newer one replaces it, and keeps its place in line. */
  readonly #waiting = new Map<number, Asker>();
  readonly #reservation: KnownReservation | undefined;
  /** It fires when the holder's answer is due or its lease expires. Without a holder, it ends the grace period. */
  #timer: unknown;

  constructor(replica: SomeReplica, followReservations?: (onChange: () => void) => KnownReservation) {
    this.#replica = replica;
    this.#reservation = followReservations?.(() => this.#review());
    replica.waiters.observe(() => this.#followTerm());
    replica.answerQuestions(async (question) => this.#answer(question), SqlTopic.writeLock);
    replica.onHangUp = (peer) => this.#forget(peer);
  }

  /** Its process has probably ended. If only its connection has, a holder gets the time to claim the lock again. */
  #forget(peer: number): void {
    const now = this.#replica.clock.now();
    this.#dismissWaiter(peer);
    if (this.#holder?.from === peer) {
      answer(this.#holder, Answer.held);
      this.#holder = null;
      this.#graceUntil = now + GRACE_MS;
    }
    this.#reservation?.endFor(peer);
    this.#review();
  }

  #dismissWaiter(id: number): void {
    answer(this.#waiting.get(id) ?? null, Answer.lost);
    this.#waiting.delete(id);
  }

  #followTerm(): void {
    const { clock, isOpen, leadingBallot } = this.#replica;
    const ballot = isOpen ? leadingBallot : 0;
    if (ballot === this.#ballot) return;
    this.#ballot = ballot;
    this.#graceUntil = ballot !== 0 && this.#replica.members().length > 1 ? clock.now() + GRACE_MS : 0;
    // The holder is not told that it has lost the lock: it claims it from the next leader.
    answer(this.#holder, Answer.held);
    for (const asker of this.#waiting.values()) answer(asker, Answer.lost);
    this.#holder = null;
    this.#release = null;
    this.#waiting.clear();
    clock.cancel(this.#timer);
  }

  #answer(question: Uint8Array): Promise<Uint8Array> {
    this.#followTerm();
    if (this.#ballot === 0) throw new Unavailable("this replica does not lead");
    const reader = new ByteReader(question);
    const request = {
      wish: reader.varint() as Wish,
      from: reader.varint(),
      number: reader.varint(),
      leaseMs: reader.varint(),
      handover: reader.atEnd ? undefined : reader.bytes(),
    };
    return new Promise((tell) => {
      this.#take({ ...request, askedAt: this.#replica.clock.now(), tell });
      this.#review();
    });
  }

  #take(asker: Asker): void {
    const { from, wish } = asker;
    const isHolder = this.#holder?.from === from;
    // It is about an earlier grant, and the replica has been told since that it has the lock.
    if (isHolder && wish === Wish.release && asker.number < this.#holder!.number) {
      answer(asker, Answer.lost);
      return;
    }
    if (isHolder) {
      answer(this.#holder, Answer.lost);
      this.#holder = null;
      this.#release = asker.handover === undefined ? null : asker;
    }
    if (wish === Wish.release && asker.number > (this.#waiting.get(from)?.number ?? 0))
      this.#dismissWaiter(from);
    if (wish === Wish.acquire && !isHolder) {
      // It keeps its place if its earlier request has timed out.
      answer(this.#waiting.get(from) ?? null, Answer.lost);
      this.#waiting.set(from, asker);
    } else if (wish === Wish.release || this.#holder !== null) answer(asker, Answer.lost);
    else this.#holder = asker;
  }

  #review(): void {
    const { clock } = this.#replica;
    const now = clock.now();
    if (this.#holder !== null && now >= dueTimeOf(this.#holder) && this.#holder.tell === null)
      this.#holder = null;
    const owner = this.#reservation?.owner ?? 0;
    const next = owner === 0 ? this.#nextInLine() : this.#waiting.get(owner);
    if (this.#holder === null && next !== undefined && now >= this.#graceUntil) {
      this.#waiting.delete(next.from);
      this.#holder = { ...next, askedAt: now };
    }
    const holder = this.#holder;
    const release = this.#release;
    const isContended =
      release !== null && release.from !== holder?.from && now < release.askedAt + CONTENDED_MS;
    const isWanted = this.#nextInLine() !== undefined || isContended;
    if (holder !== null) {
      const hasNews = holder.wish === Wish.acquire || (holder.wish === Wish.keep && isWanted);
      if (hasNews || now >= dueTimeOf(holder))
        answer(holder, isWanted ? Answer.wanted : Answer.held, this.#release?.handover);
      this.#release = null;
    }
    clock.cancel(this.#timer);
    if (holder !== null || next !== undefined)
      this.#timer = clock.at(holder === null ? this.#graceUntil : dueTimeOf(holder), () => this.#review());
    else if (owner === 0 && this.#waiting.size > 0)
      this.#timer = clock.at(now + RECHECK_MS, () => this.#review());
  }

  /** A grant would wait on a congested link, and so would all writers. That link drains when the others pause. */
  #nextInLine(): Asker | undefined {
    for (const asker of this.#waiting.values()) if (!this.#replica.isStraggler(asker.from)) return asker;
    return undefined;
  }
}

/** When the holder gets its answer; or, if it has that, when the lock expires. */
function dueTimeOf({ askedAt, leaseMs, tell }: Asker): number {
  return askedAt + ANSWER_MS + (tell === null ? leaseMs : 0);
}

function answer(asker: Asker | null, given: Answer, handover: Uint8Array = new Uint8Array(0)): void {
  asker?.tell?.(concatBytes([Uint8Array.of(given), handover]));
  if (asker !== null) asker.tell = null;
}
