// Logging in, and again when a server refuses the token. The server is scripted.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { answerKv, type ScriptedServer, serveScript } from "../../../test/client/scripted-server.js";
import { until } from "../../../test/support/until.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { ServerCall } from "../../transport/grpc/server-call.js";
import { encodeMessage } from "../../transport/proto/encode.js";
import { AuthenticateResponse } from "../../transport/proto/gen/auth.js";
import { LeaseGrantResponse, WatchResponse } from "../../transport/proto/gen/rpc.js";
import { SessionOpenResponse } from "../../transport/proto/gen/session.js";
import { type ConnectOptions, connect } from "../index.js";
import { MAX_LOGINS } from "./login.js";

type Answer = (call: ServerCall, server: ScriptedServer) => void;

const INVALID = "etcdserver: invalid auth token";
const auth = { username: "app", password: "a secret" };
const watchAnswer = (fields: Partial<WatchResponse>): Uint8Array =>
  encodeMessage(WatchResponse, WatchResponse.fromPartial(fields));
const loggedOut: Answer = (call) => call.fail(GrpcCode.unauthenticated, INVALID);
const busy: Answer = (call) => call.fail(GrpcCode.resourceExhausted, "etcdserver: too many requests");
const silent: Answer = () => {};

/** Tokens are numbered from 1. `script` has the answers to the next calls of a method; all others succeed. */
async function clientWith(
  t: TestContext,
  script: Record<string, Answer[]>,
  more: Partial<ConnectOptions> = {},
) {
  let tokens = 0;
  const watches: ServerCall[] = [];
  const answer = (call: ServerCall, name: string): void => {
    const scripted = script[name]?.shift();
    if (scripted !== undefined) scripted(call, server);
    else if (name === "Authenticate") {
      tokens += 1;
      call.reply(encodeMessage(AuthenticateResponse, { header: undefined, token: String(tokens) }));
    } else if (name === "Watch") {
      watches.push(call);
      void call.send(watchAnswer({ created: true }));
    } else if (name === "Open") call.reply(encodeMessage(SessionOpenResponse, { id: 1, window: 4 }));
    else if (!name.startsWith("Lease")) answerKv(call, name);
    else call.reply(encodeMessage(LeaseGrantResponse, LeaseGrantResponse.fromPartial({ ID: 1n, TTL: 3 })));
  };
  const server = await serveScript(t, answer, true);
  const client = connect({ endpoints: server.endpoint, auth, ...more });
  t.after(() => client.close());
  const count = (name: string): number => server.called.filter((each) => each === name).length;
  return { client, watches, count };
}

const succeed: Answer = (call) =>
  call.reply(encodeMessage(AuthenticateResponse, { header: undefined, token: "first" }));

test("a refusal of an old token does not cost another login", async (t) => {
  const held: ServerCall[] = [];
  const { client, count } = await clientWith(t, { Range: [(call) => held.push(call), loggedOut] });
  const slow = client.get("slow");
  await until(() => held.length > 0);
  await client.get("quick");
  held[0]!.fail(GrpcCode.unauthenticated, INVALID);
  await slow;
  assert.equal(count("Authenticate"), 2);
});

test("a call waits for a login no longer than its own time and signal allow", async (t) => {
  const { client, count } = await clientWith(t, { Authenticate: [silent] }, { timeoutMs: 600_000 });
  const stop = new AbortController();
  const canceled = client.get("a", { signal: stop.signal });
  await until(() => count("Authenticate") > 0);
  await assert.rejects(client.get("a", { timeoutMs: 50 }), { code: "TIMED_OUT" });
  stop.abort(new Error("enough"));
  await assert.rejects(canceled, /enough/);
});

test("a slow login is not repeated while its server answers other calls", async (t) => {
  const logins: ServerCall[] = [];
  const answer = (call: ServerCall, name: string): void => {
    if (name === "Authenticate") logins.push(call);
    else answerKv(call, name);
  };
  const servers = [await serveScript(t, answer), await serveScript(t, answer)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint), auth, timeoutMs: 60_000 });
  t.after(() => client.close());
  const read = client.get("a");
  await until(() => logins.length > 1 || servers.some(({ called }) => called.length > 3));
  assert.equal(logins.length, 1);
  succeed(logins[0]!, servers[0]!);
  await read;
});

test("a write that was cut off has an unknown outcome if the next login fails", async (t) => {
  const wrong: Answer = (call) =>
    call.fail(GrpcCode.invalidArgument, "etcdserver: authentication failed, invalid user ID or password");
  const Put: Answer[] = [(_, server) => server.disconnect(), loggedOut];
  const { client } = await clientWith(t, { Authenticate: [succeed, wrong], Put });
  await assert.rejects(client.put("a", "1"), { code: "OUTCOME_UNKNOWN" });
});

test("a watch goes on with a new token, however the server refuses the old one", async (t) => {
  const { client, watches } = await clientWith(t, {});
  await client.watch("a", { startRevision: 1 }).ready();
  const cancel = (call: ServerCall): void =>
    void call.send(watchAnswer({ canceled: true, cancelReason: INVALID }));
  for (let i = 0; i <= 2 * MAX_LOGINS; i += 1) {
    if (i % 2 === 0) cancel(watches[i]!);
    else watches[i]!.fail(GrpcCode.unauthenticated, INVALID);
    await until(() => watches.length > i + 1);
    assert.equal(watches[i + 1]!.metadata("token"), String(i + 2));
  }
});

test("a watch ends if no login helps", async (t) => {
  const refuse: Answer = (call) =>
    void call.send(watchAnswer({ created: true, canceled: true, cancelReason: INVALID }));
  for (const [more, attempts] of [
    [{}, MAX_LOGINS + 1],
    [{ auth: undefined }, 1],
  ] as const) {
    const { client, count } = await clientWith(t, { Watch: Array(100).fill(refuse) }, more);
    await assert.rejects(client.watch("a", { startRevision: 1 }).ready(), { code: "ACCESS_DENIED" });
    assert.equal(count("Watch"), attempts);
  }
});

test("watches and leases outlast a server that is too busy for a login", async (t) => {
  const script = { Authenticate: [busy, succeed, busy], LeaseKeepAlive: [loggedOut] };
  const { client, count } = await clientWith(t, script);
  await client.watch("a", { startRevision: 1 }).ready();
  const lease = await client.lease({ ttlSeconds: 3 });
  await until(() => lease.signal.aborted || count("LeaseKeepAlive") > 1);
  assert.equal(lease.signal.reason, undefined);
});

test("a printed client or error shows no password", async (t) => {
  const { client } = await clientWith(t, { Authenticate: [busy] });
  const error = await client.get("a").catch((each: unknown) => each);
  assert.ok(!inspect([client, error], { depth: 20 }).includes(auth.password));
});
