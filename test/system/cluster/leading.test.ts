// Work for one process at a time, in real processes: the leader is paused, and the next one killed.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts } from "../../support/free-port.js";
import { type Running, start, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

const MEMBER = fileURLToPath(new URL("leading-member.js", import.meta.url));
const IDS = [1, 2, 3];

const ballotIn = (line: string): number => Number(line.split(" ").at(-1));

test("work moves on when the leader is paused or killed; a paused one's commands have no effect after that", async () => {
  const port = await freePorts(IDS);
  const folder = scratchFolder();
  const members = JSON.stringify(Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id}`])));
  const all = IDS.map((id) =>
    start(process.execPath, [MEMBER, String(id), members, join(folder, String(id))]),
  );
  const begins = (member: Running, term: number) =>
    member.line(`begins ${term} `).then((line) => ({ member, ballot: ballotIn(line) }));
  try {
    const first = await Promise.race(all.map((member) => begins(member, 1)));
    first.member.process.kill("SIGSTOP");
    const others = all.filter((member) => member !== first.member);
    const second = await Promise.race(others.map((member) => begins(member, 1)));
    assert.ok(second.ballot > first.ballot);
    first.member.process.kill("SIGCONT");
    assert.equal(await first.member.line("ends 1 "), "ends 1 with NotLeading");
    await first.member.line("knows 1");
    second.member.process.kill("SIGKILL");
    const last = others.find((member) => member !== second.member)!;
    const third = await Promise.race([begins(last, 1), begins(first.member, 2)]);
    assert.ok(third.ballot > second.ballot);
  } finally {
    await stopAll();
  }
});
