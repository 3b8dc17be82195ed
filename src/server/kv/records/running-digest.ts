// A digest of every change that commands have made, in order. It is part of the state, so that replicas can be compared
// at any slot without reading the store (C1). It detects accidents, not attacks.
import { SEAL_BYTES } from "./record-store.js";

/** The digest in the form in which it is stored. */
export interface DigestLanes {
  readonly a: number;
  readonly b: number;
}

export const FRESH_DIGEST: DigestLanes = { a: 0x2545f491, b: 0x1b873593 };

const TAG_COMPACTION = 0x636f6d70;
const TAG_REFUSAL = 0x72656675;
const TAG_LEASE_GRANT = 0x6c656173;
const TAG_LEASE_END = 0x656e6473;
const TAG_LEASE_TIMES = 0x74696d65;
const TAG_LEASE_CHECKPOINT = 0x6c656674;
const TAG_ACCOUNT = 0x75736572;
const TAG_SESSION = 0x73657373;
const TAG_LIMITS = 0x6c696d69;

export class RunningDigest {
  private a: number;
  private b: number;

  constructor({ a, b }: DigestLanes) {
    this.a = a | 0;
    this.b = b | 0;
  }

  get lanes(): DigestLanes {
    return { a: this.a >>> 0, b: this.b >>> 0 };
  }

  /** 53 bits. */
  get value(): number {
    return (finish(this.a) % 2 ** 21) * 2 ** 32 + finish(this.b);
  }

  /** Uses the record's seal, which is a checksum over its key, value, revisions and place. */
  record(sealed: Uint8Array): void {
    const seal = sealed[0]! | (sealed[1]! << 8) | (sealed[2]! << 16) | (sealed[SEAL_BYTES - 1]! << 24);
    this.#mix(seal);
    this.#mix(sealed.length);
  }

  compaction(revision: number): void {
    this.#mix(TAG_COMPACTION);
    this.#mixNumber(revision);
  }

  leaseGrant(id: bigint, ttl: number, owner = 0): void {
    this.#mix(TAG_LEASE_GRANT);
    this.#mixId(id);
    this.#mixNumber(ttl);
    if (owner !== 0) this.#mixNumber(owner);
  }

  leaseEnd(grant: number): void {
    this.#mix(TAG_LEASE_END);
    this.#mixNumber(grant);
  }

  /** The leader with this ballot has begun to keep the time of all leases. */
  leaseTimes(ballot: number): void {
    this.#mix(TAG_LEASE_TIMES);
    this.#mixNumber(ballot);
  }

  leaseCheckpoint(grant: number, remainingMs: number): void {
    this.#mix(TAG_LEASE_CHECKPOINT);
    this.#mixNumber(grant);
    this.#mixNumber(remainingMs);
  }

  /** A write of a client's session is executed for the first time, or the session is opened (`number` 0). */
  session(id: number, number: number): void {
    this.#mix(TAG_SESSION);
    this.#mixNumber(id);
    this.#mixNumber(number);
  }

  /** The limits of the cluster have changed, and this is their encoding. */
  limits(encoded: Uint8Array): void {
    this.#mix(TAG_LIMITS);
    for (const byte of encoded) this.#mix(byte);
  }

  /** An encoded change of users or roles. */
  account(change: Uint8Array): void {
    this.#mix(TAG_ACCOUNT);
    for (let i = 0; i < change.length; i += 1) this.#mix(change[i]!);
  }

  refusal(name: string): void {
    this.#mix(TAG_REFUSAL);
    for (let i = 0; i < name.length; i += 1) this.#mix(name.charCodeAt(i));
  }

  #mixId(id: bigint): void {
    this.#mix(Number(BigInt.asIntN(32, id)));
    this.#mix(Number(BigInt.asIntN(32, id >> 32n)));
  }

  #mixNumber(value: number): void {
    this.#mix(value % 2 ** 32);
    this.#mix(Math.floor(value / 2 ** 32));
  }

  #mix(word: number): void {
    const a = Math.imul(this.a ^ word, 0x85ebca6b);
    this.a = (a ^ (a >>> 15)) | 0;
    const b = Math.imul((this.b << 13) | (this.b >>> 19), 0xc2b2ae35) + Math.imul(word, 0x9e3779b1);
    this.b = (b ^ (b >>> 16)) | 0;
  }
}

function finish(lane: number): number {
  const h = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  return (h ^ (h >>> 13)) >>> 0;
}
