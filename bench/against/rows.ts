// The work that both systems do. Each item is one row of the table. All requests go to the leader.
import { PutRequest, RangeRequest } from "../../src/transport/proto/gen/rpc.js";
import { randomPuts, randomTxns, runGenerator } from "./generator.js";
import { runH2load } from "./h2load.js";
import type { Load } from "./load.js";

export interface Row {
  /** The name for `--rows`. */
  readonly name: string;
  readonly title: string;
  /** What is counted, and how many of them one call makes. */
  readonly unit: string;
  readonly unitsPerCall: number;
  /** The maximum number of calls in progress at the same time. */
  readonly inFlight: number;
  /** Whether the endpoint uses TLS. */
  readonly isSecure?: boolean;
  run(endpoint: string, seconds: number): Promise<Load>;
}

const PUT = "/etcdserverpb.KV/Put";
const RANGE = "/etcdserverpb.KV/Range";
const TXN = "/etcdserverpb.KV/Txn";
const key = new TextEncoder().encode("foo0000001");
const putMessage = PutRequest.encode(
  PutRequest.fromPartial({ key, value: new Uint8Array(256).fill(120) }),
).finish();
const rangeMessage = RangeRequest.encode(RangeRequest.fromPartial({ key })).finish();

function same(
  name: string,
  title: string,
  path: string,
  message: Uint8Array,
  [connections, streams]: readonly [number, number],
  isSecure = false,
): Row {
  return {
    name,
    title,
    unit: path === PUT ? "puts" : "ranges",
    unitsPerCall: 1,
    inFlight: connections * streams,
    isSecure,
    run: (endpoint, seconds) =>
      runH2load({ endpoint, isSecure, path, message, connections, streams, seconds }),
  };
}

/** Warms up both systems, and creates the key that other rows read. */
export const FIRST_ROW = same("put", "put, 10 connections x 100 streams", PUT, putMessage, [10, 100]);

export const ROWS: readonly Row[] = [
  FIRST_ROW,
  same("put-tls", "put over TLS, 10 connections x 100 streams", PUT, putMessage, [10, 100], true),
  same("put-connections", "put, 100 connections x 1 stream", PUT, putMessage, [100, 1]),
  same("put-alone", "put, one client", PUT, putMessage, [1, 1]),
  same("range", "linearizable range, 10 connections x 100 streams", RANGE, rangeMessage, [10, 100]),
  same("range-alone", "linearizable range, one client", RANGE, rangeMessage, [1, 1]),
  {
    name: "put-deadlines",
    title: "put, random keys and deadlines, 10 x 100",
    unit: "puts",
    unitsPerCall: 1,
    inFlight: 1000,
    run: (endpoint, seconds) =>
      runGenerator({
        ...{ endpoint, path: PUT, next: randomPuts(), connections: 10, streams: 100, seconds },
        timeoutMs: [10_000, 30_000],
      }),
  },
  {
    name: "txn",
    title: "transactions of 100 puts, 32 outstanding",
    unit: "keys",
    unitsPerCall: 100,
    inFlight: 32,
    run: (endpoint, seconds) =>
      runGenerator({
        ...{ endpoint, path: TXN, next: randomTxns(), connections: 4, streams: 8, seconds },
        timeoutMs: [10_000, 30_000],
      }),
  },
];
