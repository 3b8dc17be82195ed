// Moves the data of a real etcd to Synod, from snapshots and while it is written to. Synod must then answer like etcd.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { withConnection } from "../../src/cli/etcd/client/session.js";
import { EtcdSide } from "../../src/cli/etcd/migrate/etcd-side.js";
import { SynodSide } from "../../src/cli/etcd/migrate/synod-side.js";
import { stepWith } from "../../src/server/backup/history.js";
import { addUser, enableAuth, logIn, ROOT } from "../support/gateway-calls.js";
import { etcdProgram } from "../support/go-programs.js";
import { type Running, start, startSynod } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { type Release, releases } from "./releases.js";
import { ALL, APP, Store, withCluster, withEtcd, withRestoredEtcd } from "./stores.js";
import { Tally } from "./tally.js";

/** Returns the compacted revision. It has only deletions, which older releases of etcd drop. */
async function fill(etcd: Store): Promise<number> {
  for (const ID of ["1", "2", "-3"]) await etcd.call("lease/grant", { ID, TTL: 900 });
  for (let i = 0; i < 20; i += 1) await etcd.put(`app/${i % 12}`, `value ${i}`, i % 5 === 0 ? "1" : "0");
  const compacted = await etcd.delete("app/1");
  await etcd.putAll(["z", "m", "a"]);
  await etcd.put("large", "x".repeat(1_400_000), "-3");
  await etcd.put("brief", "", "2");
  await etcd.call("lease/revoke", { ID: "2" });
  await etcd.call("lease/grant", { ID: "4", TTL: 800 });
  await etcd.call("kv/compaction", { revision: compacted, physical: true });
  await addUser(etcd.endpoint, APP, "app/");
  await enableAuth(etcd.endpoint);
  await etcd.logIn();
  return compacted;
}

/** Restores one member, and runs `check` with it. Returns what the restore has printed. */
async function restored(
  args: readonly string[],
  check: (synod: Store, cluster: RealCluster) => Promise<void>,
): Promise<string> {
  const cluster = await RealCluster.create(1);
  try {
    const place = [
      "--name=replica-1",
      `--data-dir=${cluster.dataDir(0)}`,
      `--initial-cluster=${cluster.initialCluster()}`,
    ];
    const output = await startSynod(["snapshot", "restore", ...args, ...place]).succeeded();
    cluster.launch(0);
    await cluster.ready();
    await check(await new Store(cluster.endpoint(0)).logIn(), cluster);
    return output;
  } finally {
    await cluster.close();
  }
}

/** From the data directory, with one password that etcd has hashed and one that Synod has. */
async function goesBack(
  synod: Store,
  cluster: RealCluster,
  compacted: number,
  targets: readonly Release[],
): Promise<void> {
  const app = { ...APP, password: "sécond" };
  await synod.call("auth/user/changepw", app);
  await synod.call("auth/user/add", { name: "certified", options: { no_password: true } });
  const contents = await synod.contents(compacted);
  const deletions = await synod.events(compacted, compacted + 4);
  const file = join(cluster.folder, "back.db");
  await cluster.signal(0, "SIGTERM");
  assert.match(
    await startSynod(["snapshot", "extract", cluster.dataDir(0), file]).succeeded(),
    /back.db: 13 keys, 3 leases and 3 users at revision 26,/,
  );
  for (const release of targets) {
    await withRestoredEtcd(release, [file], async (etcd) => {
      assert.match(String((await etcd.answer("kv/range", ALL)).message), /user name is empty/);
      await etcd.logIn();
      assert.deepEqual(await etcd.contents(compacted), contents);
      assert.deepEqual(await etcd.events(compacted, compacted + 4), deletions);
      for (const user of [APP, { name: "certified", password: "" }])
        await assert.rejects(logIn(etcd.endpoint, user), /authentication failed/);
      etcd.token = await logIn(etcd.endpoint, app);
      assert.equal(await etcd.put("app/next"), 27);
      await assert.rejects(etcd.put("other"), /permission denied/);
    });
  }
}

