// Data that members of released versions have left on disk can be opened completely, and executing their logs again
// gives the same results. `record.ts` created the data with the build of each release and recorded what was in it.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspectAnyDirectory } from "../../src/cli/offline/products.js";
import type { Replica } from "../../src/library/replica/replica.js";
import type { ClusterMember } from "../../src/paxos/cluster/genesis.js";
import { restoreBackup } from "../../src/server/backup/restore-backup.js";
import { put, text } from "../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../src/server/kv/state/accounts.js";
import { freePorts } from "../support/free-port.js";
import { callGateway, logIn, postToGateway, ROOT } from "../support/gateway-calls.js";
import { startSynod } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { PREVIOUS_RELEASE } from "../system/cluster/earlier-release.js";
import { unpackDirectory } from "./packed-directory.js";
import {
  APP,
  type Expected,
  jobs,
  type KvReplica,
  kvMachine,
  kvState,
  ledger,
  numbered,
  ONE,
  type Outcomes,
  released,
  sessionsOf,
  settingsOf,
  shown,
  startMembers,
  TOKEN,
} from "./released-members.js";
import { openRival } from "./released-rivals.js";

/** The releases with users, a quota, packs, leader leases and discovery. */
const SECURED = ["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"];
/** The releases after the first one. `record.ts` has recorded the same kinds of data with each of them. */
const LATER = ["0.2.0", ...SECURED];
const ALL = ["0.1.0", ...LATER];
/** The members that `npm start` creates. */
const THREE = numbered(["127.0.0.1:2380", "127.0.0.1:12380", "127.0.0.1:22380"]);

const expected = (version: string, name: string) =>
  JSON.parse(readFileSync(join(released(version), `${name}.json`), "utf8")) as Expected;

function membersOf(version: string, name: string): readonly ClusterMember[] {
  const recorded = expected(version, name).members?.map(({ id, address }) => ({ id, address }));
  return recorded ?? (name === "three" ? THREE : ONE);
}

/** Unpacks the directories of a cluster, each into its own folder in `scratch`. */
function unpacked(scratch: string, version: string, name: string) {
  const members = membersOf(version, name);
  const directories = members.map(({ id }) => {
    const directory = join(scratch, `${id}`);
    unpackDirectory(join(released(version), name, members.length === 1 ? "" : `${id}`), directory);
    return directory;
  });
  return { members, directories };
}

/** Starts the members, and closes them even if `check` fails. */
async function withMembers<C, R, Q, A>(
  options: Parameters<typeof startMembers<C, R, Q, A>>[0],
  check: (replicas: Replica<C, R, Q, A>[]) => Promise<void>,
): Promise<void> {
  const replicas = await startMembers(options);
  try {
    await check(replicas);
  } finally {
    await Promise.all(replicas.map((replica) => replica.close()));
  }
}

const isWitness = (replica: KvReplica): boolean =>
  replica.members().some(({ id, isWitness }) => id === replica.status().id && isWitness === true);

async function assertHolds(
  replicas: readonly KvReplica[],
  { state, settings, members }: Expected,
): Promise<void> {
  for (const replica of replicas.filter((each) => !isWitness(each))) {
    assert.deepEqual(await kvState(replica), state);
    if (settings !== undefined) assert.deepEqual(await settingsOf(replica), settings);
    if (members !== undefined) assert.deepEqual(replica.members(), members);
  }
}

async function assertTakesWrite(replica: KvReplica): Promise<void> {
  const { revision } = await replica.read({ kind: "revision", caller: MEMBER });
  const result = await replica.propose({ ...put("after the upgrade", "1"), caller: MEMBER });
  assert.deepEqual([result.kind, result.revision], ["put", revision + 1]);
}

/** The last write of the recorded cluster was the first one of its session, and replaced "value 10". */
async function assertRemembersAnswer(replica: KvReplica): Promise<void> {
  const { revision } = await replica.read({ kind: "revision" });
  const write = { session: (await sessionsOf(replica)).at(-1)!.id, number: 1, settled: 0 };
  const command = put("key-0", "last of all", { prevKv: true });
  const result = await replica.propose({ kind: "sessionWrite", write, command });
  assert.equal(result.kind, "put");
  assert.deepEqual([result.revision, text(result.response.prevKv!.value)], [revision, "value 10"]);
}

async function assertSound(directory: string): Promise<void> {
  const { findings } = await inspectAnyDirectory(directory, true);
  assert.deepEqual(findings, []);
}

