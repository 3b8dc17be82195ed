// A replica's side of the write lock. It keeps the lock until another replica wants it, so a lone writer asks once.

import { allKnow } from "../../../base/protocol-versions.js";
import { inTime } from "../../../base/wait.js";
import { isBusy } from "../../../library/for-products/errors.js";
import { waitUntil } from "../../../library/for-products/replicas.js";
import { Answer, encodeLockRequest, Wish } from "./lock-keeper.js";
import { announceReservation } from "./reservation.js";
import type { SomeReplica } from "./some-replica.js";
import { SqlTopic } from "./topics.js";

/** A replica that dies with the lock holds up the others for little more than this. */
const LEASE_MS = 1000;
/** A trial blocks the process, and so do its rerun and its entry. */
const LEASE_PER_COST = 4;
/** While others wait, a replica begins no new transaction after this time. Each change of holder costs a round trip. */
const SHARE_MS = 40;
/** The same if the lock takes the commits in flight along, which makes a change of holder much cheaper. */
const CHAINED_SHARE_MS = 15;
const RETRY_MS = 20;
/** A reservation lasts this share of the busy timeout, so that writers outlast a replica that dies with one. */
const RESERVED_SHARE = 0.8;
const RENEWAL_MS = 250;

/** What travels with the lock, from one holder to the next. */
export interface HandedOver {
  /** Whether it has entries that are yet to be proposed, and which a release would overtake. */
  readonly isHoldingBack: boolean;
  handOver(): Uint8Array;
  /** The bytes are empty unless the last holder has released the lock. */
  receive(handover: Uint8Array): void;
}

export class WriteLock {
  readonly #chain: HandedOver | undefined;
  readonly #replica: SomeReplica;
  /** This counts the callers of `need` that are not done yet, whether or not the lock is held. */
  #users = 0;
  /** A user has finished since the leader's last answer. If none has, the next answer releases an idle lock. */
  #wasUsed = false;
  /** The leader's last answer said that another replica waits for the lock, or is likely to ask for it soon. */
  #isWanted = false;
  /** It is true while the loop of `#keepAsking` runs. There is never more than one. */
  #isAsking = false;
  /** This replica's share of time counts from this moment, when the latest grant arrived. */
  #grantedAt = 0;
  /** A release calls this to end the wait in `#untilRenewalIsDue`. At other times it has no effect. */
  #onRelease = (): void => {};
  /** This numbers the requests, so that the leader can ignore a release that a later request has overtaken. */
  #requests = 0;
  /** Each request asks for a lease of this length. It is never less than `LEASE_MS`. */
  #leaseMs = LEASE_MS;
  readonly #reservedMs: number;
  /** The reservation was last announced at this time. It is null before that, and once this replica has ended it. */
  #reservedAt: number | null = null;
  /** This replica believes that it has the lock. The leader may have let it expire, so safety never depends on this. */
  isHeld = false;
  /** This counts how often the lock has been granted. Other replicas may have written between two grants. */
  grants = 0;

  constructor(replica: SomeReplica, busyTimeoutMs: number, chain?: HandedOver) {
    this.#chain = chain;
    this.#reservedMs = RESERVED_SHARE * busyTimeoutMs;
    this.#replica = replica;
  }

  /** Asks for the lock, and for it again if it is lost, until the returned function is called. */
  need(): () => void {
    this.#users += 1;
    if (!this.#isAsking) void this.#keepAsking();
    return () => {
      this.#users -= 1;
      this.#wasUsed = true;
      if (this.#users === 0) this.#endReservation();
      if (this.#users === 0 && this.#isWanted) this.release();
    };
  }

  get isShareOver(): boolean {
    const shareMs = this.#chain === undefined ? SHARE_MS : CHAINED_SHARE_MS;
    return this.#isWanted && this.#replica.clock.now() >= this.#grantedAt + shareMs;
  }

  /** Call this between two transactions. */
  offer(): void {
    if (this.#users === 1 && this.isShareOver && !this.#chain?.isHoldingBack) this.release();
  }

  /** The next trial is expected to take this long. */
  expect(costMs: number): void {
    this.#leaseMs = LEASE_MS + LEASE_PER_COST * costMs;
  }

  /** Keeps the lock even if this process is blocked, until it is released or no longer needed. */
  async reserve(): Promise<void> {
    const { clock, roster } = this.#replica;
    const isRecent = this.#reservedAt !== null && clock.now() < this.#reservedAt + RENEWAL_MS;
    if (!this.isHeld || isRecent || !allKnow(roster, "guardedMigrations")) return;
    this.#reservedAt = clock.now();
    await announceReservation(this.#replica, this.#reservedMs);
  }

  #endReservation(): void {
    if (this.#reservedAt === null) return;
    this.#reservedAt = null;
    void announceReservation(this.#replica, 0);
  }

  release(): void {
    this.#endReservation();
    if (!this.isHeld) return;
    this.isHeld = false;
    void this.#ask(Wish.release, this.#chain?.handOver());
    this.#onRelease();
  }

  async #keepAsking(): Promise<void> {
    const replica = this.#replica;
    this.#isAsking = true;
    while (replica.isOpen && (this.isHeld || this.#users > 0)) {
      const { leader } = replica;
      const wish = !this.isHeld ? Wish.acquire : this.#isWanted ? Wish.keepWanted : Wish.keep;
      const answer = await this.#ask(wish);
      // The answer to `keep` may come after a release.
      if (answer !== null && (wish === Wish.acquire || this.isHeld)) this.#onAnswer(answer);
      if (wish === Wish.acquire && this.#chain !== undefined) await this.#untilRenewalIsDue();
      if (answer !== null) continue;
      if (this.#users === 0) this.isHeld = false;
      await waitUntil(replica, () => replica.leader !== leader, { at: replica.clock.now() + RETRY_MS });
    }
    this.#isAsking = false;
  }

  /** A lock that others want is mostly passed on within its share, so asking to keep it would only cost messages. */
  async #untilRenewalIsDue(): Promise<void> {
    if (!this.isHeld || !this.#isWanted) return;
    const released = new Promise<void>((resolve) => {
      this.#onRelease = resolve;
    });
    await inTime(this.#replica.clock, 2 * CHAINED_SHARE_MS, released);
  }

  #onAnswer(bytes: Uint8Array): void {
    const answer = bytes[0] as Answer;
    const isGrant = !this.isHeld && answer !== Answer.lost;
    if (isGrant) this.#chain?.receive(bytes.subarray(1));
    this.isHeld = answer !== Answer.lost;
    this.#isWanted = answer === Answer.wanted;
    if (this.#users === 0 && (this.#isWanted || !this.#wasUsed)) this.release();
    this.#wasUsed = false;
    if (!isGrant) return;
    this.grants += 1;
    this.#grantedAt = this.#replica.clock.now();
    this.#replica.waiters.wake();
  }

  /** Null if no leader answers. */
  async #ask(wish: Wish, handover?: Uint8Array): Promise<Uint8Array | null> {
    const replica = this.#replica;
    this.#requests += 1;
    const question = encodeLockRequest({
      wish,
      from: replica.options.id,
      number: this.#requests,
      leaseMs: this.#leaseMs,
      handover,
    });
    try {
      return await replica.askLeader(question, { topic: SqlTopic.writeLock });
    } catch (error) {
      if (!isBusy(error)) throw error;
      return null;
    }
  }
}
