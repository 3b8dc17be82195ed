// Puts at full rate to one member, to see what other work costs them.
import { connect } from "node:net";
import { PutRequest } from "../src/transport/proto/gen/rpc.js";
import { connectGrpc, type GrpcChannel } from "../src/transport/sockets/grpc-channel.js";
import { type NextRequest, runGenerator } from "./against/generator.js";
import type { Load } from "./against/load.js";

export const PUT = "/etcdserverpb.KV/Put";
export const CONNECTIONS = 10;
export const STREAMS = 100;
/** Number of keys that are put in turn: `key/0` and so on. */
export const KEYS = 100;
const VALUE = new Uint8Array(256).fill(120);
const encoder = new TextEncoder();

export function putOf(key: string, lease = 0n): Uint8Array {
  return PutRequest.encode(
    PutRequest.fromPartial({ key: encoder.encode(key), value: VALUE, lease }),
  ).finish();
}

export function channelTo(endpoint: string): Promise<GrpcChannel> {
  const [host, port] = endpoint.split(":");
  const options = { authority: endpoint, timeoutMs: 5000, userAgent: "synod-bench" };
  return connectGrpc(connect(Number(port), host), options);
}

function keysInTurn(): NextRequest {
  const requests = Array.from({ length: KEYS }, (_, i) => putOf(`key/${i}`));
  let next = 0;
  return () => {
    next += 1;
    return requests[next % KEYS]!;
  };
}

/** Ends after this many seconds, or when `isOver` returns true. */
export function putsAtFullRate(endpoint: string, seconds: number, isOver?: () => boolean): Promise<Load> {
  const work = { endpoint, path: PUT, next: keysInTurn(), connections: CONNECTIONS, streams: STREAMS };
  return runGenerator({ ...work, seconds, isOver, timeoutMs: [10_000, 30_000] });
}
