// Claims of SECURITY.md that belong to no other subject, including what it admits to be possible.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { inspect } from "node:util";
import { bytes, put, putRequest, range, text } from "../../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../../src/server/kv/state/accounts.js";
import { connectGrpc } from "../../../src/transport/sockets/grpc-channel.js";
import { run } from "../../support/member-cluster.js";
import {
  BAD_TOKEN,
  CHANNEL,
  DENIED,
  NO_USER,
  outcomeOf,
  secured,
  securedWithCertificate,
  strangerAt,
  TestUser,
} from "../../support/users.js";

test("by default, anyone may write, read, take a backup and add users", async (t) => {
  const stranger = await strangerAt(t, (await run(t, { limits: { drainMs: 0 } })).port);
  await stranger.call("put", putRequest("k", "v"));
  assert.equal((await stranger.call("range", range("k"))).count, 1);
  assert.equal(await stranger.outcome("snapshot"), "ok");
  assert.equal(await stranger.outcome("userAdd", { name: "root", password: "p" }), "ok");
});

test("with TLS a relay sees no value, and a request that it damages has no effect", async (t) => {
  const { tls, root } = await securedWithCertificate(t);
  const seen: Buffer[] = [];
  let isDamaging = false;
  const relay = createServer((near) => {
    const far = connect(tls.port!, "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on("error", () => {}).on("close", () => to.destroy());
      from.on("data", (chunk: Buffer) => {
        seen.push(chunk);
        if (isDamaging && from === near) chunk[chunk.length - 1]! ^= 1;
        to.write(chunk);
      });
    }
  });
  t.after(() => relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const { port } = relay.address() as AddressInfo;
  const app = new TestUser((await connectGrpc(connectTls({ ...tls, port }), CHANNEL)).client);
  const valueFor = async (user: TestUser) => text((await user.call("range", range("app/k"))).kvs[0]!.value);
  await app.call("put", putRequest("app/k", "confidential"));
  assert.equal(await valueFor(app), "confidential");
  assert.ok(!Buffer.concat(seen).includes("confidential"));
  isDamaging = true;
  await assert.rejects(app.call("put", putRequest("app/k", "damaged")));
  assert.equal(await valueFor(root), "confidential");
});

test("without a login, one sees metrics, version, health, the revision and that authentication is on", async (t) => {
  const { address, stranger, root } = await secured(t);
  const written = await root.call("put", putRequest("confidential", "confidential"));
  for (const path of ["/metrics", "/version", "/health", "/livez", "/readyz"]) {
    const response = await fetch(`http://${address}${path}`);
    assert.equal(response.status, 200, path);
    assert.doesNotMatch(await response.text(), /confidential|"app"/);
  }
  const { enabled, header } = await stranger.call("authStatus");
  assert.deepEqual([enabled, header!.revision], [true, written.header!.revision]);
});

test("a user can revoke the lease of another until that has a key", async (t) => {
  const { app, root } = await secured(t);
  for (const ID of [1n, 2n]) await root.call("leaseGrant", { ID, TTL: 600 });
  await root.call("put", putRequest("secret", "v", { lease: 2n }));
  assert.equal(await app.outcome("leaseRevoke", { ID: 1n }), "ok");
  assert.equal(await app.outcome("leaseRevoke", { ID: 2n }), DENIED);
});

test("a user can use up the quota of all", async (t) => {
  const { app, root } = await secured(t, { limitFlags: { "quota-backend-bytes": 100_000 } });
  const fill = (user: TestUser) => user.outcome("put", putRequest("app/k", "v".repeat(30_000)));
  assert.equal(await fill(app), "ok");
  for (let i = 0; i < 3; i += 1) await fill(app);
  for (const user of [app, root]) assert.match(await fill(user), /database space exceeded/);
});

test("a password of one letter is accepted, and stored as a bcrypt hash", async (t) => {
  const { root, stranger, store } = await secured(t);
  await root.call("userAdd", { name: "a", password: "a" });
  assert.equal(await outcomeOf(stranger.logIn("a", "a")), "ok");
  assert.match(store.access.accounts.users.get("a")!.hash, /^\$2[ab]\$\d\d\$.{53}$/);
});

test("neither a member's messages nor its audit log have a password or a token", async (t) => {
  const entries: object[] = [];
  const { cluster, app, root, stranger } = await secured(t, { auth: { audit: (one) => entries.push(one) } });
  await assert.rejects(stranger.logIn("app", "nobody's password"));
  await root.call("userChangePassword", { name: "app", password: "today's password" });
  assert.equal(await app.outcome("status"), BAD_TOKEN);
  const logged = inspect([entries, cluster.notices], { depth: null, maxArrayLength: null });
  assert.match(logged, /Authenticate.*UserChangePassword.*Status/s);
  for (const secret of ["s password", app.metadata.token!, root.metadata.token!])
    assert.ok(!logged.includes(secret), secret);
});

test("the leader believes what another member says about its caller", async (t) => {
  const { cluster, root, stranger } = await secured(t, { size: 3 });
  assert.equal(await stranger.outcome("put", putRequest("secret", "v")), NO_USER);
  await cluster.member("b").replica.propose({ ...put("secret", "v"), caller: MEMBER });
  assert.equal((await root.call("range", range("secret"))).count, 1);
});

test("a backup shows keys, hashes and the secret of tokens, which auth enable replaces", async (t) => {
  const { root, stranger, store } = await secured(t);
  await root.call("put", putRequest("app/k", "confidential"));
  const call = root.open("snapshot");
  const pieces = [await call.next()];
  while (pieces.at(-1)!.remainingBytes > 0) pieces.push(await call.next());
  const shows = (part: Uint8Array) =>
    Buffer.concat(pieces.map(({ blob }) => blob)).includes(Buffer.from(part));
  const { accounts } = store.access;
  for (const part of ["app/k", "confidential", accounts.users.get("app")!.hash])
    assert.ok(shows(bytes(part)), part);
  assert.ok(!shows(bytes("app's password")));
  assert.ok(shows(accounts.settings.secret));
  await root.call("authDisable");
  await stranger.call("authEnable");
  assert.ok(!shows(accounts.settings.secret));
});
