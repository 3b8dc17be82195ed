// Tokens, passwords, streams whose rights end, members that lag, and the audit log, through the client port.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { test } from "node:test";
import { WebSocket } from "ws";
import type { AuditEntry } from "../../../src/server/etcd/auth/audit.js";
import { AuditLog } from "../../../src/server/etcd/auth/audit-log.js";
import { jwtKeysOf, jwtTokens } from "../../../src/server/etcd/auth/jwt.js";
import { simpleTokens } from "../../../src/server/etcd/auth/tokens.js";
import { accountCommand } from "../../../src/server/kv/requests/account-orders.js";
import { bytes, putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../../src/server/kv/state/accounts.js";
import { LimitsChangeRequest } from "../../../src/transport/proto/gen/limits.js";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "../../../src/transport/proto/gen/rpc.js";
import { callGateway, logIn } from "../../support/gateway-calls.js";
import { until } from "../../support/until.js";
import {
  addUser,
  BAD_TOKEN,
  DENIED,
  NO_USER,
  outcomeOf,
  permission,
  secured,
  strangerAt,
} from "../../support/users.js";

const FAILED = "etcdserver: authentication failed, invalid user ID or password";
const READ = range("app/k");

test("a simple token works on every member of its cluster, and only there", async (t) => {
  const first = await secured(t, { size: 3 });
  const { cluster, store, replica } = first;
  const elsewhere = await strangerAt(t, cluster.member("b").port);
  assert.equal(await elsewhere.with(first.app.metadata).outcome("range", READ), "ok");
  // A cluster that was restored from a backup has the same users and the same secret.
  const signedIn = async (clusterId: string) => {
    const tokens = simpleTokens(store.access, clusterId, 600_000);
    const user = store.access.accounts.users.get("app")!;
    const token = await tokens.sign(user, tokens.revisionOf(first.app.metadata.token!), replica.wallNow());
    return elsewhere.with({ token }).outcome("range", READ);
  };
  assert.deepEqual(
    [await signedIn(cluster.clusterId), await signedIn("00000000000000ff")],
    ["ok", BAD_TOKEN],
  );
  const [name, revision, end, signature] = first.app.metadata.token!.split(".");
  const forged = [
    [btoa("root").replaceAll("=", ""), revision, end, signature],
    [name, revision, `${end}0`, signature],
    [name, `${revision}0`, end, signature],
  ];
  for (const parts of forged) {
    assert.equal(await first.app.with({ token: parts.join(".") }).outcome("status"), BAD_TOKEN);
  }
});

for (const minutes of [10, -10]) {
  test(`a member whose clock is ${minutes} minutes ahead shares tokens with the others, and has an alarm`, async (t) => {
    const first = await secured(t, { size: 3 });
    const wrong = first.cluster.member("b");
    wrong.machine.process!.life.wallAhead += minutes * 60_000;
    const there = await strangerAt(t, wrong.port);
    assert.equal(await there.with(first.app.metadata).outcome("range", READ), "ok");
    const { metadata } = await there.logIn("app");
    assert.equal(await first.app.with(metadata).outcome("range", READ), "ok");
    await until(() => /the clock of member b is 10 min/.test(wrong.replica.status().alarms.join()));
  });
}

test("a clock that is behind does not revive a token on the only other member", async (t) => {
  const { app, cluster, machine, replica } = await secured(t, { size: 2 });
  machine.process!.life.wallAhead += 3_600_000;
  assert.ok(
    replica.wallNow() < cluster.member("b").replica.wallNow() + 60_000,
    "commands get the earlier time",
  );
  assert.equal(await app.outcome("range", READ), BAD_TOKEN);
});

test("a simple token ends unless it is used, but its open streams go on", async (t) => {
  const { app, machine } = await secured(t);
  const watch = app.open("watch", { createRequest: READ });
  await watch.next();
  for (const [seconds, outcome] of [
    [200, "ok"],
    [200, "ok"],
    [300, BAD_TOKEN],
  ] as const) {
    machine.process!.life.wallAhead += seconds * 1000;
    assert.equal(await app.outcome("range", READ), outcome);
  }
  watch.send({ createRequest: READ });
  assert.equal((await watch.next()).canceled, false);
});

test("a token ends with its user, whose name may come again, and when authentication is turned off", async (t) => {
  const { app, root, stranger } = await secured(t);
  assert.equal(await app.outcome("status"), "ok");
  await root.call("userDelete", { name: "app" });
  await root.call("userAdd", { name: "app", password: "app's password" });
  assert.equal(await app.outcome("status"), BAD_TOKEN);
  await root.call("authDisable");
  assert.equal(await app.outcome("range", range("secret")), "ok");
  assert.equal(await outcomeOf(stranger.logIn("root")), "etcdserver: authentication is not enabled");
  await stranger.call("authEnable");
  assert.equal(await root.outcome("status"), BAD_TOKEN);
});

test("JWT: only the configured method and key count, until the token's end", async (t) => {
  const pair = () => generateKeyPairSync("ed25519");
  const { privateKey, publicKey } = pair();
  const other = pair();
  const pem = Buffer.from(privateKey.export({ type: "pkcs8", format: "pem" }));
  const publicPem = (key = publicKey) => Buffer.from(key.export({ type: "spki", format: "pem" }));
  await assert.rejects(jwtKeysOf("RS256", pem));
  await assert.rejects(jwtKeysOf("EdDSA", pem, publicPem(other.publicKey)), /does not belong/);
  const tokens = jwtTokens(await jwtKeysOf("EdDSA", pem, publicPem()), "here", 60_000);
  const { app, root, machine } = await secured(t, { auth: { tokens } });
  const exp = Math.floor(Date.now() / 1000) + 600;
  const made = (claims: object, alg = "EdDSA", key = privateKey) => {
    const parts = [{ alg }, { username: "app", revision: 8, exp, ...claims }];
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
    const signature = alg === "none" ? "" : sign(null, Buffer.from(signed), key).toString("base64url");
    return app.with({ token: `Bearer ${signed}.${signature}` }).outcome("range", READ);
  };
  assert.equal(await made({}), "ok");
  const wrong = [
    { exp: undefined },
    { exp: 1 },
    { revision: 1 },
    { revision: "8" },
    { username: "" },
    { cluster: "" },
  ];
  const outcomes = [...wrong.map((claims) => made(claims)), made({}, "none"), made({}, "HS256")];
  for (const outcome of [...outcomes, made({}, "EdDSA", other.privateKey)])
    assert.equal(await outcome, BAD_TOKEN);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  for (const outcome of ["ok", BAD_TOKEN]) {
    t.mock.timers.tick(35_000);
    machine.process!.life.wallAhead += 35_000;
    assert.equal(await root.outcome("status"), outcome);
  }
});

test("passwords: hashes from elsewhere, users without one, and limits", async (t) => {
  const { root, stranger } = await secured(t);
  // Made by crypt(3) of libxcrypt.
  const hashedPassword = btoa("$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW");
  await root.call("userAdd", { name: "imported", hashedPassword });
  assert.equal(await outcomeOf(stranger.logIn("imported", "U*U")), "ok");
  assert.match(
    await root.outcome("userAdd", { name: "x", hashedPassword: btoa("U*U") }),
    /must be a bcrypt hash/,
  );
  assert.match(await root.outcome("userAdd", { name: "x", password: "é".repeat(37) }), /exceeds 72 bytes/);
  await root.call("userAdd", { name: "certified", options: { noPassword: true } });
  await root.call("userChangePassword", { name: "certified", password: "p" });
  await root.call("userChangePassword", { name: "app" });
  for (const [name, password] of [
    ["certified", "p"],
    ["certified", ""],
    ["app", ""],
    ["nobody", ""],
  ] as const) {
    assert.equal(await outcomeOf(stranger.logIn(name, password)), FAILED);
  }
});

test("the longest user name can log in and use its token, also over HTTP/1.1", async (t) => {
  const { root, address } = await secured(t);
  const user = { name: "n".repeat(8192), password: "p" };
  assert.match(await root.outcome("userAdd", { ...user, name: `${user.name}n` }), /use at most 8192 bytes/);
  await root.call("userAdd", user);
  await callGateway(address, "maintenance/status", {}, await logIn(address, user));
});

test("an empty range needs the right to its start", async (t) => {
  const { app } = await secured(t);
  assert.equal(await app.outcome("range", range("app/k", { rangeEnd: "a" })), "ok");
  assert.equal(await app.outcome("range", range("secret", { rangeEnd: "a" })), DENIED);
});

test("a member that lags judges by the newest rights, except for serializable reads", async (t) => {
  const { replica, app, root, stranger } = await secured(t);
  const read = replica.read.bind(replica);
  let unseen: Parameters<typeof accountCommand>[0] | null = null;
  const lagging: typeof read = async (query, options) => {
    if (unseen !== null && options?.local !== true) await replica.propose(accountCommand(unseen, MEMBER));
    if (options?.local !== true) unseen = null;
    return read(query, options);
  };
  t.mock.method(replica, "read", lagging);
  const [revoke, grant] = (["userRevokeRole", "userGrantRole"] as const).map((action) => (role: string) => {
    unseen = { action, user: "app", role };
  });
  revoke!("app");
  assert.equal(await app.outcome("range", { ...READ, serializable: true }), "ok");
  assert.equal(await app.outcome("range", READ), DENIED);
  grant!("app");
  assert.equal((await app.call("watch", { createRequest: { ...READ, startRevision: 1 } })).canceled, false);
  grant!("root");
  assert.equal(await app.outcome("hash"), "ok");
  revoke!("root");
  assert.equal(await app.outcome("memberAdd", { peerURLs: ["http://127.0.0.1:1"] }), DENIED);
  await root.call("authDisable");
  unseen = { action: "enable", secret: bytes("s") };
  assert.equal(await stranger.outcome("memberAdd", { peerURLs: ["http://127.0.0.1:1"] }), NO_USER);
});

test("a WebSocket takes its token from the handshake", async (t) => {
  const { address, app } = await secured(t);
  const reasonWith = async (headers: Record<string, string>, key: string): Promise<unknown> => {
    const socket = new WebSocket(`ws://${address}/v3/watch`, { headers });
    await once(socket, "open");
    socket.send(JSON.stringify({ create_request: { key: btoa(key) } }));
    const [message] = await once(socket, "message");
    socket.terminate();
    return JSON.parse(String(message)).result.cancel_reason?.split("desc = ")[1];
  };
  const headers = { authorization: app.metadata.token! };
  assert.equal(await reasonWith({}, "app/k"), NO_USER);
  assert.equal(await reasonWith(headers, "secret"), DENIED);
  assert.equal(await reasonWith(headers, "app/k"), undefined);
});

test("the audit log has changes and denials, and nothing else", async (t) => {
  const entries: AuditEntry[] = [];
  const { root, app, stranger } = await secured(t, {
    auth: { audit: (one) => entries.push(one) },
  });
  entries.length = 0;
  await addUser(root, "new", permission("READ", "a", "b"));
  await root.outcome("roleDelete", { role: "none" });
  await root.call("memberAdd", { peerURLs: ["http://127.0.0.1:1"] });
  const limit = LimitsChangeRequest.encode({ name: "max-txn-ops", value: 200n }).finish();
  await root.client.unary("/synod.Limits/Change", limit, { metadata: root.metadata });
  for (const action of [AlarmAction.ACTIVATE, AlarmAction.GET, AlarmAction.DEACTIVATE])
    await root.call("alarm", { action, memberID: 10n, alarm: AlarmType.NOSPACE });
  for (const key of ["app/k", "secret"]) await app.outcome("put", putRequest(key, "value"));
  await app.call("watch", { createRequest: range("secret") });
  await stranger.outcome("snapshot");
  await outcomeOf(stranger.logIn("app", "wrong"));
  assert.deepEqual(
    entries.map(
      ({ outcome, call, user, request }) => `${outcome} ${call} by ${user}: ${JSON.stringify(request)}`,
    ),
    [
      'changed UserAdd by root: {"user":"new"}',
      'changed RoleAdd by root: {"role":"new"}',
      'changed UserGrantRole by root: {"user":"new","role":"new"}',
      'changed RoleGrantPermission by root: {"role":"new","permission":"READ","key":"a","rangeEnd":"b"}',
      'failed RoleDelete by root: {"role":"none"}',
      'changed MemberAdd by root: {"peerURLs":"http://127.0.0.1:1"}',
      'changed Change by root: {"limit":"max-txn-ops","value":"200"}',
      'changed Alarm by root: {"member":"a","alarm":"NOSPACE","raised":true}',
      'changed Alarm by root: {"member":"a","alarm":"NOSPACE","raised":false}',
      'denied Put by app: {"key":"secret"}',
      'denied Watch by app: {"key":"secret"}',
      "denied Snapshot by : undefined",
      'denied Authenticate by : {"user":"app"}',
    ],
  );
  assert.ok(entries.every(({ address }) => address === "127.0.0.1"));
});

test("the audit log escapes what a terminal or viewer would act on", () => {
  const user = "\u001b\u007f\u0085\u009b\u2028\u2029\u202e";
  const lines: string[] = [];
  new AuditLog(async (text) => void lines.push(text), assert.fail).add({
    outcome: "denied",
    call: "Put",
    user,
    address: "",
  });
  assert.match(lines[0]!, /^[ -~]+\n$/);
  assert.equal(JSON.parse(lines[0]!).user, user);
});

test("an audit log that fails or cannot keep up says how many lines are missing, and keeps the changes", async () => {
  const written: string[] = [];
  const warnings: string[] = [];
  let isFull = true;
  const append = async (text: string): Promise<void> => {
    if (isFull) throw new Error("no space");
    written!.push(...text.trimEnd().split("\n"));
  };
  const log = new AuditLog(append, (text) => warnings!.push(text));
  const add = (outcome: AuditEntry["outcome"]) => log.add({ outcome, call: "Put", user: "", address: "" });
  add("changed");
  isFull = false;
  for (let i = 0; i < 10_005; i += 1) add("denied");
  add("changed");
  await new Promise(setImmediate);
  assert.deepEqual(warnings, ["cannot write the audit log: no space"]);
  const [changed, lost] = written!.slice(10_000).map((line) => JSON.parse(line));
  assert.deepEqual([changed.outcome, lost.outcome, lost.lines], ["changed", "lost", 6]);
});
