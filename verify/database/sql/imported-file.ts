// A file that native SQLite has written, with any page size and journal mode, for a cluster to start from.
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { MemoryFolder } from "../../../src/database/blocks/files/memory-folder.js";
import { numbers } from "../../../src/database/cluster-for-tests.js";
import { inspect } from "../../../src/database/engine/inspection.js";
import { sqliteModule } from "../../../src/database/engine/sqlite-module.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import type { Dice } from "../../dice.js";
import type { ImportedFile } from "../world/cluster.js";
import { DONE, NativeConnection } from "./native.js";

/** `schema` is a script that creates the table `bulk`, among others. */
export function drawImportedFile(dice: Dice, schema: string): ImportedFile {
  const folder = scratchFolder();
  const path = join(folder, "imported");
  const connection = new NativeConnection(path);
  const result = connection.script(`
    PRAGMA page_size = ${dice.pick([512, 1024, 4096, 4096, 8192])};
    PRAGMA auto_vacuum = ${dice.pick(["NONE", "NONE", "FULL", "INCREMENTAL"])};
    PRAGMA journal_mode = ${dice.pick(["DELETE", "WAL"])};
    ${schema};
    INSERT INTO bulk SELECT i, printf('%.*c', 700 * i, 'i') FROM ${numbers(8)};
    DELETE FROM bulk WHERE id % 3 = 0`);
  connection.close();
  assert.equal(result, DONE);
  const bytes = readFileSync(path);
  rmSync(folder, { recursive: true });
  return { bytes, inspect: inspectCopy };
}

/** The engine writes only to files of the older SQL forms, so a copy will do. */
async function inspectCopy(bytes: Uint8Array): Promise<void> {
  const folder = new MemoryFolder();
  await (await folder.open("copy")).write(0, bytes);
  inspect("adopt", sqliteModule(), folder.contentOf("copy"), folder);
}
