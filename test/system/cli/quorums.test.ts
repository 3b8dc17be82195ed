// Quorum sizes from the command line: set at the first start, changed while the cluster works.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, start } from "./processes.js";

const run = (...args: readonly string[]): Running => start(process.execPath, [PROGRAM, ...args], {});

test("a write survives in every member if all must have it, until that is changed", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-quorums-"));
  const port = await freePorts([0, 1, 2, 3, 4, 5]);
  const url = (offset: number): string => `http://127.0.0.1:${port + offset}`;
  const members = [0, 1, 2].map((i) =>
    run(
      ...["serve", "--name", `m${i}`, "--data-dir", join(directory, `m${i}`), "--quorum-accept", "3"],
      ...["--listen-client-urls", url(i), "--initial-cluster", `m0=${url(3)},m1=${url(4)},m2=${url(5)}`],
    ),
  );
  const client = (...args: readonly string[]): Running => run(...args, "--endpoints", url(0));
  try {
    for (const member of members) await member.line("ready: m");
    const refused = client("member", "quorums", "--accept", "1", "--prepare", "2");
    assert.equal(await refused.ended, 1);
    assert.match(refused.lines.join(), /must add up to at least 4/);
    members[2]!.process.kill("SIGKILL");
    await members[2]!.ended;
    assert.equal(await client("put", "key", "value", "--command-timeout", "1s").ended, 1);
    // A change is a command, too, so it needs the quorum that it changes.
    members[2] = run(
      ...["serve", "--name", "m2", "--data-dir", join(directory, "m2"), "--listen-client-urls", url(2)],
      ...["--initial-cluster", `m0=${url(3)},m1=${url(4)},m2=${url(5)}`],
    );
    await members[2]!.line("ready: m2");
    const changed = client("member", "quorums");
    assert.equal(await changed.ended, 0);
    assert.deepEqual(changed.lines, [
      "writes need 2 members and survive 1 failures",
      "elections need 2 members and survive 1 failures",
    ]);
    members[2]!.process.kill("SIGKILL");
    assert.equal(await client("put", "key", "value").ended, 0);
  } finally {
    for (const member of members) member.process.kill("SIGKILL");
    for (const member of members) await member.ended;
    rmSync(directory, { recursive: true, force: true });
  }
});
