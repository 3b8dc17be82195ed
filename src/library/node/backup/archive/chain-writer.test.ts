// Which chain a member continues, in a real folder.
import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../../../../test/support/scratch-folder.js";
import type { ExecutedLog } from "../../../replica/state/executed-log.js";
import { inDirectory } from "../in-directory.js";
import { backupName } from "../names.js";
import { type ArchivePlace, ChainWriter } from "./chain-writer.js";

test("a chain is continued although several later backups have none", async () => {
  const owner = { series: "aaaaaaaa", replica: 1 };
  const backups = [1000, 2000, 3000, 4000].map((at) => ({
    ...owner,
    at,
    name: backupName(at, false, owner),
  }));
  const place: ArchivePlace = {
    backups,
    backupTimes: [],
    pieces: inDirectory(scratchFolder(), { warn: assert.fail }).pieces,
    isEncrypted: false,
    seal: async (plain) => plain,
  };
  const log = { hasPassed: async () => true } as unknown as ExecutedLog;
  const begun = await ChainWriter.begin(place, log, backups[0]!.name, { slot: 1, sum: 1, time: 1000 });
  const resumed = await ChainWriter.resume(place, log, undefined, async () => {});
  assert.equal(resumed?.end.name, begun.end.name);
});