for (const [version, name] of [
  ["0.1.0", "three"] as const,
  ...ALL.map((version) => [version, "alone"] as const),
  ...LATER.flatMap((version) => [[version, "cluster"] as const, [version, "witness"] as const]),
  ...SECURED.map((version) => [version, "secured"] as const),
]) {
  const isAlone = name === "alone";

  test(`key-value data of ${version} can be opened completely: ${name}`, async () => {
    const scratch = scratchFolder();
    const cluster = unpacked(scratch, version, name);
    for (const directory of cluster.directories) await assertSound(directory);
    await withMembers({ ...cluster, machine: (path) => kvMachine(path, isAlone, []) }, async (replicas) => {
      await assertHolds(replicas, expected(version, name));
      if (name === "cluster") await assertRemembersAnswer(replicas[0]!);
      await assertTakesWrite(replicas[0]!);
    });
    // From now on, 0.1.0 refuses it, because it would misread what this release may have written.
    for (const directory of cluster.directories) {
      assert.equal((await inspectAnyDirectory(directory, false)).identity!.format, 2);
    }
  });

  test(`executing a log of ${version} again gives the same results and the same keys: ${name}`, async () => {
    const scratch = scratchFolder();
    const cluster = unpacked(scratch, version, name);
    for (const path of cluster.directories) rmSync(join(path, "store"), { recursive: true, force: true });
    const outcomes: Outcomes[] = [];
    const machine = (path: string) => {
      outcomes.push([]);
      return kvMachine(path, isAlone, outcomes.at(-1)!);
    };
    await withMembers({ ...cluster, machine }, async (replicas) => {
      await assertHolds(replicas, expected(version, name));
      for (const told of outcomes) assert.deepEqual(told, expected(version, name).outcomes);
    });
  });
}

test("a cluster of 0.1.0 whose members have moved since can be opened completely, and keeps its id", async () => {
  const scratch = scratchFolder();
  const { directories } = unpacked(scratch, "0.1.0", "three");
  const { identity } = await inspectAnyDirectory(directories[0]!, false);
  const members = numbered(["10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"]);
  await withMembers(
    { members, directories, machine: (path) => kvMachine(path, false, []) },
    async (replicas) => {
      await assertHolds(replicas, expected("0.1.0", "three"));
      for (const replica of replicas) assert.equal(replica.status().clusterId, identity!.clusterId);
    },
  );
});

for (const version of ALL) {
  test(`a backup of ${version} is restored completely`, async () => {
    const scratch = scratchFolder();
    const name = version === "0.1.0" ? "alone" : "cluster";
    const dataDir = join(scratch, "restored");
    const members = numbered(["localhost:3380"]);
    const file = join(released(version), `${name}.backup`);
    await restoreBackup({ file, dataDir, token: TOKEN, members, replica: 1 });
    const machine = (path: string) => kvMachine(path, true, []);
    await withMembers({ members, directories: [dataDir], machine }, async ([replica]) => {
      assert.deepEqual(await kvState(replica!), expected(version, name).state);
      if (name === "cluster") await assertRemembersAnswer(replica!);
      await assertTakesWrite(replica!);
    });
  });

  test(`a backup of ${version} is restored with a bumped revision, which outlasts a restart`, async () => {
    const dataDir = join(scratchFolder(), "bumped");
    const members = numbered(["localhost:3380"]);
    const name = version === "0.1.0" ? "alone" : "cluster";
    const file = join(released(version), `${name}.backup`);
    // More than 32 bits.
    const bumpRevision = 2 ** 51;
    const { backup } = await restoreBackup({
      file,
      dataDir,
      token: TOKEN,
      members,
      replica: 1,
      bumpRevision,
    });
    const bumped = backup.revision + bumpRevision;
    const cluster = { members, directories: [dataDir], machine: (path: string) => kvMachine(path, true, []) };
    let written: string[] = [];
    await withMembers(cluster, async ([replica]) => {
      const [status, ...rest] = await kvState(replica!);
      assert.equal(status, `revision ${bumped}, compacted ${bumped}, ${backup.keys} keys`);
      // The keys as they were at the last revision, then the leases and sessions.
      const last = expected(version, name).state.slice(-rest.length);
      assert.deepEqual(
        rest.map((line) => line.replace(`${bumped}`, `${backup.revision}`)),
        last,
      );
      assert.equal((await replica!.propose(put("bumped", "1"))).revision, bumped + 1);
      written = await kvState(replica!);
    });
    await assertSound(dataDir);
    await withMembers(cluster, async ([replica]) => assert.deepEqual(await kvState(replica!), written));
  });

  for (const name of ["ledger", "ledger-snapshots"]) {
    test(`an embedded machine of ${version} continues with its state: ${name}`, async () => {
      const scratch = scratchFolder();
      const cluster = unpacked(scratch, version, name);
      await assertSound(cluster.directories[0]!);
      const outcomes: Outcomes = [];
      await withMembers({ ...cluster, machine: () => ledger(outcomes) }, async ([replica]) => {
        assert.deepEqual([await replica!.read("all")], expected(version, name).state);
        assert.deepEqual(outcomes, expected(version, name).outcomes);
      });
    });
  }
}

