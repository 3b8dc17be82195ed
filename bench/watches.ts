// `npm run bench -- watches`: how fast events reach the watches of one member of three, and what watches cost puts. All
// clients run in this process.
import { parseArgs } from "node:util";
import type { ClientCall } from "../src/transport/grpc/client-call.js";
import { WatchRequest } from "../src/transport/proto/gen/rpc.js";
import type { GrpcChannel } from "../src/transport/sockets/grpc-channel.js";
import type { RealCluster } from "../test/support/real-cluster.js";
import { type Load, loadOf } from "./against/load.js";
import { forEachSystem } from "./clusters.js";
import { CONNECTIONS, channelTo, KEYS, PUT, putOf, putsAtFullRate } from "./full-rate.js";

const WATCH = "/etcdserverpb.Watch/Watch";
const MINUTES = 10;
const encoder = new TextEncoder();

/** Watches on a few connections, with one stream on each, as client libraries have them. */
class Watches {
  readonly #channels: readonly GrpcChannel[];
  /** Responses so far. */
  received: number;
  onResponse: () => void;

  private constructor(channels: readonly GrpcChannel[]) {
    this.#channels = channels;
    this.received = 0;
    this.onResponse = () => {};
  }

  /** `rangeOf` names the keys that each watch is for. */
  static async open(endpoint: string, count: number, rangeOf: (watch: number) => [string, string]) {
    const channels: GrpcChannel[] = [];
    for (let i = 0; i < Math.min(CONNECTIONS, count); i += 1) channels.push(await channelTo(endpoint));
    const watches = new Watches(channels);
    const streams = channels.map(({ client }) => client.open(WATCH));
    for (const stream of streams) void watches.#receive(stream);
    for (let i = 0; i < count; i += 1) {
      const [key, end] = rangeOf(i).map((text) => encoder.encode(text)) as [Uint8Array, Uint8Array];
      const request = WatchRequest.fromPartial({ createRequest: { key, rangeEnd: end } });
      await streams[i % streams.length]!.send(WatchRequest.encode(request).finish());
    }
    await watches.until(count);
    return watches;
  }

  async #receive(stream: ClientCall): Promise<void> {
    try {
      while ((await stream.next()) !== null) {
        this.received += 1;
        this.onResponse();
      }
    } catch {
      // The connection was closed: the measurement is over.
    }
  }

  until(received: number): Promise<void> {
    return new Promise((resolve) => {
      this.onResponse = () => {
        if (this.received >= received) resolve();
      };
      this.onResponse();
    });
  }

  close(): void {
    for (const channel of this.#channels) channel.close();
  }
}

/** Puts one key again and again, each time after every watch has been told of the last put. */
async function deliver(endpoint: string, count: number, seconds: number): Promise<Load> {
  const watches = await Watches.open(endpoint, count, () => ["watched", ""]);
  const writer = await channelTo(endpoint);
  const request = putOf("watched");
  const times: number[] = [];
  const startedAt = performance.now();
  for (const end = startedAt + seconds * 1000; performance.now() < end;) {
    const since = performance.now();
    const told = watches.until(watches.received + count);
    const { onResponse } = watches;
    watches.onResponse = () => {
      times.push(performance.now() - since);
      onResponse();
    };
    await Promise.all([writer.client.unary(PUT, request), told]);
  }
  watches.close();
  writer.close();
  return loadOf(Float64Array.from(times), (performance.now() - startedAt) / 1000);
}

async function measure(name: string, cluster: RealCluster, counts: readonly number[], seconds: number) {
  const endpoint = cluster.endpoint(await cluster.leader());
  await putsAtFullRate(endpoint, 2);
  for (const count of counts) {
    const { perSecond, p50, p99 } = await deliver(endpoint, count, seconds);
    const delays = `delay ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`;
    console.log(`${name}: ${count} watches of one key: ${Math.round(perSecond)} events/s, ${delays}`);
  }
  const alone = await putsAtFullRate(endpoint, seconds);
  console.log(`${name}: puts without watches: ${Math.round(alone.perSecond)}/s`);
  for (const [what, rangeOf] of [
    ["one key each, so that a put is one event", (i: number): [string, string] => [`key/${i}`, ""]],
    ["all keys, so that a put is 100 events", (): [string, string] => ["key/", "key0"]],
  ] as const) {
    const watches = await Watches.open(endpoint, KEYS, rangeOf);
    const { perSecond } = await putsAtFullRate(endpoint, seconds);
    watches.close();
    const loss = Math.round(100 * (1 - perSecond / alone.perSecond));
    console.log(`${name}: puts with 100 watches, ${what}: ${Math.round(perSecond)}/s, ${loss} % less`);
  }
}

/** Returns the exit status. */
export async function benchWatches(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      etcd: { type: "boolean", default: false },
      watches: { type: "string", default: "1,100,10000" },
      seconds: { type: "string", default: "3" },
    },
  });
  const counts = values.watches.split(",").map(Number);
  const seconds = Number(values.seconds);
  await forEachSystem(values.etcd, MINUTES, (name, cluster) => measure(name, cluster, counts, seconds));
  return 0;
}
