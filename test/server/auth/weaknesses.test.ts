// Weaknesses that etcd has had, by their public numbers, and some that the design here invites. Each is also a planted
// bug (verify/mutants/auth-mutants.ts), which the test with its name must catch.
import assert from "node:assert/strict";
import { connect as connectHttp2 } from "node:http2";
import { test } from "node:test";
import { encodeCommand } from "../../../src/server/kv/requests/codec.js";
import {
  bytes,
  compare,
  putRequest,
  range,
  text,
} from "../../../src/server/kv/requests/requests-for-tests.js";
import { AlarmRequest_AlarmAction as AlarmAction } from "../../../src/transport/proto/gen/rpc.js";
import {
  addUser,
  BAD_TOKEN,
  DENIED,
  NO_USER,
  permission,
  secured,
  securedWithCertificate,
  type TestUser,
} from "../../support/users.js";

const DENIED_WATCH = `rpc error: code = PermissionDenied desc = ${DENIED}`;

test("CVE-2026-33413: members, alarms, leases and compaction are not for strangers", async (t) => {
  const { stranger, app } = await secured(t);
  for (const name of [
    "memberList",
    "alarm",
    "leaseGrant",
    "leaseRevoke",
    "leaseLeases",
    "compact",
  ] as const) {
    assert.equal(await stranger.outcome(name), NO_USER, name);
  }
  assert.equal(await app.outcome("compact", { revision: 1 }), DENIED);
  assert.equal(await app.outcome("alarm", { action: AlarmAction.DEACTIVATE }), DENIED);
});

test("CVE-2026-33343: nested transactions are judged, also in the branch that does not run", async (t) => {
  const { app } = await secured(t);
  const inner = [{ success: [{ requestRange: range("secret") }] }, { compare: [compare("secret", {})] }];
  for (const requestTxn of inner) {
    assert.equal(await app.outcome("txn", { success: [{ requestTxn }] }), DENIED);
    assert.equal(await app.outcome("txn", { failure: [{ requestTxn }] }), DENIED);
  }
});

test("CVE-2026-73499: the right to one key is none to watch all keys from there on (GHSA-xg4h-6gfc-h4m8)", async (t) => {
  const { root, stranger } = await secured(t);
  await addUser(root, "one", permission("READ", "k"));
  const one = await stranger.logIn("one");
  const reasonFor = async (rangeEnd: string) =>
    (await one.call("watch", { createRequest: range("k", { rangeEnd }) })).cancelReason;
  assert.deepEqual([await reasonFor(""), await reasonFor("\0")], ["", DENIED_WATCH]);
});

test("CVE-2018-16886: a certificate names its user in gRPC, but not in the gateway", async (t) => {
  const { app, root, tls } = await securedWithCertificate(t);
  assert.equal(await app.outcome("range", range("app/k")), "ok");
  assert.equal(await app.outcome("range", range("secret")), DENIED);
  assert.equal(await app.with(root.metadata).outcome("range", range("secret")), "ok");
  assert.equal(await app.with({ token: "wrong" }).outcome("range", range("app/k")), BAD_TOKEN);
  const session = connectHttp2(`https://127.0.0.1:${tls.port}`, tls).on("error", () => {});
  const request = session.request({ ":method": "POST", ":path": "/v3/kv/range" });
  const body = await request.end(JSON.stringify({ key: btoa("app/k") })).toArray();
  session.close();
  assert.equal(JSON.parse(body.join("")).message, NO_USER);
  await root.call("userDelete", { name: "app" });
  assert.equal(await app.outcome("status"), DENIED);
});

test("CVE-2023-32082: a lease does not tell the names of its keys", async (t) => {
  const { root, app } = await secured(t);
  await root.call("leaseGrant", { ID: 1n, TTL: 600 });
  for (const key of ["app/k", "secret"]) await root.call("put", putRequest(key, "v", { lease: 1n }));
  assert.equal(await app.outcome("leaseTimeToLive", { ID: 1n, keys: true }), DENIED);
  assert.equal(await app.outcome("leaseTimeToLive", { ID: 1n }), "ok");
});