for (const version of SECURED) {
  test(`a backup of ${version} keeps its keys, its users and their rights, and its limits`, async (t) => {
    const cluster = await RealCluster.create(1);
    t.after(() => cluster.close());
    const dataDir = cluster.dataDir(0);
    const endpoint = cluster.endpoint(0);
    const place = [
      "--name",
      "replica-1",
      "--data-dir",
      dataDir,
      "--initial-cluster",
      cluster.initialCluster(),
    ];
    await startSynod([
      "snapshot",
      "restore",
      join(released(version), "secured.backup"),
      ...place,
    ]).succeeded();
    const members = numbered([new URL(cluster.peerUrl(0)).host]);
    const machine = (path: string) => kvMachine(path, true, []);
    await withMembers({ members, directories: [dataDir], machine }, async ([replica]) => {
      assert.deepEqual(await kvState(replica!), expected(version, "secured").state);
    });

    await cluster.restart(0, { flags: ["--quota-backend-bytes", "200000"] });
    const token = await logIn(endpoint, APP);
    const ask = async (method: string, request: object, as = token) =>
      (await postToGateway(endpoint, method, request, as)).text();
    const entry = (key: string, bytes = 1) => ({ key: btoa(key), value: btoa("x".repeat(bytes)) });
    assert.match(await ask("kv/put", entry("other")), /permission denied/);
    assert.match(await ask("kv/put", entry("app/new"), ""), /user name is empty/);
    await callGateway(endpoint, "kv/put", entry("other"), await logIn(endpoint, ROOT));
    const success = Array.from({ length: 61 }, (_, i) => ({ request_put: entry(`app/${i}`) }));
    assert.match(await ask("kv/txn", { success }), /too many operations/);
    // This reaches the quota only together with what the backup has.
    await callGateway(endpoint, "kv/put", entry("app/new", 195_000), token);
    assert.match(await ask("kv/put", entry("app/last")), /database space exceeded/);
  });
}

for (const version of LATER) {
  test(`a witness of ${version} has the writes that a member has missed`, async () => {
    const scratch = scratchFolder();
    const { members, directories } = unpacked(scratch, version, "witness");
    const machine = (path: string) => kvMachine(path, false, []);
    await withMembers(
      { members, directories: [null, ...directories.slice(1)], machine },
      async (replicas) => {
        await assertHolds(replicas, expected(version, "witness"));
        // The upgrade of an older cluster waits for the missing member (V8).
        if (version === PREVIOUS_RELEASE) await assertTakesWrite(replicas[0]!);
        else assert.equal(replicas[0]!.takesCommands, false);
      },
    );
  });

  for (const source of ["snapshot", "whole log"]) {
    test(`named commands of ${version} keep their times and random numbers: from the ${source}`, async () => {
      const scratch = scratchFolder();
      const cluster = unpacked(scratch, version, "jobs");
      const directory = cluster.directories[0]!;
      await assertSound(directory);
      const snapshots = readdirSync(directory).filter((name) => name.startsWith("snapshot-"));
      assert.notEqual(snapshots.length, 0);
      // From 0.5.0 on, closing writes another one, after which nothing would be left to replay.
      for (const name of snapshots.sort().slice(source === "snapshot" ? 1 : 0)) rmSync(join(directory, name));
      await withMembers({ ...cluster, machine: jobs }, async ([replica]) => {
        assert.deepEqual([shown(await replica!.read("all"))], expected(version, "jobs").state);
        assert.equal(typeof (await replica!.propose({ add: "after the upgrade" })), "number");
      });
    });
  }
}

for (const version of ["0.8.0", "0.9.0"]) {
  test(`a replica of ${version} remembers the other cluster that it has met`, async (t) => {
    const dataDir = scratchFolder();
    unpackDirectory(join(released(version), "rivals"), dataDir);
    await assertSound(dataDir);
    // Nobody answers at the other two addresses, so only the directory can tell of the rival.
    const port = await freePorts([0, 1, 2]);
    const hosts = [0, 1, 2].map((i) => `127.0.0.1:${port + i}`);
    const replica = openRival(dataDir, hosts, 0);
    t.after(() => replica.close());
    const alarm = await until(() => replica.status().alarms.find((text) => /different clusters/.test(text)));
    assert.ok(alarm.includes(expected(version, "rivals").state[0]!), alarm);
  });
}
