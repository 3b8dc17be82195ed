// Which chain a member continues, in a real folder.
import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../../../../test/support/scratch-folder.js";
import type { ExecutedLog } from "../../../replica/state/executed-log.js";
import { inDirectory } from "../in-directory.js";
import { backupName } from "../names.js";
import { type ArchivePlace, ChainWriter } from "./chain-writer.js";

test("behind several backups without a chain, an old one is continued only up to a new one", async () => {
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
  const resume = (isBeforeNewChain: boolean) =>
    ChainWriter.resume(place, log, null, async () => {}, { isBeforeNewChain });
  assert.equal((await resume(true))?.end.name, begun.end.name);
  assert.equal(await resume(false), null);
});
