// Rewinds the archive of a run as the command line does: without the program, and from backups that were copied by
// rows.

import assert from "node:assert/strict";
import { mkdir, readFile } from "node:fs/promises";
import { withTemporaryFile } from "../../src/library/node/backup/local-files.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { machineWithoutProgram } from "../../src/objects/object-machine.js";
import { Regrouping } from "../../src/objects/shards/backups/regrouping.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import type { ArchiveCheck } from "../archive/archive-check.js";
import type { Subject } from "../archive/rewinds.js";
import type { ArchiveSituation } from "../archive/situations.js";

export function checkArchive(archive: ArchiveCheck): Promise<ArchiveSituation[]> {
  return withTemporaryFile((base) => {
    let paths = 0;
    const subject: Subject = {
      async open() {
        const dataDir = `${base}-${paths++}`;
        const machine = machineWithoutProgram(driver);
        await mkdir(dataDir);
        await machine.durable.openIn?.({ dataDir, mustSync: false, tell: assert.fail });
        return machine;
      },
      async backUp(state) {
        const path = `${base}-${paths++}`;
        await Regrouping.into([path], { driver, clock: new NodeClock() }, (rows) => rows.addExactly(state));
        return readFile(path);
      },
    };
    return archive.finish(subject, { hasRightClocks: false });
  });
}
