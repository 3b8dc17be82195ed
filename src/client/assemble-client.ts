// The client: everything that a program does with a cluster.

import { KVDefinition } from "../transport/proto/gen/rpc.js";
import { withAbsolutePemPaths } from "../transport/tls/pem-source.js";
import type { CallOptions } from "./api/call-options.js";
import type { Client, ConnectOptions } from "./api/client.js";
import type { Election } from "./api/election.js";
import { InvalidArgument } from "./api/errors.js";
import type { Bytes } from "./api/keys.js";
import type { Lease, LeaseOptions } from "./api/lease.js";
import type { Lock, LockOptions } from "./api/lock.js";
import { Calls } from "./calls/calls.js";
import { Login } from "./calls/login.js";
import { writeSessionsOf } from "./calls/open-sessions.js";
import { Connections } from "./connection/connections.js";
import { parseEndpoint } from "./connection/endpoint.js";
import type { ClientHost } from "./connection/host.js";
import { acquireLock, withLock } from "./coordination/held-lock.js";
import { grantLease, revokeLease } from "./coordination/leases.js";
import { NamedElection } from "./coordination/named-election.js";
import { bytesOf } from "./store/key-spans.js";
import { partsWithin, RemoteStore, type StoreParts } from "./store/remote-store.js";
import { WatchStream } from "./store/watch-stream.js";

class ClusterClient extends RemoteStore implements Client {
  async lease({ ttlSeconds, ...options }: LeaseOptions): Promise<Lease> {
    return grantLease(this.parts.calls, ttlSeconds, options);
  }

  async revokeLease(id: bigint, options: CallOptions = {}): Promise<void> {
    await revokeLease(this.parts.calls, id, options);
  }

  async lock<Result>(
    name: Bytes,
    work: (lock: Lock) => Promise<Result> | Result,
    options: LockOptions = {},
  ): Promise<Result> {
    return withLock(this, name, work, options);
  }

  async acquireLock(name: Bytes, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this, name, options);
  }

  election(name: Bytes): Election {
    return new NamedElection(this, name);
  }

  namespace(prefix: Bytes): Client {
    return new ClusterClient(partsWithin(this.parts, bytesOf(prefix, "the prefix")));
  }

  async compact(revision: number, options: CallOptions = {}): Promise<void> {
    const request = { revision, physical: false };
    await this.parts.calls.repeatable(KVDefinition, KVDefinition.methods.compact, request, options);
  }

  close(): void {
    this.parts.watches.close();
    this.parts.calls.close();
  }
}

const TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 5_000;
/** For one attempt with one endpoint. */
const ATTEMPT_MS = 2_000;
const NO_NAMESPACE = new Uint8Array(0);

/** Like `connect`, with the clock and the network of `host`. */
export function connectOn(host: ClientHost, options: ConnectOptions): Client {
  const {
    endpoints,
    tls,
    auth,
    timeoutMs = TIMEOUT_MS,
    connectTimeoutMs = CONNECT_TIMEOUT_MS,
  } = options ?? {};
  const list = typeof endpoints === "string" ? endpoints.split(",").map((each) => each.trim()) : endpoints;
  if (!Array.isArray(list) || list.length === 0) {
    throw new InvalidArgument('endpoints is missing; use a list such as ["127.0.0.1:2379"]');
  }
  for (const [name, value] of Object.entries({ timeoutMs, connectTimeoutMs })) {
    if (!(value > 0)) throw new InvalidArgument(`${name} is ${value}; use a number of milliseconds above 0`);
  }
  if ((tls?.cert === undefined) !== (tls?.key === undefined)) {
    throw new InvalidArgument("tls.cert and tls.key must be used together");
  }
  if (auth !== undefined && !(typeof auth.username === "string" && typeof auth.password === "string")) {
    throw new InvalidArgument("auth must have a username and a password");
  }
  const connections = new Connections({
    host,
    endpoints: list.map((each) => parseEndpoint(String(each), tls !== undefined)),
    keepsSpares: true,
    timeoutMs: Math.min(connectTimeoutMs, ATTEMPT_MS),
    tls: withAbsolutePemPaths(tls ?? {}),
    advice:
      tls?.cert === undefined
        ? "if it requires a client certificate, set tls.cert and tls.key"
        : "check its log to see whether it rejected the certificate in tls.cert",
  });
  const calls = new Calls(connections, {
    timeoutMs,
    connectTimeoutMs: options.timeoutMs ?? connectTimeoutMs,
    login: auth && new Login(auth),
  });
  calls.sessions = writeSessionsOf(calls);
  const parts: StoreParts = { calls, watches: new WatchStream(calls), timeoutMs, namespace: NO_NAMESPACE };
  return new ClusterClient(parts);
}
