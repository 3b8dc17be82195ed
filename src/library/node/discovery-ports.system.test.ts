// Replicas with the option `discover`, over TCP and TLS.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { PROGRAM } from "../../../test/support/checkout.js";
import { freePorts } from "../../../test/support/free-port.js";
import { run } from "../../../test/support/process.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { until } from "../../../test/support/until.js";
import { createReplica, jsonMachine } from "../../index.js";
import { CertificateFolder, makeAuthority } from "../../transport/tls/certificates-for-tests.js";

const counter = () =>
  jsonMachine({
    initial: { total: 0 },
    commands: { add: (state, amount: number) => (state.total += amount) },
    queries: { total: (state) => state.total },
  });

function replicaIn(t: TestContext, dataDir: string, options: object) {
  const replica = createReplica({ dataDir, machine: counter(), ...options });
  const faults: string[] = [];
  replica.on("fault", ({ text }) => faults.push(text));
  t.after(() => replica.close());
  const says = (pattern: RegExp) =>
    until(
      () => faults.some((text) => pattern.test(text)),
      () => faults.join("\n"),
    );
  return { replica, says };
}

test("replicas whose certificate has only the shared name form a cluster, keep others out, and find each other after all have moved", async (t) => {
  const scratch = scratchFolder();
  const folder = await CertificateFolder.make(t);
  const tls = { ...(await folder.issueFiles("shop", { hosts: ["localhost"] })), ca: folder.caFile };
  const port = await freePorts([0, 1, 2, 3, 4, 5, 6]);
  const start = (dir: string, at: number, first: number, more: object = {}) => {
    const discover = { hosts: [0, 1, 2].map((i) => `localhost:${port + first + i}`), size: 3 };
    return replicaIn(t, join(scratch, dir), { discover, listen: `127.0.0.1:${port + at}`, tls, ...more });
  };
  const names = ["a", "b", "c"];
  const first = names.map((name, i) => start(name, i, 0, { name }).replica);
  assert.equal(await first[0]!.ready().then(() => first[0]!.commands.add(5)), 5);

  const forged = await folder.issueFiles("forged", { issuer: await makeAuthority("another CA") });
  const stranger = start("stranger", 6, 0, { name: "d", tls: { ...tls, ...forged } });
  await stranger.says(/signed by an untrusted CA \(CN=another CA\)/);
  await stranger.replica.close();
  const twin = start("twin", 6, 0, { name: "b" });
  await twin.says(/^b \(.*\) has the name of this replica: choose another one/);
  await assert.rejects(
    twin.replica.ready({ signal: AbortSignal.abort() }),
    /not ready yet: b .* has the name/,
  );
  await twin.replica.close();
  assert.equal(first[0]!.members().length, 3);

  await Promise.all(first.map((replica) => replica.close()));
  await assert.rejects(
    start("a", 3, 3, { name: "b" }).replica.started(),
    /belongs to replica a, not to replica b/,
  );
  await assert.rejects(
    start("b", 4, 3, { token: "other" }).replica.started(),
    /has the cluster token "synod", not "other"/,
  );
  // Without the option, each has the name that its directory knows.
  const moved = names.map((name, i) => start(name, 3 + i, 3).replica);
  assert.equal(await moved[2]!.ready().then(() => moved[2]!.queries.total()), 5);
  const places = () => String(moved[0]!.members().map(({ name, address }) => `${name} ${address}`));
  await until(() => places() === String(names.map((name, i) => `${name} 127.0.0.1:${port + 3 + i}`)), places);
});

test("replicas accept each other while their secret is being changed, and a directory that was waiting can be used without discovery", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1]);
  const members = { 1: `127.0.0.1:${port}`, 2: `127.0.0.1:${port + 1}` };
  const secrets = ["the secret of last year", "the secret of this year"];
  const discover = { hosts: Object.values(members), size: 2 };
  const waiting = replicaIn(t, join(scratch, "1"), { discover, address: members[1], secret: secrets[0] });
  await waiting.says(/waiting for an answer from 127\.0\.0\.1:\d+ \(ECONNREFUSED\)/);
  await waiting.replica.close();
  const [one] = [secrets, secrets.toReversed()].map((secret, i) => {
    return replicaIn(t, join(scratch, `${i + 1}`), { id: i + 1, members, secret }).replica;
  });
  assert.equal(await one!.ready().then(() => one!.commands.add(2)), 2);
});

