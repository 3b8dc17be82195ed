// Processes with shards in real threads: backups to a bucket, development tools, and an exit at a bad moment.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, type TestContext, test } from "node:test";
import { freePort } from "../support/free-port.js";
import { startMockBucket } from "../support/mock-bucket.js";
import { stopAll } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { order, startNodes } from "./objects-threads-nodes.js";

const ALL_ONCE = "1,1,1,1,1,1,1,1,1,1,1,1";
const TO = "s3://backups/main/";

afterEach(stopAll);

async function bucketFor(t: TestContext) {
  const bucket = await startMockBucket();
  t.after(() => bucket.close());
  return bucket;
}

test("three nodes with threads back up to a bucket, and another number of shards is restored from it", async (t) => {
  const { env, objects } = await bucketFor(t);
  const { nodes } = await startNodes([1, 2, 3], { backups: { to: TO, everyMs: 1000 } }, { env });
  assert.equal(await order(nodes[0], "add"), `add: ${ALL_ONCE}`);
  // The first of these may have begun before the calls, and the third shows that the second is verified.
  const backups = () => [...objects].filter(([, bytes]) => bytes.length > 0).map(([key]) => key);
  const seen = new Set(backups());
  const before = seen.size;
  await until(() => {
    for (const key of backups()) seen.add(key);
    return seen.size >= before + 3;
  });
  for (const node of nodes) await node.stop();

  const {
    nodes: [restored],
  } = await startNodes([1], { restore: TO, shards: 3, copies: 1 }, { env });
  assert.equal(await order(restored, "count"), `count: ${ALL_ONCE}`);
});

test("an exit during an upload leaves no unencrypted backup", async (t) => {
  const bucket = await bucketFor(t);
  const TMPDIR = scratchFolder();
  const staged = () =>
    readdirSync(TMPDIR, { recursive: true }).filter((name) => /^synod-backup-/.test(String(name)));
  let isUploading = false;
  bucket.pause = () => {
    isUploading ||= staged().includes(join(String(staged()[0]), "backup"));
    return isUploading ? new Promise(() => {}) : Promise.resolve();
  };
  const {
    nodes: [node],
  } = await startNodes([1], { backups: { to: TO, everyMs: 1000 } }, { env: { ...bucket.env, TMPDIR } });
  await until(() => isUploading);
  node.process.stdin!.write("exit\n");
  await node.succeeded();
  assert.deepEqual(staged(), []);
});

test("threads work under node --watch", async () => {
  const {
    nodes: [node],
  } = await startNodes([1], {}, { flags: ["--watch"] });
  assert.equal(await order(node, "add"), `add: ${ALL_ONCE}`);
  // Only this signal is passed on to the program.
  await node.stop("SIGTERM");
});

test("while the inspector is open, a thread that stands still is reported but goes on", async () => {
  const flags = [`--inspect=127.0.0.1:${await freePort()}`];
  const {
    nodes: [node],
  } = await startNodes([1], { requestTimeoutMs: 60_000 }, { flags });
  assert.equal(await order(node, "pause"), "pause: timed-out");
  await node.line(/^fault: the query block of counter "a" has not returned .* may be at a breakpoint/);
  assert.equal(await order(node, "add"), `add: ${ALL_ONCE}`);
});
