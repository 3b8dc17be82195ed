// For tests: a server on a free port with a cluster of one replica, and functions that call it by path.

import type { TestContext } from "node:test";
import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { NodeClock } from "../../library/node/node-clock.js";
import { randomHex } from "../../library/node/random-hex.js";
import { STORE_SIZES } from "../kv/sizes.js";
import { type ApiOptions, type EtcdApi, startEtcdApi } from "./api.js";
import { Passwords } from "./auth/passwords.js";
import { DEFAULT_LIMITS } from "./calls/limits.js";
import type { MessageCodec } from "./calls/service.js";
import { DISK_FOR_TESTS, ReplicaForTests } from "./replica-for-tests.js";
import { type EtcdServer, type ServerOptions, startEtcdServer } from "./server.js";

export const CLUSTER_ID = "00000000deadbeef";
export const LOOPBACK = { host: "127.0.0.1", port: 0, isSecure: false };

export type EtcdServerOptions = ApiOptions & ServerOptions;

export interface Running {
  readonly replica: ReplicaForTests;
  readonly server: EtcdServer & Pick<EtcdApi, "limitsEntered">;
  readonly address: string;
  readonly port: number;
  readonly client: Client;
  readonly bugs: unknown[];
}

export function serverOptionsOf(replica: ReplicaForTests): EtcdServerOptions {
  return {
    replica,
    watches: replica.watches,
    access: replica.access,
    ...{ clock: new NodeClock(), randomHex, passwords: new Passwords(4), electionMs: 500 },
    maxRequestBytes: DEFAULT_LIMITS.maxRequestBytes,
    sizes: STORE_SIZES,
    onBug: () => {},
    leases: replica.leaseTimes,
    name: "a",
    clusterId: CLUSTER_ID,
    members: () => [
      { id: 1, name: "a", peerUrls: ["http://127.0.0.1:2380"], clientUrls: ["http://127.0.0.1:2379"] },
      { id: 2, name: "b", peerUrls: ["http://127.0.0.1:12380"], clientUrls: [] },
    ],
    listenClientUrls: [LOOPBACK],
    disk: DISK_FOR_TESTS,
  };
}

export async function serve(options: EtcdServerOptions): Promise<Running["server"]> {
  const api = startEtcdApi(options);
  return { ...(await startEtcdServer(api, options)), limitsEntered: api.limitsEntered };
}

/** Runs until the test ends. */
export async function run(t: TestContext, options: Partial<EtcdServerOptions> = {}): Promise<Running> {
  const replica = await ReplicaForTests.open();
  const bugs: unknown[] = [];
  const server = await serve({
    ...serverOptionsOf(replica),
    onBug: (error) => bugs.push(error),
    ...options,
  });
  const address = server.addresses[0]!;
  const client = connect(address);
  t.after(async () => {
    client.close();
    await server.close();
    replica.leaseTimes.stop();
  });
  return { replica, server, address, port: Number(address.split(":")[1]), client, bugs };
}

export function connect(address: string): Client {
  return new Client(address, credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
    "grpc.use_local_subchannel_pool": 1,
  });
}

export interface Failure {
  readonly code: number;
  readonly text: string;
}

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly deadline?: Date;
  readonly onCall?: (cancel: () => void) => void;
}

/** Sends the bytes unchanged. Rejects with a `ServiceError`. */
export function callBytes(
  client: Client,
  path: string,
  request: Uint8Array,
  { metadata = {}, deadline, onCall }: CallOptions = {},
): Promise<Buffer> {
  const headers = new Metadata();
  for (const [key, value] of Object.entries(metadata)) headers.set(key, value);
  return new Promise((resolve, reject) => {
    const call = client.makeUnaryRequest(
      path,
      (bytes: Uint8Array) => Buffer.from(bytes),
      (bytes) => bytes,
      request,
      headers,
      deadline === undefined ? {} : { deadline },
      (error, response) => (error === null ? resolve(response!) : reject(error)),
    );
    onCall?.(() => call.cancel());
  });
}

export async function call<Request, Response>(
  client: Client,
  path: string,
  codecs: readonly [MessageCodec<Request>, MessageCodec<Response>],
  request: Request,
  options?: CallOptions,
): Promise<Response> {
  return codecs[1].decode(await callBytes(client, path, codecs[0].encode(request).finish(), options));
}

/** Returns how a call failed; rejects if it succeeded. */
export async function failureOfCall(outcome: Promise<unknown>): Promise<Failure> {
  try {
    await outcome;
  } catch (error) {
    const { code, details } = error as ServiceError;
    return { code, text: details };
  }
  throw new Error("the call succeeded");
}
