// Load for a cluster with a large store: first all keys once, in transactions, then single puts to random keys, either
// as many as possible or at a fixed rate.

import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@grpc/grpc-js";
import { Random } from "../../src/base/random.js";
import { TxnRequest, TxnResponse } from "../../src/transport/proto/gen/rpc.js";
import { put, unary } from "../../test/system/cluster/unary.js";

const PUTS_IN_TXN = 100;
const TXNS_IN_FLIGHT = 8;
const ATTEMPTS = 50;
const AGAIN_MS = 200;
const encoder = new TextEncoder();

/** The load consists of large transactions. With etcd's default of 100,000 all of them would stay in its memory. */
export const ETCD_FLAGS: readonly string[] = [
  "--snapshot-count",
  "10000",
  "--quota-backend-bytes",
  String(64 * 2 ** 30),
];
export const KEY_PREFIX = "key-";

/** Multiplying by a large odd number scatters the keys, and keeps them distinct. */
function keyOf(number: number): string {
  return KEY_PREFIX + String(Math.imul(number, 0x9e3779b1) >>> 0).padStart(12, "0");
}

/** Puts the keys from 0 up to but not including `keys`. The values differ, because a store may compress them. */
export async function fill(clients: readonly Client[], keys: number, valueBytes: number): Promise<void> {
  let next = 0;
  const worker = async (w: number): Promise<void> => {
    const client = clients[w % clients.length]!;
    const value = randomValues(new Random(w + 1), valueBytes);
    while (next < keys) {
      const first = next;
      next = Math.min(keys, next + PUTS_IN_TXN);
      const success = Array.from({ length: next - first }, (_, i) => ({
        requestPut: { key: encoder.encode(keyOf(first + i)), value: value() },
      }));
      await untilDone(() =>
        unary(client, "/etcdserverpb.KV/Txn", TxnRequest, TxnResponse, TxnRequest.fromPartial({ success })),
      );
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, (_, w) => worker(w)));
}

/** Repeats calls that a server refuses because it is overloaded. Putting the same value twice does no harm. */
export async function untilDone(call: () => Promise<unknown>): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await call();
      return;
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(AGAIN_MS);
    }
  }
}

/** Values of this many bytes that cannot be compressed, taken from random places in one long random sequence. */
function randomValues(random: Random, bytes: number): () => Uint8Array {
  const stretch = Uint8Array.from({ length: 65_536 + bytes }, () => random.below(256));
  return () => {
    const start = random.below(65_536);
    return stretch.subarray(start, start + bytes);
  };
}

export interface PutFigures {
  readonly puts: number;
  readonly failed: number;
  readonly perSecond: number;
  /** Latency in milliseconds: 99.9 % of the puts took no longer. */
  readonly p999: number;
}

export interface PutsOptions {
  readonly keys: number;
  readonly valueBytes: number;
  /** Keeps this many puts in progress: the next one starts when one is answered. */
  readonly inFlight?: number;
  /** Or starts this many per second, however long they take. */
  readonly rate?: number;
}

const TICK_MS = 10;
/** Limits the puts in progress at a fixed rate, because they would all pile up on a server that is slower. */
const MOST_IN_FLIGHT = 2_000;

/** Sends puts until `end` has settled, to all clients in turn. */
export async function putUntil(
  end: Promise<unknown>,
  clients: readonly Client[],
  options: PutsOptions,
): Promise<PutFigures> {
  const { keys, valueBytes, inFlight = 0, rate = 0 } = options;
  const random = new Random(keys);
  const value = randomValues(random, valueBytes);
  const times: number[] = [];
  let failed = 0;
  let number = 0;
  let isOver = false;
  const setOver = (): void => {
    isOver = true;
  };
  end.then(setOver, setOver);
  let outstanding = 0;
  const one = async (): Promise<void> => {
    number += 1;
    outstanding += 1;
    const key = keyOf(random.below(keys));
    const startedAt = performance.now();
    try {
      await put(clients[number % clients.length]!, key, value());
      times.push(performance.now() - startedAt);
    } catch {
      failed += 1;
      await sleep(AGAIN_MS);
    }
    outstanding -= 1;
  };
  const worker = async (): Promise<void> => {
    while (!isOver) await one();
  };
  const startedAt = performance.now();
  const workers = Array.from({ length: inFlight }, worker);
  for (let sent = 0; rate > 0 && !isOver;) {
    const due = ((performance.now() - startedAt) * rate) / 1000;
    for (; sent < due && outstanding < MOST_IN_FLIGHT; sent += 1) void one();
    sent = Math.max(sent, Math.floor(due));
    await sleep(TICK_MS);
  }
  await end;
  await Promise.all(workers);
  while (outstanding > 0) await sleep(TICK_MS);
  const seconds = (performance.now() - startedAt) / 1000;
  times.sort((a, b) => a - b);
  const p999 = times[Math.floor(times.length * 0.999)] ?? Number.NaN;
  return { puts: times.length, failed, perSecond: times.length / seconds, p999 };
}
