// What the command inherits.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { planLaunch, prepareLaunch } from "./launch.js";

test("the command gets no keys of the cluster, and those for AWS only if they do not open its backups", () => {
  const env = { SYNOD_PEER_SECRET: "secret", AWS_SECRET_ACCESS_KEY: "key", AWS_REGION: "region" };
  const inherited = (text: string) => {
    const warnings: string[] = [];
    const settings = new Map([["backup-dir", { text, source: "--backup-dir" }]]);
    return [Object.keys(planLaunch([process.execPath], env, settings, warnings).launch.env), warnings.length];
  };
  assert.deepEqual(inherited("backups"), [["AWS_SECRET_ACCESS_KEY", "AWS_REGION"], 0]);
  assert.deepEqual(inherited("s3://bucket/app/"), [["AWS_REGION"], 1]);
});

test("the warnings about the file of variables name the setting and the file, and are the same at each reading", async () => {
  const folder = scratchFolder();
  const file = join(folder, "app.env");
  const volume = join(folder, "volume");
  writeFileSync(file, "FIRST=1\nNODE_ENV=production # not staging\n");
  const settings = new Map([["command-env", { text: file, source: "--command-env" }]]);
  const plan = planLaunch([process.execPath], {}, settings, []);
  const { launch, warnings } = await prepareLaunch(plan, volume);
  assert.equal(launch.env.NODE_ENV, "production # not staging");
  assert.equal(warnings.length, 1);
  assert.ok(warnings[0]!.startsWith(`--command-env: ${file}: line 2: NODE_ENV has a #`), warnings[0]);
  assert.deepEqual((await prepareLaunch(plan, volume)).warnings, warnings);
  assert.deepEqual((await prepareLaunch({ ...plan, envFile: null }, volume)).warnings, []);
});
