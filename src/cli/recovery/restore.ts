// Starts a database with one replica from a backup: for `sql restore` and `volume restore`, and for the shell.

import { existsSync } from "node:fs";
import { constants, copyFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Command } from "commander";
import { printable } from "../../base/printable.js";
import { shellWord } from "../../base/shell-words.js";
import { isForeseen } from "../../base/thrown.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { openDatabase } from "../../database/open-database.js";
import type { ReplicatedDatabase } from "../../database/program/api.js";
import { PIECES_FOLDER } from "../../library/node/backup/archive/piece-names.js";
import { withTemporaryFile } from "../../library/node/backup/local-files.js";
import { parseBackupName } from "../../library/node/backup/names.js";
import { refuseIfLogIsNewer } from "../../library/node/rewind/newer-log.js";
import { IDENTITY_NAME } from "../../library/wal/open-log.js";
import { CommandFailed } from "../failures.js";
import { checkedPlace, mended, warnOnce, withSource } from "../stored/backup-source.js";
import { hasData } from "../stored/data-dir-failure.js";
import { hasVolume } from "./has-volume.js";

export async function restore(
  command: Command,
  backup: string,
  dataDir: string,
  isOfVolume: boolean,
): Promise<void> {
  if (await hasData(dataDir))
    throw new CommandFailed(`${dataDir} already contains data: move it aside, or choose another --data-dir`);
  if (existsSync(join(backup, IDENTITY_NAME)))
    throw new CommandFailed(
      `${backup} is a data directory: save it with synod snapshot save last.snap --data-dir ${shellWord(backup)}, and restore that file`,
    );
  await mended(backup, () => refuseIfLogIsNewer(checkedPlace(backup), { warn: warnOnce }));
  const before = async (file: string): Promise<void> => {
    if (isOfVolume && !(await hasVolume(file)))
      throw new CommandFailed(
        `${backup} is not a backup of synod run, or is damaged. A database is restored with synod sql restore, and a directory of files is taken in with synod volume import`,
      );
  };
  await (await openRestored(command, backup, dataDir, { before })).close();
  console.log(
    `Restored into ${dataDir}. Start one replica with that data directory, and the others on empty directories.`,
  );
}

/** Resolves when the database is ready. Its statements have no time limit. Both hooks get the plain file. */
export async function openRestored(
  command: Command,
  backup: string,
  dataDir: string,
  hooks: { before?(file: string): Promise<void>; whenReady?(file: string): Promise<void> } = {},
): Promise<ReplicatedDatabase> {
  let database: ReplicatedDatabase | undefined;
  try {
    return await withSource(command, backup, (file) =>
      apartFromArchive(file, async (restore) => {
        await hooks.before?.(restore);
        database = openDatabase({ dataDir, restore, statementTimeoutMs: MAX_TIMER_MS });
        database.on("fault", ({ code, text }) => {
          // The reason for a stop is also the error of the call that waits.
          if (code !== "STOPPED") console.error(`Warning: ${printable(text)}`);
        });
        await database.ready();
        await hooks.whenReady?.(restore);
        return database;
      }),
    );
  } catch (error) {
    await database?.close();
    // The message may have the name of a table.
    throw isForeseen(error) ? new CommandFailed(printable(error.message)) : error;
  }
}

/** The option `restore` refuses a backup with a newer log beside it, but some commands only look at one. */
function apartFromArchive<T>(file: string, use: (file: string) => Promise<T>): Promise<T> {
  if (parseBackupName(basename(file)) === null || !existsSync(join(dirname(file), PIECES_FOLDER)))
    return use(file);
  return withTemporaryFile((copy) => copyFile(file, copy, constants.COPYFILE_FICLONE).then(() => use(copy)));
}