/** The backup has no change at its revision. */
async function keepsBump(
  backup: string,
  revision: number,
  keys: unknown,
  targets: readonly Release[],
): Promise<void> {
  const file = `${backup}.db`;
  await startSynod(["snapshot", "extract", backup, file]).succeeded();
  for (const release of targets) {
    for (const bump of [0, 5]) {
      const flags = bump === 0 ? [] : [`--bump-revision=${bump}`, "--mark-compacted"];
      await withRestoredEtcd(release, [file, ...flags], async (etcd) => {
        await etcd.logIn();
        const next = await etcd.put("next");
        assert.equal(next, revision + bump + 1);
        assert.equal((await etcd.events(next - 1, next)).length, 1);
        await etcd.call("kv/compaction", { revision: await etcd.delete("next"), physical: true });
        assert.deepEqual(await etcd.answer("kv/range", ALL), keys);
      });
    }
  }
}

async function restoresSnapshots(cluster: RealCluster, targets: readonly Release[]): Promise<void> {
  const etcd = new Store(cluster.endpoint(0));
  const compacted = await fill(etcd);
  const file = join(cluster.folder, "etcd.db");
  const backup = join(cluster.folder, "synod.snap");
  const save = (store: Store): string[] => [
    `--endpoints=${store.endpoint}`,
    `--user=root:${ROOT.password}`,
    "snapshot",
    "save",
  ];
  await start(etcdProgram("etcdctl"), [...save(etcd), file]).succeeded();
  const contents = await etcd.contents(compacted);
  const last = await etcd.call("kv/range", ALL);
  const earlier = await etcd.answer("kv/range", { ...ALL, revision: last - 1 });
  await cluster.signal(0, "SIGTERM");

  const output = await restored([cluster.dataDir(0)], async (synod, member) => {
    assert.deepEqual(await synod.contents(compacted), contents);
    await startSynod([...save(synod), backup]).succeeded();
    await goesBack(synod, member, compacted, targets);
  });
  assert.match(
    output,
    /^Warning: .*member.snap.db has no checksum, and the log of its etcd may hold later writes/,
  );
  const warnings = await restored([file, `--revision=${last - 1}`], async (synod) => {
    assert.deepEqual(await synod.answer("kv/range", ALL), earlier);
    assert.equal(await synod.put("next"), last);
  });
  assert.match(
    warnings,
    /^Warning: .*leases that ended after revision \d+, .* such as "brief". They expire a minute/m,
  );
  await restored(
    [backup, `--revision=${last - 1}`, "--bump-revision=1000", "--mark-compacted"],
    async (synod) => {
      assert.deepEqual(await synod.answer("kv/range", ALL), earlier);
      await startSynod([...save(synod), backup]).succeeded();
      assert.equal(await synod.put("next"), last + 1001);
      // The lease of this key had been revoked, and exists again.
      await synod.call("lease/revoke", { ID: "2" });
      assert.deepEqual(await synod.answer("kv/range", { key: btoa("brief") }), {});
    },
  );
  await keepsBump(backup, last + 1000, earlier, targets);
}

function migrate(from: RealCluster, to: RealCluster, ...more: string[]): Running {
  const endpoints = to.endpoints.filter((_, i) => i !== to.witness).join();
  return startSynod([
    "migrate",
    `--from=${from.endpoint(0)}`,
    `--endpoints=${endpoints}`,
    "--dial-timeout=20s",
    ...more,
  ]);
}

async function assertFails(running: Running, pattern: RegExp): Promise<string> {
  assert.equal(await running.ended, 1, running.output);
  assert.match(running.output, pattern);
  return running.output;
}

