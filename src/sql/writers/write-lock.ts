// A replica's side of the write lock. It keeps the lock until another replica wants it, so a lone writer asks once.
// Rule: only a replica that can write now has the lock or waits for it. One that is behind first catches up without it.

import { inTime } from "../../base/wait.js";
import { isBusy } from "../../library/for-products/errors.js";
import { pause, waitUntil, wouldHandBack } from "../../library/for-products/replicas.js";
import { Answer, encodeLockRequest, Wish } from "./lock-keeper.js";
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
/** A replica with more lag does not ask for the lock. */
const MAX_LAG_TO_ASK_MS = 250;
/** A holder with more lag, or whose disk has not answered for longer, gives the lock to those who wait. */
const MAX_LAG_TO_HOLD_MS = 1000;
/** The same during a migration, which may be waiting for its own changes to be saved, and fails without the lock. */
const MAX_LAG_TO_MIGRATE_MS = 5000;
/** Such a holder asks again after this time even if its disk is still slow, so that its own writers get a turn. */
const MAX_BACKOFF_MS = 10_000;

/** What travels with the lock, from one holder to the next. */
export interface HandedOver {
  /** Whether it has entries that are yet to be proposed, and which a release would overtake. */
  readonly isHoldingBack: boolean;
  handOver(): Uint8Array;
  /** The bytes are empty unless the last holder has released the lock. */
  receive(handover: Uint8Array): void;
}

/** For a form whose SQL blocks the replica's thread: it keeps the lock while the holder cannot renew it. */
export interface OwnReservation {
  readonly isActive: boolean;
  renew(): Promise<void>;
  end(): void;
}

export interface LockOptions {
  readonly chain: HandedOver | undefined;
  readonly reservation: OwnReservation | undefined;
  isMigrating(): boolean;
  /** While this is true, the replica gives the lock up, and does not ask for it. */
  isSuspended(): boolean;
}

export class WriteLock {
  readonly #options: LockOptions;
  readonly #chain: HandedOver | undefined;
  readonly #replica: SomeReplica;
  /** This counts the callers of `need` that are not done yet, whether or not the lock is held. */
  #users = 0;
  /** A user has finished since the leader's last answer. If none has, the next answer releases an idle lock. */
  #wasUsed = false;
  /** The leader's last answer said that another replica waits for the lock, or is likely to ask for it soon. */
  #isWanted = false;
  /** When this replica learned, during the present grant, that another one wants the lock. */
  #wantedSince = 0;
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
  /** It has lagged, or was too slow to renew the lock, and has not caught up promptly since. */
  #mustCatchUp = false;
  /** When this replica gave the lock up because it was holding the others up. The next grant resets it. */
  #heldUpAt = Number.NEGATIVE_INFINITY;
  /** The latest revision that a backoff has seen, and when it first saw it. */
  #lastChange = { revision: 0, seenAt: 0 };
  #isClosed = false;
  /** This replica believes that it has the lock. The leader may have let it expire, so safety never depends on this. */
  isHeld = false;
  /** This counts how often the lock has been granted. Other replicas may have written between two grants. */
  grants = 0;

  constructor(replica: SomeReplica, options: LockOptions) {
    this.#options = options;
    this.#chain = options.chain;
    this.#replica = replica;
  }

