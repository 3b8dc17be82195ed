// Turns a backup of `synod/sqlite` into an ordinary SQLite file, with this folder's engine in place of a native driver.
import { dirname } from "node:path";
import { extractWholeFile } from "../sql/files/whole-file-backup.js";
import { nodeScratchDisk } from "./blocks/files/node-disk.js";
import { openPlainFile } from "./blocks/files/plain-file.js";
import { handOverToTool } from "./engine/inspection.js";
import { sqliteModule } from "./engine/sqlite-module.js";

export function extractOtherForm(backup: string, path: string): Promise<void> {
  return extractWholeFile(backup, path, () =>
    handOverToTool(sqliteModule(), openPlainFile(path), nodeScratchDisk(dirname(path))),
  );
}
