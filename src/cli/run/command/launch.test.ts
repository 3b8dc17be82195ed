// What the command inherits.
import assert from "node:assert/strict";
import { test } from "node:test";
import { planLaunch } from "./launch.js";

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
