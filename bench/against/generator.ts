// Generates load in this process, for requests that differ from each other. They are copied from templates and sent
// with the client side of Synod's own transport, so that a call costs less here than on any server.
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../src/base/random.js";
import { PutRequest, TxnRequest } from "../../src/transport/proto/gen/rpc.js";
import { connectGrpc, type GrpcChannel } from "../../src/transport/sockets/grpc-channel.js";
import { type Load, loadOf } from "./load.js";

const KEYS = 100_000;
const KEY_DIGITS = 12;
const VALUE_BYTES = 256;
const PUTS_IN_TXN = 100;
const TXNS = 64;
const encoder = new TextEncoder();

/** Returns the next request, whose bytes do not change afterwards. */
export type NextRequest = () => Uint8Array;

export interface DifferingRequests {
  readonly endpoint: string;
  readonly path: string;
  readonly next: NextRequest;
  readonly connections: number;
  readonly streams: number;
  readonly seconds: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Each stream makes one call in this time. Default: as many as it can. */
  readonly intervalMs?: number;
  /** Ends the work sooner when it returns true. */
  readonly isOver?: (() => boolean) | undefined;
  /** Each call has its own deadline, within this range of milliseconds. */
  readonly timeoutMs: readonly [least: number, most: number];
}

function keyOf(number: number): Uint8Array {
  return encoder.encode(String(number).padStart(KEY_DIGITS, "0"));
}

function randomValue(random: Random): Uint8Array {
  return Uint8Array.from({ length: VALUE_BYTES }, () => random.below(256));
}

/** Puts to random keys. */
export function randomPuts(): NextRequest {
  const random = new Random(1);
  const put = PutRequest.fromPartial({ key: keyOf(0), value: randomValue(random) });
  const template = PutRequest.encode(put).finish();
  // The key is the first field: a tag, the length, and the bytes.
  const end = 2 + KEY_DIGITS;
  return () => {
    const request = template.slice();
    let rest = random.below(KEYS);
    for (let at = end - 1; rest > 0; at -= 1, rest = Math.floor(rest / 10)) request[at] = 48 + (rest % 10);
    return request;
  };
}

/** Transactions of 100 puts each, all to different keys, from a random one on. */
export function randomTxns(): NextRequest {
  const random = new Random(2);
  const txns = Array.from({ length: TXNS }, () => {
    const first = random.below(KEYS);
    const success = Array.from({ length: PUTS_IN_TXN }, (_, i) => ({
      requestPut: { key: keyOf((first + i * 997) % KEYS), value: randomValue(random) },
    }));
    return TxnRequest.encode(TxnRequest.fromPartial({ success })).finish();
  });
  return () => txns[random.below(TXNS)]!;
}

export async function runGenerator(requests: DifferingRequests): Promise<Load> {
  const { endpoint, connections, streams, seconds } = requests;
  const [host, port] = endpoint.split(":");
  const options = { authority: endpoint, timeoutMs: 5000, userAgent: "synod-bench" };
  const channels: GrpcChannel[] = [];
  try {
    for (let i = 0; i < connections; i += 1) {
      channels.push(await connectGrpc(connect(Number(port), host), options));
    }
    const times: number[] = [];
    const startedAt = performance.now();
    const end = startedAt + seconds * 1000;
    const workers = channels.flatMap((channel) =>
      Array.from({ length: streams }, () => callUntil(end, channel, requests, times)),
    );
    await Promise.all(workers);
    return loadOf(Float64Array.from(times), (performance.now() - startedAt) / 1000);
  } finally {
    for (const channel of channels) channel.close();
  }
}

async function callUntil(
  end: number,
  { client }: GrpcChannel,
  {
    path,
    next,
    metadata = {},
    intervalMs,
    isOver = () => false,
    timeoutMs: [least, most],
  }: DifferingRequests,
  times: number[],
): Promise<void> {
  for (let since = performance.now(), dueAt = since; since < end && !isOver();) {
    const timeoutMs = least + Math.random() * (most - least);
    await client.unary(path, next(), { timeoutMs, metadata });
    const now = performance.now();
    times.push(now - since);
    since = now;
    if (intervalMs === undefined) continue;
    dueAt += intervalMs;
    await sleep(Math.max(0, dueAt - now));
    since = performance.now();
  }
}
