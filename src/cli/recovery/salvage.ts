// `sql salvage` and `volume salvage`: saves the rows or files of a damaged replica, and says what is lost.
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { printable } from "../../base/printable.js";
import { shellWord } from "../../base/shell-words.js";
import { isForeseen } from "../../base/thrown.js";
import { isOfTables, withSqlOnFile } from "../../database/offline/stored-sql.js";
import { salvage } from "../../database/salvage/salvage.js";
import { withPart } from "../../library/node/backup/local-files.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { nanosecondsOf } from "../../volume/files/context.js";
import { repairVolume } from "../../volume/offline/repair.js";
import { CHUNKS_TABLE, NotAVolume } from "../../volume/store/schema.js";
import { CommandFailed } from "../failures.js";
import { hasVolume } from "./has-volume.js";

export async function runSalvage(dataDir: string, path: string): Promise<void> {
  if (existsSync(path)) throw new CommandFailed(`${path} exists: remove it, or choose another name`);
  const { losses, isVolume } = await withPart(path, "refuse", (part) => salvageInto(dataDir, part)).catch(
    (error: unknown) => {
      throw isForeseen(error) || error instanceof NotAVolume
        ? new CommandFailed(printable(error.message))
        : error;
    },
  );
  for (const loss of losses) console.error(`Warning: ${printable(loss)}`);
  const saved = `${losses.length === 0 ? "all" : "the readable"} ${isVolume ? "files" : "rows"}`;
  console.log(`Saved ${saved} of this replica at ${path}.`);
  console.log(
    `Start from it in a new data directory, with${isVolume ? ": synod volume" : " the restore option or with: synod sql"} restore ${shellWord(path)}`,
  );
}

async function salvageInto(
  dataDir: string,
  file: string,
): Promise<{ readonly losses: string[]; readonly isVolume: boolean }> {
  const ofRows = await salvage(dataDir, file);
  const losses = ofRows.map(({ text }) => text);
  const isVolume = await hasVolume(file);
  if (!isVolume || ofRows.length === 0) return { losses, isVolume };
  const hasLostChunks = ofRows.some(({ table }) => table === CHUNKS_TABLE);
  const now = nanosecondsOf(new NodeClock());
  const ofFiles = await withSqlOnFile(file, dirname(file), (run) =>
    repairVolume(run, hasLostChunks, now),
  ).catch((error: unknown) => {
    if (!isOfTables(error)) throw error;
    return [
      `the rows are saved, but do not make a volume (${error.message}): use the directory of another replica, or a backup`,
    ];
  });
  return { losses: [...losses, ...ofFiles], isVolume };
}