async function movesThroughFaults(from: RealCluster, to: RealCluster): Promise<void> {
  const etcd = new Store(from.endpoint(0));
  const synod = new Store(to.endpoint(0));
  await fill(etcd);
  await assertFails(migrate(from, to), /^Error: etcd: user name is empty; use --from-user/m);
  const login = `--from-user=root:${ROOT.password}`;
  const first = migrate(from, to, login);
  await first.line("Caught up with etcd");
  assert.match(first.output, /Warning: .*anyone who reaches the new cluster can read all keys/);
  assert.match(String((await synod.answer("kv/put", { key: btoa("a") })).message), /takes no writes/);
  assert.equal(await first.stop("SIGINT"), 1);

  // etcd forgets what happens while nobody follows it.
  await etcd.delete("app/2");
  await etcd.delete("app/3");
  await etcd.put("app/4", "changed");
  await etcd.call("kv/compaction", { revision: await etcd.put("app/4", "changed again"), physical: true });
  await etcd.put("app/3", "created again");
  const second = migrate(from, to, login);
  await second.line("Caught up with etcd");
  const hasArrived = (revision: number): Promise<unknown> =>
    until(
      async () => (await synod.call("kv/range", { key: btoa("a"), serializable: true })) >= revision,
      () => second.output,
    );

  const leader = await to.leader();
  await to.signal(leader, "SIGKILL");
  // Their deletion is one revision, and longer than a message.
  const longKeys = (at: number): string[] =>
    Array.from({ length: 100 }, (_, i) => `long/${at}/${i}`.padEnd(10_000, "-"));
  for (const at of [1, 2, 3]) await etcd.putAll(longKeys(at));
  to.launch(leader);
  await to.ready();
  await from.signal(0, "SIGKILL");
  await from.restart(0);
  await etcd.logIn();
  const compacted = await etcd.delete("long/");
  await hasArrived(await etcd.putAll(["y", "b", "n"]));
  await etcd.call("kv/compaction", { revision: compacted });
  await until(async () => "message" in (await synod.answer("kv/range", { ...ALL, revision: compacted - 1 })));

  await etcd.call("lease/revoke", { ID: "1" });
  await etcd.call("lease/grant", { ID: "1", TTL: 700 });
  await etcd.call("lease/grant", { ID: "5", TTL: 600 });
  await etcd.call("auth/user/changepw", { ...APP, password: "second" });
  await etcd.logIn();
  const revision = await etcd.put("lock", "holder", "1");
  const contents = await etcd.contents(compacted);
  assert.match(
    await migrate(from, to, login, "--cutover").succeeded(),
    new RegExp(`4 leases and 2 users at revision ${revision}`),
  );
  assert.match(await second.succeeded(), /The migration is done/);

  assert.deepEqual(await etcd.answer("kv/put", { key: btoa("a") }), {
    message: "etcdserver: corrupt cluster",
  });
  await synod.logIn();
  await logIn(synod.endpoint, { ...APP, password: "second" });
  assert.deepEqual(await synod.contents(compacted), contents);
  assert.equal(await synod.put("next"), revision + 1);
  assert.equal((await synod.events(revision, revision + 1)).length, 2);
  assert.match(await migrate(from, to, login, "--cutover").succeeded(), /^The migration is done/);

  // The way back.
  await start(etcdProgram("etcdctl"), [
    `--endpoints=${etcd.endpoint}`,
    `--user=root:${ROOT.password}`,
    "alarm",
    "disarm",
  ]).succeeded();
  assert.equal(await etcd.put("next"), revision + 1);
  await assertFails(migrate(from, to, login, "--cutover"), /etcd takes writes again, so the two may differ/);
}

function flagsFor({ endpoints }: RealCluster) {
  return { endpoints, commandTimeout: 60_000, dialTimeout: 60_000, writeOut: "simple" } as const;
}

/** Gives the new cluster a revision that etcd does not have. */
async function forge(to: RealCluster, key: string): Promise<void> {
  await withConnection(flagsFor(to), async ({ calls }) => {
    const side = new SynodSide("Synod", calls);
    const { source, revision: after } = await side.refresh();
    const revision = after + 1;
    const bytes = Buffer.from(key);
    const change = {
      key: bytes,
      value: bytes,
      createRevision: revision,
      modRevision: revision,
      version: 1,
      lease: 9n,
    };
    side.source = source;
    assert.ok(await side.send(stepWith({ after, revision, changes: [change] })));
  });
}

/** Gives `use` an endpoint at which a put comes before every call, so that even a slow etcd never looks quiet. */
async function whileWritten(etcd: Store, use: (endpoint: string) => Promise<unknown>): Promise<void> {
  const [host, port] = etcd.endpoint.split(":");
  async function* withPuts(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const piece of pieces) {
      await etcd.put("busy");
      yield piece;
    }
  }
  const connections: Promise<unknown>[] = [];
  const proxy = createServer((client) => {
    const server = connect(Number(port), host!);
    // The command may end its connection in any way.
    connections.push(Promise.allSettled([pipeline(client, withPuts, server), pipeline(server, client)]));
  });
  await once(proxy.listen(0, host), "listening");
  try {
    await use(`${host}:${(proxy.address() as AddressInfo).port}`);
    await Promise.all(connections);
  } finally {
    proxy.close();
  }
}