test("replicas that each have a cluster of their own say so, and a new one joins neither", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2]);
  const hosts = [0, 1, 2].map((i) => `127.0.0.1:${port + i}`);
  for (const i of [0, 1]) {
    const { replica } = replicaIn(t, join(scratch, `${i}`), { id: 1, members: { 1: hosts[0] } });
    await replica.ready();
    await replica.close();
  }
  const shared = { discover: { hosts, size: 3 }, secret: "the secret of this year" };
  const start = (i: number) =>
    replicaIn(t, join(scratch, `${i}`), { ...shared, address: hosts[i], name: `n${i}` });
  const rivals = /have the same settings, but belong to different clusters/;
  for (const { says } of [start(0), start(1)]) await says(rivals);
  // Any earlier, it might find only one of them, and join that.
  await start(2).says(rivals);
});

test("a backup that is restored on one replica while the others keep their data raises an alarm, until they are emptied", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2]);
  const hosts = [0, 1, 2].map((i) => `127.0.0.1:${port + i}`);
  const secret = "the secret of this year";
  const start = (i: number, folder: string) =>
    replicaIn(t, join(scratch, folder, `${i}`), {
      discover: { hosts, size: 3 },
      secret,
      address: hosts[i],
      name: `n${i}`,
    }).replica;
  const first = [0, 1, 2].map((i) => start(i, "old"));
  await Promise.all(first.map((replica) => replica.ready()));
  await first[0]!.commands.add(5);
  const restore = join(scratch, "backup");
  await writeFile(restore, (await first[0]!.snapshot()).pieces);
  await Promise.all(first.map((replica) => replica.close()));
  const alone = { id: 3, members: { 3: hosts[0] }, names: { 3: "n0" }, secret, restore };
  const restoring = replicaIn(t, join(scratch, "new/0"), alone).replica;
  await restoring.ready();
  await restoring.close();

  const old = [start(1, "old"), start(2, "old")];
  await Promise.all(old.map((replica) => replica.ready()));
  const restored = start(0, "new");
  let wasReady = false;
  const ready = restored.ready().then(() => (wasReady = true));
  const codes: unknown[] = [];
  restored.on("fault", ({ code }) => codes.push(code));
  const rivals = /have the same settings, but belong to different clusters/;
  // This one comes before it has found the others.
  await assert.rejects(restored.commands.add(1), rivals);
  await assert.rejects(restored.queries.total(undefined, { local: true }), rivals);
  await until(() => [restored, ...old].every((replica) => rivals.test(replica.status().alarms.join())));
  assert.ok(codes.includes("WRONG_DIRECTORY"));
  await assert.rejects(restored.ready({ signal: AbortSignal.timeout(100) }), rivals);
  // The old cluster is whole but for one replica, so nothing shows that it is the wrong one.
  await old[0]!.ready();
  await old[0]!.close();
  await until(() =>
    /no connection to replicas .*\(n1, 127\.0\.0\.1:\d+\)/.test(old[1]!.status().alarms.join()),
  );
  assert.equal(wasReady, false);
  await old[1]!.close();

  const all = [restored, start(1, "new"), start(2, "new")];
  await Promise.all([ready, ...all.map((replica) => replica.ready())]);
  assert.equal(await all[2]!.queries.total(), 5);
  await until(() => all.every((replica) => replica.status().alarms.length === 0));
});

test("a replica that restores the backup of its running cluster again serves nothing, and admits nobody", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2]);
  const hosts = [0, 1, 2].map((i) => `127.0.0.1:${port + i}`);
  const open = (folder: string, options: object) =>
    replicaIn(t, join(scratch, folder), { secret: "the secret of this year", ...options }).replica;
  const start = (i: number, folder = `${i}`) =>
    open(folder, { discover: { hosts, size: 3 }, address: hosts[i], name: `n${i}` });
  const alone = { id: 1, members: { 1: hosts[0] }, names: { 1: "n0" } };
  const restore = join(scratch, "backup");
  const source = open("source", alone);
  await source.ready();
  await writeFile(restore, (await source.snapshot()).pieces);
  await source.close();
  for (const folder of ["0", "again"]) {
    const restoring = open(folder, { ...alone, restore });
    await restoring.ready();
    await restoring.close();
  }
  const cluster = [0, 1, 2].map((i) => start(i));
  await Promise.all(cluster.map((replica) => replica.ready()));
  await cluster[0]!.commands.add(5);
  for (const replica of cluster) await replica.close();

  const again = start(0, "again");
  const silence = /was restored or imported.* no answer from 127.*start an empty replica in its place/;
  await until(() => silence.test(again.status().alarms.join()));
  await assert.rejects(again.queries.total(undefined, { local: true }), silence);

  const survivor = start(2);
  const rivals = /have the same settings, but belong to different clusters/;
  await until(() => rivals.test(again.status().alarms.join()));
  await assert.rejects(again.commands.add(1), rivals);
  await assert.rejects(again.queries.total(), rivals);
  start(1, "empty");
  await assert.rejects(again.ready({ signal: AbortSignal.timeout(3000) }), rivals);
  assert.match(again.status().alarms.join(), rivals);
  assert.equal(again.members().length, 1);
  await until(() => rivals.test(survivor.status().alarms.join()));

  // The survivor is gone for good, and a machine with another name gets its address.
  await Promise.all([survivor.close(), again.close()]);
  open("new", { discover: { hosts, size: 3 }, address: hosts[2], name: "new" });
  const restarted = start(0, "again");
  await restarted.started();
  await assert.rejects(restarted.ready({ signal: AbortSignal.timeout(1500) }), rivals);
  const [, dataDir] = /synod forget-rivals (\S+)$/.exec(restarted.status().alarms[0]!)!;
  assert.match((await run(process.execPath, [PROGRAM, "forget-rivals", dataDir!])).stdout, /^Forgot n2 /);
  assert.equal(await restarted.ready().then(() => restarted.queries.total()), 0);
});

