// Everything that stays open, against every change of who its caller is and what that caller may do. The table is in
// docs/etcd-server/differences.md. Revoked certificates are tested with the listener.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { jwtKeysOf, jwtTokens } from "../../../src/server/etcd/auth/jwt.js";
import { bytes, putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../../src/server/kv/state/accounts.js";
import type { LimitName } from "../../../src/server/kv/state/cluster-limits.js";
import { until } from "../../support/until.js";
import {
  addUser,
  BAD_TOKEN,
  DENIED,
  NO_USER,
  type OpenCall,
  outcomeOf,
  permission,
  type Secured,
  secured,
  securedWithCertificate,
  type TestUser,
} from "../../support/users.js";

const KEY = range("app/k");
const QUEUES = range("app/q/", { rangeEnd: "app/q0" });
const LOCK = bytes("app/q/lock");
const ELECTION = bytes("app/q/election");

const CHANGES = {
  "a new password": ({ root }) => root.call("userChangePassword", { name: "app", password: "new" }),
  "a deleted user": ({ root }) => root.call("userDelete", { name: "app" }),
  "a revoked role": ({ root }) => root.call("userRevokeRole", { name: "app", role: "app" }),
  "a deleted role": ({ root }) => root.call("roleDelete", { role: "app" }),
  "a revoked permission": ({ root }) =>
    root.call("roleRevokePermission", { role: "app", ...permission("READ", "app/", "app0") }),
  "a permission to read only": ({ root }) =>
    root.call("roleGrantPermission", { name: "app", perm: permission("READ", "app/", "app0") }),
  "another user": ({ root }) => addUser(root, "other", permission("READ", "a")),
  "the end of its time": async ({ machine }, t) => {
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 400_000 });
    machine.process!.life.wallAhead += 400_000;
  },
  "authentication off": ({ root }) => root.call("authDisable"),
  "authentication on": ({ stranger }) => stranger.call("authEnable"),
  "authentication off and on": ({ root, stranger }) =>
    root.call("authDisable").then(() => stranger.call("authEnable")),
} satisfies Record<string, (running: Secured, t: TestContext) => Promise<unknown>>;

const all = (outcome: string) => ({
  call: outcome,
  watch: outcome,
  newWatch: outcome,
  observe: outcome,
  renewal: outcome,
  lock: outcome,
  campaign: outcome,
});
const OK = all("ok");
const ENDED = all(BAD_TOKEN);
const LOST = all(DENIED);
const READS_ONLY = { ...OK, renewal: DENIED, lock: DENIED, campaign: DENIED };
const EXPIRED = { ...OK, call: BAD_TOKEN };

/** With a simple token, a JWT and a certificate. */
const TABLE: Record<keyof typeof CHANGES, (typeof OK)[]> = {
  "a new password": [ENDED, ENDED, OK],
  "a deleted user": [ENDED, ENDED, LOST],
  "a revoked role": [LOST, LOST, LOST],
  "a deleted role": [LOST, LOST, LOST],
  "a revoked permission": [LOST, LOST, LOST],
  "a permission to read only": [READS_ONLY, READS_ONLY, READS_ONLY],
  "another user": [OK, OK, OK],
  "the end of its time": [EXPIRED, { ...EXPIRED, newWatch: BAD_TOKEN, renewal: BAD_TOKEN }, OK],
  "authentication off": [OK, OK, OK],
  "authentication on": [ENDED, { ...ENDED, call: "ok" }, OK],
  "authentication off and on": [ENDED, { ...ENDED, call: "ok" }, OK],
};

const CREDENTIALS: [string, (t: TestContext) => Promise<Secured>][] = [
  ["a simple token", (t) => secured(t)],
  [
    "a JWT",
    async (t) =>
      secured(t, { auth: { tokens: jwtTokens(await jwtKeysOf("HS256", Buffer.alloc(32, 1)), "", 300_000) } }),
  ],
  ["a certificate", (t) => securedWithCertificate(t)],
];

const reasonOf = ({ cancelReason }: { cancelReason: string }) => cancelReason.split("desc = ")[1] ?? "ok";

