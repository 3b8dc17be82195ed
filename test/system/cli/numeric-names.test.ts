// Members named 0, 1 and 2 have the ids 1, 2 and 3, so a message that confuses the two names the wrong member.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../support/free-port.js";
import { startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

test("logs and refusals name the right member, and one that is removed says only that", async (t) => {
  t.after(stopAll);
  const port = await freePorts([0, 1, 2, 3, 4, 5]);
  const folder = scratchFolder();
  const url = (offset: number) => `http://127.0.0.1:${port + offset}`;
  const start = (name: number) =>
    startSynod([
      ...[
        "serve",
        "--name",
        `${name}`,
        "--data-dir",
        join(folder, `${name}`),
        "--listen-client-urls",
        url(name),
      ],
      ...["--initial-cluster", `0=${url(3)},1=${url(4)},2=${url(5)}`],
    ]);
  const members = [0, 1, 2].map(start);
  for (const member of members) await member.line(/^ready/);
  const ask = (...args: string[]) => startSynod(["--endpoints", url(0), "member", ...args]);
  const idOf = async (name: number) => (await ask("list").line(new RegExp(`, ${name}, http`))).split(",")[0]!;

  await members[2]!.stop("SIGTERM");
  for (const member of members.slice(0, 2)) await member.line(/lost the connection to member 2/);
  assert.match(await ask("quorums", "--accept", "3").line(/^Error/), /start member 2 first$/);

  await start(2).line(/^ready/);
  for (const member of members.slice(0, 2)) await member.line(/member 2 is back/);
  await ask("remove", await idOf(1)).line(/removed/);
  assert.equal(await members[1]!.ended, 3);
  assert.match(members[1]!.output, /member 1 was removed from the cluster/);
  assert.doesNotMatch(members[1]!.output, /lost its data/);
  await members[0]!.line(/member 1 was removed from the cluster/);
});
