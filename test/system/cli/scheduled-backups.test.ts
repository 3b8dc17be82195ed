// Scheduled backups of two members and a witness with the same flags, into one directory.
import assert from "node:assert/strict";
import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../support/free-port.js";
import { startMockBucket } from "../../support/mock-bucket.js";
import { startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";

const LAST = "synod_backup_last_success_timestamp_seconds";

test("backups go on when a member is killed, and a failure is an alarm until it is mended", async (t) => {
  const folder = join(scratchFolder(), "backups");
  const flags = ["--backup-dir", folder, "--backup-interval", "1s", "--backup-keep", "2"];
  const cluster = await RealCluster.start(3, { flags, witness: 2 });
  t.after(() => cluster.close());
  const outputs = () => cluster.outputs;
  const client = (i: number, ...args: string[]) => startSynod([...args, "--endpoints", cluster.endpoint(i)]);
  await client(0, "put", "key", "value").succeeded();
  const putAt = Date.now() / 1000;
  for (const i of [0, 1]) await until(async () => (await cluster.metric(i, LAST)) > putAt, outputs);

  const ofWitness = startSynod([
    "snapshot",
    "rewind",
    cluster.dataDir(2),
    "--until",
    "latest",
    `${folder}.snap`,
  ]);
  assert.equal(await ofWitness.ended, 1);
  assert.match(ofWitness.output, /belongs to a witness, which has no data/);

  const saved = () => readdirSync(folder).filter((name) => name.endsWith(".snap"));
  const killed = saved().sort().at(-1)!.endsWith("-1.snap") ? 0 : 1;
  const other = 1 - killed;
  await cluster.signal(killed, "SIGKILL");
  await until(
    () => saved().length === 2 && saved().every((name) => name.endsWith(`-${other + 1}.snap`)),
    outputs,
  );

  await cluster.signal(other, "SIGTERM");
  renameSync(folder, `${folder}-old`);
  writeFileSync(folder, "");
  await cluster.restart(other);
  await until(async () => /cannot save a backup in /.test(cluster.members[other]!.output), outputs);
  assert.match(await client(other, "endpoint", "status").succeeded(), /cannot save a backup in .*in the way/);
  rmSync(folder);
  await until(async () => (await cluster.metric(other, LAST)) > 0, outputs);
  assert.doesNotMatch(await client(other, "endpoint", "status").succeeded(), /backup/);

  // What the killed member had begun stays for some hours, because nobody can tell that it has ended.
  const files = readdirSync(`${folder}-old`)
    .filter((name) => !name.includes(`-${killed + 1}.snap.`))
    .sort();
  assert.ok(
    files.every((name) => name.endsWith(".snap")),
    files.join(),
  );
  const restore = [
    "snapshot",
    "restore",
    join(`${folder}-old`, files[0]!),
    "--data-dir",
    `${folder}-restored`,
  ];
  assert.match(await startSynod(restore).succeeded(), /restored 1 key at revision 2/);

  const port = await freePorts([0, 1]);
  const restored = startSynod([
    ...["serve", "--data-dir", `${folder}-restored`, "--backup-dir", `${folder}-old`],
    ...[
      "--listen-client-urls",
      `http://127.0.0.1:${port}`,
      "--listen-peer-urls",
      `http://127.0.0.1:${port + 1}`,
    ],
  ]);
  t.after(() => restored.process.kill("SIGKILL"));
  const warning = new RegExp(`started from .*${files[0]}, which may be older than .*${files.at(-1)}`);
  await until(
    () => warning.test(restored.output),
    () => restored.output,
  );
});

test("a cluster on a copied disk neither deletes nor hides the backups of the original", async (t) => {
  const bucket = await startMockBucket();
  t.after(() => bucket.close());
  const folder = scratchFolder();
  const env = { ...bucket.env, HOME: folder, SYNOD_PEER_SECRET: "a-secret-that-is-long-enough" };
  const synod = (...args: string[]) => startSynod(args, { env });
  const port = await freePorts([0, 1, 2, 3]);
  const url = "s3://backups/main/";
  const backUp = async (
    data: string,
    at: number,
    count: number,
    meanwhile = async () => {},
  ): Promise<string> => {
    const member = synod(
      "serve",
      "--name=a",
      `--data-dir=${join(folder, data)}`,
      `--discover=127.0.0.1:${at + 1}`,
      "--cluster-size=1",
      `--listen-peer-urls=https://127.0.0.1:${at + 1}`,
      `--listen-client-urls=http://127.0.0.1:${at}`,
      `--backup-dir=${url}`,
      "--backup-interval=1s",
      "--backup-keep=2",
    );
    t.after(() => member.process.kill("SIGKILL"));
    await until(
      () => member.output.split("saved and verified").length > count,
      () => member.output,
    );
    await meanwhile();
    member.process.kill("SIGTERM");
    await member.ended;
    return member.output;
  };
  await backUp("original", port, 2, async () => {
    await synod("snapshot", "save", url, `--endpoints=127.0.0.1:${port}`).succeeded();
  });
  cpSync(join(folder, "original"), join(folder, "copy"), { recursive: true });
  assert.doesNotMatch(await backUp("original", port, 1), /copy of/);
  await synod("snapshot", "status", url).succeeded();
  const ofOriginal = [...bucket.objects.keys()];
  assert.equal(ofOriginal.filter((key) => /\.of-\w{8}$/.test(key)).length, 1, "one by hand has its series");

  assert.match(await backUp("copy", port + 2, 3), /this cluster no longer deletes those with/);
  assert.deepEqual([...bucket.objects.keys()].slice(0, ofOriginal.length), ofOriginal);
  const status = synod("snapshot", "status", url);
  assert.equal(await status.ended, 1);
  assert.match(status.output, /has backups of several clusters/);
});
