// A backup becomes a new cluster of two members and a witness, with real processes. Either member can then fail.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../support/free-port.js";
import { type Running, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

test("a backup is restored into a cluster with a witness, which then survives the death of a member", async (t) => {
  const folder = scratchFolder();
  const port = await freePorts([0, 1, 2, 3, 4, 5]);
  const synod = (...args: readonly string[]): Running => startSynod(args);
  const output = (...args: readonly string[]): Promise<string> => startSynod(args).succeeded();
  t.after(async () => {
    await stopAll();
  });
  const url = (at: number): string => `http://127.0.0.1:${port + at}`;
  const waiting = ["--dial-timeout", "60s", "--command-timeout", "60s"];
  const file = join(folder, "backup.snap");

  const urls = ["--listen-client-urls", url(0), "--listen-peer-urls", url(1)];
  const old = synod("serve", "--name", "old", "--data-dir", join(folder, "old"), ...urls);
  await old.line("ready: ");
  await output("put", "color", "blue", "--endpoints", url(0), ...waiting);
  await output("snapshot", "save", file, "--endpoints", url(0));
  await old.stop();

  const cluster = [
    "--initial-cluster",
    `a=${url(1)},b=${url(2)},w=${url(3)}`,
    "--initial-cluster-token",
    "new",
  ];
  const settings = (name: string): string[] => {
    return ["--name", name, "--data-dir", join(folder, name), ...cluster, "--witness", "w"];
  };
  const told: string[] = [];
  const bump = ["--bump-revision", "1000", "--mark-compacted"];
  for (const name of ["a", "b", "w"]) {
    told.push(await output("snapshot", "restore", file, ...settings(name), ...bump));
  }
  assert.match(told[0]!, /^restored 1 key at revision 2 .*, bumped to 1002, for member a /);
  assert.match(told[2]!, /^prepared member w as the witness of the new cluster /);
  const printed = (i: number): string[] => told[i]!.split("\n  synod ")[1]!.split(" ");
  const a = synod(...printed(0), "--listen-client-urls", url(4));
  const b = synod(...printed(1), "--listen-client-urls", url(5));
  const w = synod(...printed(2));
  await Promise.all([a, b].map((member) => member.line("ready: ")));
  await w.line("ready: w is a witness");
  assert.ok(!existsSync(join(folder, "w", "store")), "the witness has no store");
  await a.stop();
  await output("put", "shape", "round", "--endpoints", url(5), ...waiting);
  assert.equal(await output("get", "color", "--endpoints", url(5), ...waiting), "color\nblue");
  assert.match(await output("get", "shape", "-w", "json", "--endpoints", url(5)), /"mod_revision":1003,/);

  await w.stop();
  const saving = synod("snapshot", "save", join(folder, "w.snap"), "--data-dir", join(folder, "w"));
  assert.equal(await saving.ended, 1);
  assert.match(saving.output, /this member is a witness, which has no data; use that of another member/);
});
