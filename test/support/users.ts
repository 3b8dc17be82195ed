// A member with authentication on, and clients that call it as one user or another.
import { connect } from "node:net";
import type { TestContext } from "node:test";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { METHOD_PATHS } from "../../src/server/etcd/calls/rules.js";
import { bytes } from "../../src/server/kv/requests/requests-for-tests.js";
import type { GrpcClient } from "../../src/transport/grpc/client.js";
import { GrpcError } from "../../src/transport/grpc/codes.js";
import { AuthDefinition } from "../../src/transport/proto/gen/auth.js";
import { ElectionDefinition } from "../../src/transport/proto/gen/election.js";
import { HealthDefinition } from "../../src/transport/proto/gen/health.js";
import { LockDefinition } from "../../src/transport/proto/gen/lock.js";
import { type Permission, Permission_Type } from "../../src/transport/proto/gen/permission.js";
import { QuorumsDefinition } from "../../src/transport/proto/gen/quorums.js";
import * as rpc from "../../src/transport/proto/gen/rpc.js";
import { SessionDefinition } from "../../src/transport/proto/gen/session.js";
import { connectGrpc } from "../../src/transport/sockets/grpc-channel.js";
import { CertificateFolder } from "../../src/transport/tls/certificates-for-tests.js";
import { Credentials } from "../../src/transport/tls/credentials.js";
import { protocolOptions } from "../../src/transport/tls/protocol-options.js";
import { LOOPBACK, type Running, type RunOptions, run } from "./member-cluster.js";

export const DENIED = "etcdserver: permission denied";
export const NO_USER = "etcdserver: user name is empty";
export const BAD_TOKEN = "etcdserver: invalid auth token";
export const CHANNEL = { authority: "a", userAgent: "test", timeoutMs: 60_000 };

const METHODS = {
  ...HealthDefinition.methods,
  ...rpc.KVDefinition.methods,
  ...rpc.LeaseDefinition.methods,
  ...rpc.WatchDefinition.methods,
  ...rpc.ClusterDefinition.methods,
  ...rpc.MaintenanceDefinition.methods,
  ...AuthDefinition.methods,
  ...LockDefinition.methods,
  ...ElectionDefinition.methods,
  ...SessionDefinition.methods,
  ...QuorumsDefinition.methods,
};

type Name = keyof typeof METHODS;
type Loose<T> = T extends Uint8Array | bigint ? T : { readonly [Field in keyof T]?: Loose<T[Field]> };
type Request<N extends Name> = Loose<ReturnType<(typeof METHODS)[N]["requestType"]["decode"]>>;
type Response<N extends Name> = ReturnType<(typeof METHODS)[N]["responseType"]["decode"]>;

interface Codec {
  fromPartial(fields: unknown): never;
  encode(message: never): { finish(): Uint8Array };
}

export interface OpenCall<N extends Name> {
  send(request: Request<N>): void;
  /** Rejects with `GrpcError`. */
  next(): Promise<Response<N>>;
  cancel(): void;
}

export class TestUser {
  readonly client: GrpcClient;
  readonly metadata: Readonly<Record<string, string>>;

  constructor(client: GrpcClient, metadata: Readonly<Record<string, string>> = {}) {
    this.client = client;
    this.metadata = metadata;
  }

  with(metadata: Readonly<Record<string, string>>): TestUser {
    return new TestUser(this.client, { ...this.metadata, ...metadata });
  }

  async logIn(name: string, password = `${name}'s password`): Promise<TestUser> {
    return this.with({ token: (await this.call("authenticate", { name, password })).token });
  }

  open<N extends Name>(name: N, request: Request<N> = {} as Request<N>): OpenCall<N> {
    const method = METHODS[name];
    const codec = method.requestType as unknown as Codec;
    const path = METHOD_PATHS.find((each) => each.endsWith(`/${method.name}`))!;
    const call = this.client.open(path, { metadata: this.metadata });
    const send = (fields: Request<N>): void =>
      void call.send(codec.encode(codec.fromPartial(fields)).finish());
    send(request);
    if (!method.requestStream) call.finish();
    const next = async () => method.responseType.decode((await call.next())!) as Response<N>;
    return { send, next, cancel: () => call.cancel() };
  }

  /** Returns the first response. */
  async call<N extends Name>(name: N, request?: Request<N>): Promise<Response<N>> {
    const call = this.open(name, request);
    const response = await call.next();
    if (METHODS[name].responseStream) call.cancel();
    return response;
  }

  outcome<N extends Name>(name: N, request?: Request<N>): Promise<string> {
    return outcomeOf(this.call(name, request));
  }
}

/** "ok", or the text of the error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => (error instanceof GrpcError ? error.message : Promise.reject(error)),
  );
}

export function permission(type: keyof typeof Permission_Type, key: string, rangeEnd = ""): Permission {
  return { permType: Permission_Type[type], key: bytes(key), rangeEnd: bytes(rangeEnd) };
}

export async function strangerAt(
  t: TestContext,
  port: number,
  localAddress = "127.0.0.1",
): Promise<TestUser> {
  const channel = await connectGrpc(connect({ port, host: "127.0.0.1", localAddress }), CHANNEL);
  t.after(() => channel.close());
  return new TestUser(channel.client);
}

/** Gives the user a role of the same name. */
export async function addUser(admin: TestUser, name: string, ...permissions: Permission[]): Promise<void> {
  await admin.call("userAdd", { name, password: `${name}'s password` });
  await admin.call("roleAdd", { name });
  await admin.call("userGrantRole", { user: name, role: name });
  for (const perm of permissions) await admin.call("roleGrantPermission", { name, perm });
}

export interface Secured extends Running {
  readonly stranger: TestUser;
  readonly root: TestUser;
  /** May read and write the prefix `app/`. */
  readonly app: TestUser;
}

export async function secured(t: TestContext, options: RunOptions = {}): Promise<Secured> {
  return secure(t, await run(t, { limits: { drainMs: 0 }, ...options }));
}

/** Here `app` has a certificate in place of a token, and connects with `tls`. `first` runs before there are users. */
export async function securedWithCertificate(
  t: TestContext,
  first?: (app: TestUser) => Promise<unknown>,
): Promise<Secured & { readonly tls: ConnectionOptions }> {
  const folder = await CertificateFolder.make(t);
  const own = { ...(await folder.issueFiles("server")), ca: folder.caFile, protocol: protocolOptions({}) };
  const credentials = await Credentials.open({ ...own, usages: ["server"], tell: () => {} });
  const running = await run(t, {
    limits: { drainMs: 0 },
    listenClientUrls: [LOOPBACK, { ...LOOPBACK, isSecure: true }],
    tls: { credentials, asksForCertificate: true },
    auth: { hasCertificateUsers: true },
  });
  const port = Number(running.server.addresses[1]!.split(":")[1]);
  const { cert, key } = await folder.issue({ commonName: "app" });
  const tls = { cert, key, ca: folder.ca.cert, host: "127.0.0.1", port, ALPNProtocols: ["h2"] };
  const app = new TestUser((await connectGrpc(connectTls(tls), CHANNEL)).client);
  await first?.(app);
  return { ...(await secure(t, running)), app, tls };
}

async function secure(t: TestContext, running: Running): Promise<Secured> {
  const stranger = await strangerAt(t, running.port);
  await addUser(stranger, "root");
  await addUser(stranger, "app", permission("READWRITE", "app/", "app0"));
  await stranger.call("authEnable");
  return { ...running, stranger, root: await stranger.logIn("root"), app: await stranger.logIn("app") };
}