test("CVE-2021-28235: no page or error of the client port shows a password or a token", async (t) => {
  const { address, app } = await secured(t);
  const get = async (path: string, body?: string) =>
    (await fetch(`http://${address}${path}`, body === undefined ? {} : { method: "POST", body })).text();
  let shown = await get("/v3/auth/authenticate", `{"name":"app","password":app's password}`);
  shown += await get("/v3/auth/user/add", `{"name":"app","options":"app's password"}`);
  for (const path of ["/debug/requests", "/debug/vars", "/debug/pprof/", "/metrics"])
    shown += await get(path);
  assert.ok(!shown.includes("app's pas") && !shown.includes(app.metadata.token!));
});

test("GHSA-528j-9r78-wffx: neither passwords nor tokens enter the log, and a login adds nothing", async (t) => {
  const { replica, root, stranger } = await secured(t);
  const propose = t.mock.method(replica, "propose");
  await addUser(root, "new");
  await root.call("userChangePassword", { name: "new", password: "another password" });
  const log = propose.mock.calls.map(({ arguments: [command] }) => text(encodeCommand(command))).join("");
  assert.ok(!log.includes("password") && !log.includes(root.metadata.token!.split(".").at(-1)!));
  const before = propose.mock.callCount();
  await stranger.logIn("new", "another password");
  assert.equal(await stranger.outcome("put", putRequest("k", "v")), NO_USER);
  assert.equal(propose.mock.callCount(), before);
});

test("revoked watch: it ends before the next change, and the others of its stream go on", async (t) => {
  const { root, app } = await secured(t);
  await root.call("roleGrantPermission", { name: "app", perm: permission("READ", "shared") });
  const watch = app.open("watch", { createRequest: { key: bytes("shared"), watchId: 1n } });
  watch.send({ createRequest: { key: bytes("app/k"), watchId: 2n } });
  assert.deepEqual([(await watch.next()).created, (await watch.next()).created], [true, true]);
  await root.call("roleRevokePermission", { role: "app", key: bytes("shared") });
  for (const key of ["shared", "app/k"]) await root.call("put", putRequest(key, "v"));
  const { watchId, canceled, cancelReason } = await watch.next();
  assert.deepEqual([watchId, canceled, cancelReason], [1n, true, DENIED_WATCH]);
  assert.equal((await watch.next()).watchId, 2n);
});

test("old token: it ends with a new password, even for a write that is on its way", async (t) => {
  const { replica, root, app, stranger } = await secured(t);
  assert.equal(await app.outcome("put", putRequest("app/k", "v")), "ok");
  const propose = replica.propose.bind(replica);
  const overtaken: typeof propose = async (command) => {
    await root.call("userChangePassword", { name: "app", password: "new" });
    return propose(command);
  };
  t.mock.method(replica, "propose", overtaken, { times: 1 });
  assert.equal(await app.outcome("put", putRequest("app/k", "v")), BAD_TOKEN);
  assert.equal(await (await stranger.logIn("app", "new")).outcome("range", range("app/k")), "ok");
});

test("foreign session: one user never gets another's stored answer", async (t) => {
  const { root, app } = await secured(t);
  await root.call("put", putRequest("secret", "old"));
  const write = { "synod-write": `${(await root.call("open")).id}.1.0` };
  const put = (user: TestUser, key: string) =>
    user.with(write).call("put", putRequest(key, "v", { prevKv: true }));
  for (const _ of [1, 2]) assert.equal(text((await put(root, "secret")).prevKv!.value), "old");
  await assert.rejects(put(app, "app/k"), { message: "synod: session not found" });
  const own = app.with({ "synod-write": `${(await app.call("open")).id}.1.0` });
  assert.equal(await own.outcome("put", putRequest("secret", "v")), DENIED);
});
