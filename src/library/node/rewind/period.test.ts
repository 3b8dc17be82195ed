// Which slots of an archive are listed for a period, in a real folder.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { encodeBatch } from "../../../paxos/terms/value.js";
import type { ExecutedLog } from "../../replica/state/executed-log.js";
import { type ArchivePlace, ChainWriter } from "../backup/archive/chain-writer.js";
import { inDirectory } from "../backup/in-directory.js";
import { backupName } from "../backup/names.js";
import { Archive } from "./archive.js";
import { entriesAround, stretchesOf } from "./period.js";
import { LATEST } from "./scope.js";

interface Log {
  /** When the slots from 1 on were executed. Each gets a piece of its own. */
  readonly times: readonly number[];
  /** The commands, each of which is the time of its proposal; 0 if it has none. */
  readonly commands?: readonly number[];
  readonly undatedUpTo?: number;
}

const valueWith = (command: number) =>
  encodeBatch([{ origin: 1, incarnation: 1, number: 1, settled: 0, payload: Uint8Array.of(command) }]);

/** Each log is archived by another member. A question mark follows a slot without a time. */
async function listed(since: number, until: number, ...logs: Log[]): Promise<string> {
  const folder = scratchFolder();
  const backup = backupName(0, false, { series: "aaaaaaaa", replica: 1 });
  writeFileSync(join(folder, backup), "");
  const to = inDirectory(folder, { warn: assert.fail });
  const place: ArchivePlace = {
    backups: [],
    backupTimes: [],
    pieces: to.pieces,
    isEncrypted: false,
    seal: async (plain) => plain,
  };
  for (const { times, commands = [], undatedUpTo = 0 } of logs) {
    const read = async (after: number) => [
      { slot: after + 1, time: times[after], value: valueWith(commands[after] ?? 0) },
    ];
    const log = { read, undatedUpTo, digestsBetween: () => [] } as unknown as ExecutedLog;
    const writer = await ChainWriter.begin(place, log, backup, { slot: 0, sum: 0, time: 1 });
    while (writer.end.slot < times.length) await writer.append(times.length, 0, 1);
  }
  const archive = await Archive.open(to, () => assert.fail("nothing is encrypted"), LATEST);
  const words: string[] = [];
  for await (const stretch of stretchesOf(archive, archive.chains())) {
    if (stretch.isFork) words.push("fork");
    for await (const entries of entriesAround(
      archive,
      stretch,
      { since, until },
      ([time]) => time || undefined,
    ))
      for (const { slot, time, isInPeriod } of entries)
        if (isInPeriod) words.push(`${slot}${time ? "" : "?"}`);
  }
  return words.join(" ");
}

test("slots with a known time are listed only in their period, also if the clock was set back", async () => {
  assert.equal(await listed(15, 35, { times: [10, 20, 30, 40] }), "2 3");
  assert.equal(await listed(15, 35, { times: [20, 50, 60, 10, 30] }), "1 5");
});

test("slots that were dated at a restart, or by a member that was behind, are listed if they may be meant", async () => {
  assert.equal(await listed(15, 35, { times: [90, 90, 90, 95], undatedUpTo: 3 }), "1? 2? 3?");
  assert.equal(await listed(15, 35, { times: [90, 91, 92], commands: [20, 30, 40] }), "1 2");
});

test("overlapping chains are listed once, unless their histories differ", async () => {
  assert.equal(await listed(0, 99, { times: [10, 20] }, { times: [10, 21, 30] }), "1 2 3");
  assert.equal(
    await listed(0, 99, { times: [10, 20] }, { times: [10, 21, 30], commands: [0, 7] }),
    "1 2 fork 2 3",
  );
});
