// Members with `--discover`, as real processes: the procedures of docs/discovery.md and docs/restore.md.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { run, startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { earlierRelease, PREVIOUS_RELEASE } from "./earlier-release.js";

const SECRET = "a secret that only the members know";
const DISCOVERING = { discovers: true, env: { SYNOD_PEER_SECRET: SECRET } };

function synod(cluster: RealCluster, i: number, ...args: readonly string[]): Promise<string> {
  const waiting = ["--dial-timeout", "60s", "--command-timeout", "60s"];
  return startSynod([...args, "--endpoints", cluster.endpoint(i), ...waiting]).succeeded();
}

/** Waits until member `i` lists exactly these members, all with a vote. Returns their ids. */
async function voters(cluster: RealCluster, i: number, wanted: readonly number[]): Promise<string[]> {
  const names = wanted.map((one) => cluster.members[one]!.name);
  const listed = async (): Promise<string[] | null> => {
    const url = `http://${cluster.endpoint(i)}/v3/cluster/member/list`;
    const answer = await fetch(url, { method: "POST", body: "{}" }).catch(() => null);
    const { members = [] } = ((await answer?.json()) ?? {}) as { members?: Record<string, string>[] };
    const ids = names.flatMap((name) => members.find((one) => one.name === name && !one.isLearner)?.ID ?? []);
    return ids.length === names.length && members.length === names.length ? ids : null;
  };
  return until(listed, () => `the members are not ${names}:\n${cluster.outputs}`, { everyMs: 100 });
}

async function wipe(cluster: RealCluster, i: number): Promise<void> {
  await cluster.signal(i, "SIGKILL");
  rmSync(cluster.dataDir(i), { recursive: true });
}

/** The recovery of the manual. Member `i` is stopped, and the others have no data. */
async function restoreOn(cluster: RealCluster, i: number): Promise<void> {
  const file = join(cluster.folder, "last.snap");
  const dataDir = ["--data-dir", cluster.dataDir(i)];
  await startSynod(["snapshot", "save", file, ...dataDir]).succeeded();
  rmSync(cluster.dataDir(i), { recursive: true });
  const flags = [
    "--name",
    cluster.members[i]!.name,
    ...dataDir,
    "--bump-revision",
    "1000",
    "--mark-compacted",
  ];
  await startSynod(["snapshot", "restore", file, ...flags]).succeeded();
  for (const each of [0, 1, 2]) cluster.launch(each);
}

test("a cluster forms, grows, heals and shrinks; without its majority it waits, and begins again from a snapshot", async (t) => {
  const cluster = await RealCluster.start(3, { ...DISCOVERING, spares: 1 });
  t.after(() => cluster.close());
  await synod(cluster, 0, "put", "color", "blue");
  const stranger = cluster.launch(3, { env: { SYNOD_PEER_SECRET: "what somebody else has guessed" } });
  await stranger.line(/waiting for an answer from .*it has another secret/);
  await cluster.signal(3, "SIGTERM");
  assert.equal(await stranger.ended, 0);
  cluster.launch(3, DISCOVERING);
  const before = await voters(cluster, 0, [0, 1, 2, 3]);

  await wipe(cluster, 1);
  await cluster.restart(1);
  const after = await voters(cluster, 1, [0, 1, 2, 3]);
  assert.deepEqual(
    after.map((id, i) => id === before[i]),
    [true, false, true, true],
  );
  assert.equal(await synod(cluster, 1, "get", "color"), "color\nblue");

  const said = await synod(cluster, 3, "member", "shrink", "3");
  assert.equal(said, "Member replica-4 removed\nThe members are replica-1, replica-2, replica-3");
  assert.equal(await cluster.members[3]!.running!.ended, 3);
  await cluster.signal(3, "SIGKILL");
  await voters(cluster, 0, [0, 1, 2]);

  for (const i of [0, 1]) await wipe(cluster, i);
  for (const waiting of [0, 1].map((i) => cluster.launch(i)))
    await waiting.line(
      /of replica-3 .* has no leader that could admit this member.* restore a backup on one/,
    );
  for (const i of [0, 1]) await wipe(cluster, i);
  await cluster.signal(2, "SIGTERM");
  await restoreOn(cluster, 2);
  await voters(cluster, 0, [0, 1, 2]);
  assert.equal(await synod(cluster, 0, "get", "color"), "color\nblue");
});

test("a cluster of the previous release, with a witness, changes to discovery while it serves, and then heals", async (t) => {
  const old = [process.execPath, earlierRelease(PREVIOUS_RELEASE), "serve"] as const;
  const cluster = await RealCluster.start(3, { command: old, witness: 2 });
  t.after(() => cluster.close());
  await synod(cluster, 0, "put", "color", "blue");
  const file = join(cluster.folder, "peer.secret");
  writeFileSync(file, `${SECRET}\r\n`);
  const command = [process.execPath, PROGRAM, "serve"] as const;
  for (const launch of [
    { command, flags: ["--peer-secret-file", file, "--peer-allow-plaintext"] },
    { discovers: true, flags: ["--peer-secret-file", file] },
  ]) {
    for (const i of [0, 1, 2]) await cluster.restart(i, launch);
  }
  let ids = await voters(cluster, 0, [0, 1, 2]);
  for (const i of [2, 0]) {
    await wipe(cluster, i);
    await cluster.restart(i);
    const now = await voters(cluster, 1, [0, 1, 2]);
    assert.notEqual(now[i], ids[i]);
    ids = now;
  }
  for (const i of [1, 2]) await wipe(cluster, i);
  await cluster.signal(0, "SIGKILL");
  await restoreOn(cluster, 0);
  await cluster.ready();
  await voters(cluster, 0, [0, 1, 2]);
  await cluster.members[2]!.running!.line("ready: replica-3 is a witness");
  // New voters are listed a moment before they can do without the former ones (V3).
  await synod(cluster, 1, "put", "shape", "square");
  await cluster.signal(0, "SIGKILL");
  await synod(cluster, 1, "put", "shape", "round");
  assert.equal(await synod(cluster, 1, "get", "color"), "color\nblue");
});

test("discovery without a proof of membership, or with a short secret, is refused before anything is written", async () => {
  const serve = ["serve", "--data-dir", "/dev/null/never", "--discover", "127.0.0.1", "--cluster-size", "3"];
  const open = await run(process.execPath, [PROGRAM, ...serve]);
  assert.match(open.stderr, /--discover admits whoever can connect, so members must prove who they are/);
  const weak = await run(process.execPath, [PROGRAM, ...serve, "--peer-secret", "hunter2"]);
  assert.match(weak.stderr, /--peer-secret: the secret must be random text of at least 16 characters/);
  assert.doesNotMatch(weak.stderr, /hunter2/);
  assert.deepEqual([open.status, weak.status], [2, 1]);
});
