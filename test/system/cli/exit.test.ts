// `synod serve` ends although Node.js would hang in its exit, where it waits for a thread that never finishes.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Running, run } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";

/** A member with a thread that waits forever to open a pipe. SIGUSR2 makes it throw. */
async function stuckMember(
  t: TestContext,
  env: NodeJS.ProcessEnv = {},
  flags: string[] = [],
): Promise<Running> {
  const folder = scratchFolder();
  const pipe = join(folder, "pipe");
  const preload = join(folder, "stuck.cjs");
  await run("mkfifo", [pipe]);
  writeFileSync(
    preload,
    `if (process.argv.includes("serve")) require("node:fs").open(${JSON.stringify(pipe)}, () => {});
    process.on("SIGUSR2", () => { throw new Error("planted"); });`,
  );
  const cluster = await RealCluster.start(1, {
    flags,
    env: { ...env, NODE_OPTIONS: `--require ${preload}` },
  });
  t.after(() => cluster.close());
  return cluster.members[0]!.running!;
}

const LIMIT = { timeout: 60_000 };

test("after a graceful shutdown, with status 0 and the last line of its log", LIMIT, async (t) => {
  const member = await stuckMember(t);
  assert.equal(await member.stop("SIGTERM"), 0);
  assert.match(member.output, /"msg":"stopped"/);
});

test("after a failure, with status 1 and the reason", LIMIT, async (t) => {
  const member = await stuckMember(t);
  assert.equal(await member.stop("SIGUSR2"), 1);
  assert.match(member.output, /^Error: planted$/m);
});

test("after a failure, also with the reason in a log for people", LIMIT, async (t) => {
  const member = await stuckMember(t, {}, ["--log-format", "console"]);
  assert.equal(await member.stop("SIGUSR2"), 1);
  assert.match(member.output, /Error: planted/);
});

test("by a kill, if it has to go through the exit of Node.js", LIMIT, async (t) => {
  const member = await stuckMember(t, { NODE_V8_COVERAGE: scratchFolder() });
  assert.equal(await member.stop("SIGTERM"), "SIGKILL");
  assert.match(member.output, /"msg":"stopped"/);
});