  /** Asks for the lock, and for it again if it is lost, until the returned function is called. */
  need(): () => void {
    this.#users += 1;
    if (!this.#isAsking) void this.#keepAsking();
    return () => {
      this.#users -= 1;
      this.#wasUsed = true;
      if (this.#users === 0) this.#options.reservation?.end();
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

  /** With a reservation, this keeps the lock even if this process is blocked, until it is no longer needed. */
  async reserve(): Promise<void> {
    if (this.isHeld) await this.#options.reservation?.renew();
  }

  release(): void {
    this.#options.reservation?.end();
    if (!this.isHeld) return;
    this.isHeld = false;
    void this.#ask(Wish.release, this.#chain?.handOver());
    this.#onRelease();
  }

  /** Gives up the lock, or the place in its queue, and never asks again. */
  close(): void {
    this.#isClosed = true;
    if (this.#isAsking && !this.isHeld) void this.#ask(Wish.release);
    this.release();
  }

  async #keepAsking(): Promise<void> {
    const replica = this.#replica;
    this.#isAsking = true;
    while (replica.isOpen && !this.#isClosed && (this.isHeld || this.#users > 0)) {
      const { leader } = replica;
      if (this.#options.isSuspended()) {
        this.release();
        await waitUntil(replica, () => !this.#options.isSuspended());
        continue;
      }
      if (!this.isHeld && (this.#mustCatchUp || !this.#canWriteNow)) {
        await this.#catchUp();
        continue;
      }
      if (this.#options.reservation?.isActive) void this.reserve();
      const wish = !this.isHeld ? Wish.acquire : this.#isWanted ? Wish.keepWanted : Wish.keep;
      const answer = await this.#ask(wish);
      // The answer to `keep` may come after a release.
      if (answer !== null && (wish === Wish.acquire || this.isHeld)) this.#onAnswer(answer);
      if (wish === Wish.acquire && this.#chain !== undefined) await this.#untilRenewalIsDue();
      // If all disks hang, the replicas would otherwise pass the lock around as fast as the network allows.
      if (!this.isHeld && this.#holdsOthersUp) await pause(replica, RETRY_MS);
      if (answer !== null) continue;
      if (this.#users === 0) this.isHeld = false;
      await waitUntil(replica, () => replica.leader !== leader, { at: replica.clock.now() + RETRY_MS });
    }
    this.#isAsking = false;
  }

  get #canWriteNow(): boolean {
    const { isReadable, isTimeReady, lagMs } = this.#replica;
    return isReadable && isTimeReady && lagMs <= MAX_LAG_TO_ASK_MS && !this.#isBackingOff();
  }

  /**
   * A replica whose disk has held the others up would otherwise take the lock back at once, and do so again. It need
   * not wait if no other replica writes, or if the leader's disk is slow too.
   */
  #isBackingOff(): boolean {
    const replica = this.#replica;
    const { revision } = replica;
    const now = replica.clock.now();
    if (now >= this.#heldUpAt + MAX_BACKOFF_MS) return false;
    if (revision !== this.#lastChange.revision) this.#lastChange = { revision, seenAt: now };
    const othersWrite = now < Math.max(this.#heldUpAt, this.#lastChange.seenAt) + LEASE_MS;
    return othersWrite && this.#hasSlowerDiskThanLeader;
  }

  get #hasSlowerDiskThanLeader(): boolean {
    return wouldHandBack(this.#replica.status(), this.#replica.options.id);
  }

  get #holdsOthersUp(): boolean {
    if (!this.#isWanted) return false;
    const { clock, lagMs, diskWaitMs, lackOfSpace } = this.#replica;
    const isMigrating = this.#options.isMigrating() && lackOfSpace === null;
    const maxMs = isMigrating ? MAX_LAG_TO_MIGRATE_MS : MAX_LAG_TO_HOLD_MS;
    // If the holder's disk hangs, its lag stays 0: no other replica can write, so it has nothing to execute.
    if (Math.max(lagMs, diskWaitMs) > maxMs) return true;
    // A migration that makes progress would be left half done.
    if (isMigrating || !this.isHeld) return false;
    // One commit can wait for a slow disk several times, and each time for less than the limit.
    return clock.now() - this.#wantedSince > maxMs && this.#hasSlowerDiskThanLeader;
  }

  /** On a congested link, a replica does not even hear how far it is behind. But then this takes long. */
  async #catchUp(): Promise<void> {
    const replica = this.#replica;
    const { clock, revision } = replica;
    const dueAt = clock.now() + LEASE_MS;
    try {
      await replica.catchUp();
      // A slow catch-up matters only if other replicas are writing.
      this.#mustCatchUp = clock.now() > dueAt && replica.revision !== revision;
    } catch (error) {
      if (!isBusy(error)) throw error;
      this.#mustCatchUp = true;
    }
    if (this.#mustCatchUp || !this.#canWriteNow) await pause(replica, RETRY_MS);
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
    this.#mustCatchUp = this.isHeld && answer === Answer.lost;
    this.isHeld = answer !== Answer.lost;
    if (isGrant || !this.#isWanted) this.#wantedSince = this.#replica.clock.now();
    this.#isWanted = answer === Answer.wanted;
    const isIdle = this.#users === 0 && (this.#isWanted || !this.#wasUsed);
    const holdsOthersUp = this.#holdsOthersUp;
    // Do not back off if the lock is handed straight back, or during a migration, when others could get ahead of it.
    if (holdsOthersUp && !isGrant && !this.#options.isMigrating()) this.#heldUpAt = this.#replica.clock.now();
    if (isIdle || !this.isHeld || this.#isClosed || holdsOthersUp) this.release();
    this.#wasUsed = false;
    if (!isGrant) return;
    this.#heldUpAt = Number.NEGATIVE_INFINITY;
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
