// Authentication on real members: restarts, a lost password of root, a restored backup, JWT and the audit log.
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
import { startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { addUser, BAD_TOKEN, NO_USER, outcomeOf, strangerAt } from "../../support/users.js";

test("tokens survive restarts, members do their own work, and root gets back in", async (t) => {
  const flags = ["--bcrypt-cost", "4", "--auto-compaction-retention", "1s"];
  const cluster = await RealCluster.start(3, { flags });
  t.after(() => cluster.close());
  const at = (i: number, of = cluster) => strangerAt(t, Number(of.endpoint(i).split(":")[1]));
  const first = await at(0);
  await addUser(first, "root");
  await first.call("authEnable");
  const root = await first.logIn("root");
  const { ID: lease } = await root.call("leaseGrant", { TTL: 1 });
  const { revision } = (await root.call("put", putRequest("leased", "v", { lease }))).header!;
  // The lease has to expire, and the revision before that to be compacted.
  await until(async () => /compacted/.test(await root.outcome("range", range("leased", { revision }))));

  await Promise.all([
    cluster.signal(0, "SIGKILL"),
    cluster.signal(1, "SIGTERM"),
    cluster.signal(2, "SIGKILL"),
  ]);
  assert.match(await startSynod(["check", cluster.dataDir(1)]).succeeded(), /^ok$/m);
  const audit = join(cluster.folder, "audit");
  for (const i of [1, 2]) cluster.launch(i, { flags: [...flags, "--audit-log", audit] });
  await cluster.ready();
  const other = await at(1);
  assert.equal(await other.with(root.metadata).outcome("userList"), "ok");
  assert.equal(await other.outcome("userList"), NO_USER);

  await startSynod(["reset-root-password", cluster.dataDir(0)], {
    input: "found again\nfound again\n",
  }).succeeded();
  await cluster.launch(0, { flags: [...flags, "--audit-log", audit] }).line(/root's password has been reset/);
  assert.equal(existsSync(join(cluster.dataDir(0), "new-root-password")), false);
  const again = await other.logIn("root", "found again");
  assert.equal(await other.with(root.metadata).outcome("userList"), BAD_TOKEN);
  const lines = () => readFileSync(audit, "utf8").trim().split("\n");
  await until(() => lines().length === 3);
  const calls = lines().map((line) => `${JSON.parse(line).outcome} ${JSON.parse(line).call}`);
  assert.deepEqual(calls.sort(), ["changed reset-root-password", "denied UserList", "denied UserList"]);

  const backup = join(cluster.folder, "backup");
  const key = join(cluster.folder, "jwt.key");
  await startSynod([
    "snapshot",
    "save",
    backup,
    "--endpoints",
    cluster.endpoint(1),
    "--user",
    "root:found again",
  ]).succeeded();
  const copy = await RealCluster.create(1);
  t.after(() => copy.close());
  const place = [
    "--name",
    "replica-1",
    "--initial-cluster",
    copy.initialCluster(),
    "--data-dir",
    copy.dataDir(0),
  ];
  await startSynod([
    "snapshot",
    "restore",
    backup,
    ...place,
    "--initial-advertise-peer-urls",
    copy.peerUrl(0),
  ]).succeeded();
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(key, privateKey.export({ type: "sec1", format: "pem" }));
  const wrong = copy.launch(0, { flags: ["--auth-token", `jwt,sign-method=RS256,priv-key=${key}`] });
  assert.equal(await wrong.ended, 1);
  assert.match(wrong.output, /--auth-token cannot be used/);
  copy.launch(0, { flags: ["--auth-token", `jwt,sign-method=ES256,priv-key=${key}`] });
  await copy.ready();
  const restored = await at(0, copy);
  assert.equal(await restored.with(again.metadata).outcome("userList"), BAD_TOKEN);
  assert.match(await outcomeOf(restored.logIn("root")), /authentication failed/);
  const withJwt = await restored.logIn("root", "found again");
  assert.match(withJwt.metadata.token!, /^eyJ/);
  assert.deepEqual((await withJwt.call("userList")).users, ["root"]);
});