async function outcomesAfter(t: TestContext, running: Secured, change: keyof typeof CHANGES) {
  const { app, stranger, store } = running;
  let { root } = running;
  if (change === "authentication on") await root.call("authDisable");
  for (const ID of [1n, 2n]) await root.call("leaseGrant", { ID, TTL: 6000 });
  await root.call("put", putRequest("app/leased", "", { lease: 2n }));
  await root.call("lock", { name: LOCK, lease: 1n });
  const { leader } = await root.call("campaign", { name: ELECTION, lease: 1n });
  const watch = app.open("watch", { createRequest: KEY });
  const observe = app.open("observe", { name: ELECTION });
  const renewals = app.open("leaseKeepAlive", { ID: 2n });
  await Promise.all([watch.next(), observe.next(), renewals.next()]);
  const lock = app.outcome("lock", { name: LOCK, lease: 2n });
  const campaign = app.outcome("campaign", { name: ELECTION, lease: 2n });
  await until(async () => (await root.call("range", QUEUES)).count === 4);

  await CHANGES[change](running, t);
  if (store.access.accounts.isEnabled) root = await stranger.logIn("root");
  await root.call("put", putRequest("app/k", "v"));
  await root.call("proclaim", { leader: leader!, value: bytes("v") });
  await root.call("leaseRevoke", { ID: 1n });
  const watched = reasonOf(await watch.next());
  watch.send({ createRequest: KEY });
  renewals.send({ ID: 2n });
  const outcomes = {
    watch: watched,
    newWatch: reasonOf(await watch.next()),
    observe: await outcomeOf(observe.next()),
    renewal: await outcomeOf(renewals.next()),
    lock: await lock,
    campaign: await campaign,
    call: await app.outcome("range", KEY),
  };
  assert.equal(
    (await root.call("range", QUEUES)).count,
    outcomes.lock === "ok" ? 2 : 0,
    "keys in the queues",
  );
  return outcomes;
}

for (const change of Object.keys(TABLE) as (keyof typeof TABLE)[]) {
  for (const [i, [credentials, start]] of CREDENTIALS.entries()) {
    test(`what is open with ${credentials}, after ${change}`, async (t) => {
      assert.deepEqual(await outcomesAfter(t, await start(t), change), TABLE[change][i]);
    });
  }
}

test("what is open without a login, after authentication on", async (t) => {
  const running = await secured(t);
  assert.deepEqual(
    await outcomesAfter(t, { ...running, app: running.stranger }, "authentication on"),
    all(NO_USER),
  );
});

test("each renewal and each new watch extends a simple token", async (t) => {
  const { app, machine } = await secured(t);
  const renewals = app.open("leaseKeepAlive");
  const watch = app.open("watch", { createRequest: KEY });
  await Promise.all([renewals.next(), watch.next()]);
  for (const stream of [renewals, renewals, watch, watch]) {
    machine.process!.life.wallAhead += 200_000;
    stream.send({ createRequest: KEY });
    await stream.next();
  }
  assert.equal(await app.outcome("range", KEY), "ok");
});

const limit = ({ replica }: Secured, name: LimitName, value: number) =>
  replica.propose({ kind: "limits", change: { kind: "override", name, value }, caller: MEMBER });

const watchOf = async (user: TestUser) => reasonOf(await user.open("watch", { createRequest: KEY }).next());

for (const change of ["a new password", "a deleted user", "authentication off and on"] as const) {
  test(`after ${change}, the streams of an old token do not count against the user`, async (t) => {
    const running = await secured(t);
    for (const name of ["max-requests-per-user", "max-watches-per-user"] as const)
      await limit(running, name, 1);
    assert.equal(await watchOf(running.app), "ok");
    await CHANGES[change](running);
    if (change === "a deleted user") {
      await running.root.call("roleDelete", { role: "app" });
      await addUser(running.root, "app", permission("READ", "app/k"));
    }
    assert.equal(await watchOf(running.app), BAD_TOKEN);
    const app = await running.stranger.logIn("app", change === "a new password" ? "new" : undefined);
    assert.equal(await watchOf(app), "ok");
    assert.equal(await app.outcome("status"), "etcdserver: too many requests");
  });
}

test("what a certificate has opened before there were users counts against its user, and follows its rights", async (t) => {
  let watch!: OpenCall<"watch">;
  const running = await securedWithCertificate(t, (app) => {
    watch = app.open("watch", { createRequest: KEY });
    return watch.next();
  });
  await limit(running, "max-requests-per-user", 1);
  assert.equal(await running.app.outcome("status"), "etcdserver: too many requests");
  await limit(running, "max-requests-per-user", 0);
  await limit(running, "max-watches-per-user", 1);
  assert.match(await watchOf(running.app), /too many watches/);
  await CHANGES["a revoked role"](running);
  assert.equal(reasonOf(await watch.next()), DENIED);
});

test("a change is judged only for the users whom it concerns", async (t) => {
  const { app, root, store } = await secured(t);
  await watchOf(app);
  const rights = store.access.accounts.rightsOf("app");
  const judge = t.mock.method(store.access, "judge");
  const isJudged = () => judge.mock.calls.some(({ arguments: [caller] }) => caller?.name === "app");
  await addUser(root, "other", permission("READ", "a"));
  assert.equal(isJudged(), false);
  assert.equal(store.access.accounts.rightsOf("app"), rights);
  await root.call("roleGrantPermission", { name: "app", perm: permission("READ", "a") });
  assert.equal(isJudged(), true);
});
