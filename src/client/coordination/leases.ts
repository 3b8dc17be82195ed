// Creates leases and renews them. Rule: a lease counts as lost as soon as it may have expired. Its time is counted from
// when the last successful renewal was sent, not from when it was answered.
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { LeaseDefinition, type LeaseGrantResponse } from "../../transport/proto/gen/rpc.js";
import type { CallOptions } from "../api/call-options.js";
import { InvalidArgument, LeaseLost, LeaseNotFound } from "../api/errors.js";
import type { Lease, LossSignal } from "../api/lease.js";
import type { Calls } from "../calls/calls.js";
import { isWorthRepeating } from "../calls/server-errors.js";

const { methods } = LeaseDefinition;
/** A lease is renewed after a third of its time, which leaves time to try other servers. */
const RENEWALS = 3;
/** Well within what a timer can wait. */
const MAX_PAUSE_MS = MAX_TIMER_MS / 2;
const RETRY_MS = 100;
const CHECK_MS = 500;
const ENDED = "the lease has expired or was revoked";
const ANY_KEY = Uint8Array.of(0);

export async function grantLease(calls: Calls, ttlSeconds: number, options: CallOptions): Promise<KeptLease> {
  if (!Number.isSafeInteger(ttlSeconds) || ttlSeconds < 1) {
    throw new InvalidArgument(`ttlSeconds is ${ttlSeconds}; use a whole number of seconds from 1`);
  }
  // This may be retried: a lease that was granted without our knowledge expires.
  const request = { TTL: ttlSeconds, ID: 0n };
  const grant = (): Promise<LeaseGrantResponse> =>
    calls.repeatable(LeaseDefinition, methods.leaseGrant, request, { ...options, isQuick: true });
  const sentAt = calls.clock.now();
  const response = await grant();
  const answeredAt = calls.clock.now();
  // If finding a server took most of the lease's time, it would count as lost before it could be renewed.
  const isStale = answeredAt - sentAt > (response.TTL * 1000) / 2;
  return isStale ? new KeptLease(calls, await grant(), answeredAt) : new KeptLease(calls, response, sentAt);
}

export class KeptLease implements Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly signal: LossSignal;
  readonly #calls: Calls;
  readonly #loss: AbortController;
  #endsAt = 0;
  #renewal: unknown;
  #expiry: unknown;
  #isRevoked = false;
  readonly #ignoreClose: () => void;
  readonly #ignoreHistory: () => void;

  constructor(calls: Calls, { ID, TTL }: LeaseGrantResponse, sentAt: number) {
    this.id = ID;
    this.ttlSeconds = TTL;
    this.#calls = calls;
    this.#loss = new AbortController();
    this.signal = this.#loss.signal;
    this.#ignoreClose = calls.onClose(() => this.#lose("the client was closed"));
    // The backup may have the lease, but not all that was done with it.
    this.#ignoreHistory = calls.histories.current.onEnd((error) => this.#lose(error.message, error));
    this.#renewed(sentAt);
  }

  #renewed(sentAt: number): void {
    const ttlMs = this.ttlSeconds * 1000;
    this.#endsAt = sentAt + ttlMs;
    const { clock } = this.#calls;
    clock.cancel(this.#expiry);
    this.#expiry = clock.at(this.#endsAt, () => this.#lose("no server has confirmed the lease in time"));
    // A slow answer has used up some of the time.
    const leftMs = this.#endsAt - clock.now();
    this.#renewAfter(Math.max(0, Math.min(ttlMs / RENEWALS, leftMs / 2, MAX_PAUSE_MS)));
  }

  #renewAfter(ms: number): void {
    const { clock } = this.#calls;
    this.#renewal = clock.at(clock.now() + ms, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const sentAt = this.#calls.clock.now();
    const { histories } = this.#calls;
    const { seen } = histories;
    try {
      const options = { timeoutMs: Math.max(1, this.#endsAt - sentAt), signal: this.signal, isQuick: true };
      const { header, TTL } = await this.#calls.repeatable(
        LeaseDefinition,
        methods.leaseKeepAlive,
        { ID: this.id },
        options,
      );
      if (this.#isRevoked || this.signal.aborted) return;
      if (TTL > 0) this.#renewed(sentAt);
      else this.#lose(ENDED);
      // The renewal holds whether or not this is answered, and the next one asks again.
      if (histories.isBehind(header, seen)) this.#calls.checkRevision(ANY_KEY).catch(() => {});
    } catch (error) {
      if (this.#isRevoked || this.signal.aborted) return;
      if (isWorthRepeating(error)) this.#renewAfter(RETRY_MS);
      else this.#lose("the lease cannot be kept alive", error);
    }
  }

  /** Aborts the signal if a server says at once that the lease has ended. Otherwise the next renewal finds out. */
  async check(): Promise<void> {
    const request = { ID: this.id, keys: false };
    const answer = await this.#calls
      .repeatable(LeaseDefinition, methods.leaseTimeToLive, request, { timeoutMs: CHECK_MS })
      .catch(() => null);
    if (answer !== null && answer.TTL < 0) this.#lose(ENDED);
  }

  #lose(text: string, cause?: unknown): void {
    if (this.#isRevoked || this.signal.aborted) return;
    this.#stop();
    this.#loss.abort(new LeaseLost(text, { cause }));
  }

  #stop(): void {
    this.#ignoreClose();
    this.#ignoreHistory();
    this.#calls.clock.cancel(this.#renewal);
    this.#calls.clock.cancel(this.#expiry);
  }

  async revoke(options: CallOptions = {}): Promise<void> {
    this.#isRevoked = true;
    this.#stop();
    await revokeLease(this.#calls, this.id, options);
  }
}

/** Also succeeds if the lease has already ended. */
export async function revokeLease(calls: Calls, id: bigint, options: CallOptions): Promise<void> {
  try {
    await calls.repeatable(LeaseDefinition, methods.leaseRevoke, { ID: id }, { ...options, isQuick: true });
  } catch (error) {
    if (!(error instanceof LeaseNotFound)) throw error;
  }
}