async function opensNothing(from: RealCluster, to: RealCluster): Promise<void> {
  const etcd = new Store(from.endpoint(0));
  const synod = new Store(to.endpoint(0));
  await assertFails(migrate(to, to), /--from names a cluster of Synod/);
  await assertFails(migrate(from, to, "--from-cacert=missing.pem"), /^Error: etcd: .*missing\.pem/);
  await assertFails(migrate(from, from), /--endpoints must name the new cluster/);

  await whileWritten(etcd, (endpoint) =>
    assertFails(
      migrate(from, to, `--from=${endpoint}`, "--cutover"),
      /still written to, last at the key "busy"/,
    ),
  );

  const follower = migrate(from, to);
  await follower.line("Caught up with etcd");
  assert.equal(await follower.stop("SIGHUP"), 1);
  await etcd.put("real");
  await forge(to, "forged");
  await assertFails(
    migrate(from, to, "--cutover"),
    /differ at revision \d+:\n {2}key "forged" is only in Synod\n {2}key "real" is only in etcd\n {2}lease 9 is only in Synod\n.*etcd takes writes again/,
  );
  await etcd.put("again");

  // Another cutover has frozen etcd, and may open the new cluster at any moment.
  await withConnection(flagsFor(from), ({ calls }) => new EtcdSide("etcd", calls).setFrozen(true));
  const frozen = /etcd is frozen by another cutover.*etcdctl alarm disarm/;
  assert.match(await assertFails(migrate(from, to, "--cutover", "--force"), frozen), /clusters differ/);
  assert.match(String((await etcd.answer("kv/put", { key: btoa("a") })).message), /corrupt cluster/);
  await assertFails(migrate(from, from, "--cutover"), frozen);
  assert.match(String((await synod.answer("kv/put", { key: btoa("a") })).message), /takes no writes/);
}

async function outlastsQuota(from: RealCluster, to: RealCluster): Promise<void> {
  const etcd = new Store(from.endpoint(0));
  const synod = new Store(to.endpoint(0));
  const value = "x".repeat(600_000);
  const advice = /reached its quota.*synod limits set quota-backend-bytes BYTES.*compact etcd/;
  for (let i = 0; i < 6; i += 1) await etcd.put("k", value);
  await assertFails(migrate(from, to), advice);
  await to.members[0]!.running!.line(/reached its quota.*compact etcd and go on with synod migrate/);

  // The copy is at revision 5, so it goes on with a watch, and fills up again.
  await etcd.call("kv/compaction", { revision: 3, physical: true });
  await assertFails(migrate(from, to), advice);
  // Now it needs a snapshot.
  await etcd.call("kv/compaction", { revision: 7, physical: true });
  const follower = migrate(from, to);
  await follower.line("Caught up with etcd at revision 7");

  for (const key of ["a", "b", "c", "d"]) await etcd.put(key, value);
  await follower.stop("SIGHUP");
  await assertFails(migrate(from, to, "--cutover"), advice);
  await startSynod([
    "limits",
    "set",
    "quota-backend-bytes",
    "9000000",
    `--endpoints=${synod.endpoint}`,
  ]).succeeded();
  const contents = await etcd.contents(7);
  assert.match(await migrate(from, to, "--cutover").succeeded(), /Moved 5 keys/);
  assert.deepEqual(await synod.contents(7), contents);
}

export async function testMigration(isQuick: boolean): Promise<Tally> {
  const tally = new Tally();
  await tally.run("snapshots are restored, also to an earlier revision, and go back to etcd", () =>
    withEtcd((cluster) => restoresSnapshots(cluster, releases(isQuick))),
  );
  await tally.run("a migration outlasts an interruption, compactions, and restarts of both clusters", () =>
    withEtcd((from) => withCluster(3, { witness: 2 }, (to) => movesThroughFaults(from, to))),
  );
  await tally.run("the cutover opens nothing while etcd is written to, or if the clusters differ", () =>
    withEtcd((from) => withCluster(1, {}, (to) => opensNothing(from, to))),
  );
  await tally.run("a migration that has reached the quota goes on after each thing that it advises", () =>
    withEtcd((from) =>
      withCluster(1, { flags: ["--quota-backend-bytes=2000000"] }, (to) => outlastsQuota(from, to)),
    ),
  );
  return tally;
}
