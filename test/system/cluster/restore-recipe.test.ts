// The commands of docs/backups.md and docs/restore.md restore a cluster in its old place, with its old token, under a
// running client.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../../src/client/index.js";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { type Running, start, stopAll } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";

test("after a restore, clients are told, fencing tokens grow, and no other restore mixes with it", async (t) => {
  const cluster = await RealCluster.start(3);
  const client = connect({ endpoints: cluster.endpoints, timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  t.after(async () => {
    client.close();
    await stopAll();
    await cluster.close();
  });
  const { folder } = cluster;
  const [save] = blocksOf("docs/backups.md", "sh", "## Back up and restore the etcd server");
  const [recipe] = blocksOf("docs/restore.md", "sh", "## With fixed members");
  const run = (commands: string, i: number, dataDir = `new-${i}`): Running => {
    const here = commands
      .replace(/^members=.*/, `members=${cluster.initialCluster()}`)
      .replaceAll("backup.snap", "last.snap")
      .replace("10.0.0.1:2379", cluster.endpoint(i))
      .replaceAll("/var/lib/synod/data", join(folder, dataDir))
      .replaceAll("--name a", `--name ${cluster.members[i]!.name}`)
      .replace("synod serve", "exec synod serve")
      .replaceAll(/synod (?=serve|snapshot)/g, '"$NODE" "$PROGRAM" ');
    const env = {
      NODE: process.execPath,
      PROGRAM,
      SYNOD_LISTEN_CLIENT_URLS: `http://${cluster.endpoint(i)}`,
    };
    return start("bash", ["-ec", here], { env, cwd: folder });
  };
  await client.put("k", "saved");
  await run(save!, await cluster.leader()).succeeded();
  const { revision: lost } = await client.put("k", "lost");
  const watch = client.watch("k");
  await watch.ready();
  const lock = await client.acquireLock("l", { ttlSeconds: 600 });
  const isLost = once(lock.signal, "abort");
  for (const i of [0, 1, 2]) await cluster.signal(i, "SIGKILL");

  const members = [0, 1].map((i) => run(recipe!, i));
  const mistaken = run(recipe!.replace("1000000000", "100000000"), 2, "mistaken");
  await mistaken.line(/refuses .*its cluster id is .*the same --bump-revision/);
  await mistaken.stop();
  members.push(run(recipe!, 2));
  for (const member of members) await member.line("ready");
  assert.doesNotMatch(members[0]!.output, /^Warning/m);

  await assert.rejects(watch[Symbol.asyncIterator]().next(), { code: "CLUSTER_CHANGED" });
  await isLost;
  assert.equal((await client.get("k"))?.value, "saved");
  assert.equal((await client.acquireLock("l")).revision, 1_000_000_003);
  // This is what etcd's clients get, which go on where they were.
  await assert.rejects(
    client
      .watch("k", { startRevision: lost + 1 })
      [Symbol.asyncIterator]()
      .next(),
    {
      code: "COMPACTED",
      compactRevision: 1_000_000_002,
    },
  );

  // The same restore again has the same id. Only the disks tell it from the member that is left over.
  for (const i of [0, 1]) {
    await members[i]!.stop();
    await rm(join(folder, `new-${i}`), { recursive: true });
  }
  const again = [0, 1].map((i) => run(recipe!, i));
  for (const member of again) await member.line(/this member has another data directory/);
  for (const member of again) assert.doesNotMatch(member.output, /^ready/m);
});
