// The suite with values of 256 bytes, whose load costs little CPU time itself. All requests go to the leader.
import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest, RangeRequest } from "../../src/transport/proto/gen/rpc.js";
import { makeCertificate } from "../../src/transport/tls/make-certificate.js";
import type { RealCluster } from "../../test/support/real-cluster.js";
import { randomPuts, randomTxns, runGenerator } from "./generator.js";
import { runH2load } from "./h2load.js";
import type { Load } from "./load.js";
import { type Figures, measure } from "./measure.js";
import type { Row, Suite } from "./suite.js";

const WARM_UP_SECONDS = 1;
/** Time for calls left over from the warm-up to end. */
const SETTLE_MS = 100;
const DAY_MS = 86_400_000;

interface LoadRow extends Row {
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
): LoadRow {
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
const FIRST_ROW = same("put", "put, 10 connections x 100 streams", PUT, putMessage, [10, 100]);

const ROWS: readonly LoadRow[] = [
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
        endpoint,
        path: PUT,
        next: randomPuts(),
        connections: 10,
        streams: 100,
        seconds,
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
        endpoint,
        path: TXN,
        next: randomTxns(),
        connections: 4,
        streams: 8,
        seconds,
        timeoutMs: [10_000, 30_000],
      }),
  },
];

export const SMALL_VALUES: Suite = {
  name: "small",
  rows: ROWS,
  title: () => "Values of 256 bytes",
  prepare() {
    if (spawnSync("h2load", ["--version"], { stdio: "ignore" }).status === 0) return;
    throw new Error("there is no program h2load, which makes the load: install Debian's nghttp2-client");
  },
  options: async () => ({
    certificate: await makeCertificate({
      commonName: "benchmark",
      hosts: ["127.0.0.1"],
      usages: ["server"],
      notAfter: new Date(Date.now() + DAY_MS),
    }),
  }),
  async open(cluster, { seconds }) {
    await FIRST_ROW.run(cluster.endpoint(await cluster.leader()), WARM_UP_SECONDS);
    return { measure: (row) => measureRow(ROWS.find((each) => each === row)!, cluster, seconds) };
  },
};

async function measureRow(row: LoadRow, cluster: RealCluster, seconds: number): Promise<Figures> {
  const leader = await cluster.leader();
  const endpoint = row.isSecure ? cluster.secureEndpoint(leader) : cluster.endpoint(leader);
  await row.run(endpoint, WARM_UP_SECONDS);
  await sleep(SETTLE_MS);
  const failedBefore = failedCalls(await cluster.metrics(leader));
  const figures = await measure(cluster, async () => {
    const { calls, perSecond, p50, p99 } = await row.run(endpoint, seconds);
    return { units: calls * row.unitsPerCall, seconds: calls / perSecond, p50, p99 };
  });
  // Calls in progress when the load ends may count as failed.
  const failed = failedCalls(await cluster.metrics(leader)) - failedBefore;
  if (failed > row.inFlight) throw new Error(`${failed} calls failed, so the figures mean nothing`);
  return figures;
}

/** The load generator cannot see these failures, because HTTP status 200 comes with every gRPC status. */
export function failedCalls(metrics: string): number {
  const counts = metrics.matchAll(/^grpc_server_handled_total\{[^}]*grpc_code="(\w+)"[^}]*\} (\S+)$/gm);
  return [...counts].reduce((sum, [, code, count]) => sum + (code === "OK" ? 0 : Number(count)), 0);
}