test("copies with the same secret and token become a cluster of their own, beside one whose members list only a seed", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2, 3, 4, 5]);
  const at = (i: number) => `127.0.0.1:${port + i}`;
  const start = (i: number, hosts: number[]) =>
    replicaIn(t, join(scratch, `${i}`), {
      name: "abc"[i % 3],
      address: at(i),
      secret: "the secret of this year",
      discover: { hosts: hosts.map(at), size: 3 },
    }).replica;
  const ready = async (ids: number[], hosts: number[]) => {
    const replicas = ids.map((i) => start(i, hosts));
    await Promise.all(replicas.map((replica) => replica.ready({ signal: AbortSignal.timeout(60_000) })));
    return replicas;
  };
  const first = await ready([0, 1, 2], [0]);
  await first[0]!.commands.add(1);
  await Promise.all(first.map((replica) => replica.close()));
  for (const i of [0, 1]) cpSync(join(scratch, `${i}`), join(scratch, `${i + 3}`), { recursive: true });
  // The seed is down, and each side misses a member that the other side runs.
  const [originals, copies] = await Promise.all([ready([1, 2], [0]), ready([3, 4], [3, 4, 5])]);
  assert.equal(await copies[0]!.commands.add(100), 101);
  assert.equal(await originals[1]!.commands.add(1), 2);
  assert.deepEqual(
    [...originals, ...copies].map((replica) => replica.status().connected),
    [[3], [2], [2], [1]],
  );
  assert.deepEqual(
    originals[0]!.members().map(({ address }) => address),
    [0, 1, 2].map(at),
  );
});

test("a member that has announced its stop and returns without discovery is counted on again", async (t) => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1]);
  const hosts = [0, 1].map((i) => `127.0.0.1:${port + i}`);
  const start = async (i: number, options: object) => {
    const own = { name: `n${i}`, address: hosts[i], secret: "the secret of this year" };
    const { replica } = replicaIn(t, join(scratch, `${i}`), { ...own, ...options });
    await replica.ready({ signal: AbortSignal.timeout(60_000) });
    return replica;
  };
  const discover = { hosts: [hosts[0]], size: 1 };
  const first = await start(0, { discover });
  const voters = () => first.members().filter(({ isVoter }) => isVoter).length;
  await (await start(1, { discover })).close();
  assert.equal(voters(), 1);
  await start(1, { join: [hosts[0]] });
  await until(
    () => voters() === 2,
    () => JSON.stringify(first.members()),
    { timeoutMs: 40_000 },
  );
});

test("copies of a stopped cluster serve again after they were put back one by one, while the others ran", async (t) => {
  const scratch = scratchFolder();
  const ids = [1, 2, 3];
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const start = (id: number, folder: string) => replicaIn(t, join(scratch, folder, `${id}`), { id, members });
  const first = ids.map((id) => start(id, "original").replica);
  await Promise.all(first.map((replica) => replica.commands.add(1)));
  await Promise.all(first.map((replica) => replica.close()));
  cpSync(join(scratch, "original"), join(scratch, "copy"), { recursive: true });
  const running = ids.map((id) => start(id, "original").replica);
  await Promise.all(running.map((replica) => replica.commands.add(10)));
  await until(() => running.every((replica) => replica.status().connected.length === 2));
  for (const id of ids) {
    await running[id - 1]!.close();
    const { replica, says } = start(id, "copy");
    running[id - 1] = replica;
    if (id < 3)
      await says(/replica 3 refuses .* an older copy.* without a majority for that, save a snapshot/);
  }
  for (const replica of running) assert.equal(await replica.queries.total(), 3);
});

test("a secret works on a machine whose clock has started in 1970", async (t) => {
  t.mock.method(Date, "now", () => 0);
  const members = { 1: `127.0.0.1:${await freePorts([0])}` };
  const { replica } = replicaIn(t, scratchFolder(), { id: 1, members, secret: "the secret of this year" });
  await assert.doesNotReject(replica.started());
});
