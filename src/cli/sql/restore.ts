// Starts a database with one replica from a backup: for `synod sql restore`, and for the shell.
import type { Command } from "commander";
import { isForeseen } from "../../base/thrown.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { openDatabase, type ReplicatedDatabase } from "../../database/open-database.js";
import { CommandFailed } from "../failures.js";
import { hasData } from "../serve/data-dir-failure.js";
import { withSource } from "../snapshot/backup-source.js";
import { printable } from "./printable.js";

export async function restore(command: Command, backup: string, dataDir: string): Promise<void> {
  if (await hasData(dataDir))
    throw new CommandFailed(`${dataDir} has data already: move it aside, or choose another --data-dir`);
  await (await openRestored(command, backup, dataDir)).close();
  console.log(`Restored into ${dataDir}. Start one replica on it, and the others on empty directories.`);
}

/** Resolves when the database is ready. Its statements have no time limit. */
export async function openRestored(
  command: Command,
  backup: string,
  dataDir: string,
): Promise<ReplicatedDatabase> {
  let database: ReplicatedDatabase | undefined;
  try {
    return await withSource(command, backup, async (file) => {
      database = openDatabase({ dataDir, restore: file, statementTimeoutMs: MAX_TIMER_MS });
      database.on("fault", ({ code, text }) => {
        // The reason for a stop is also the error of the call that waits.
        if (code !== "STOPPED") console.error(`Warning: ${printable(text)}`);
      });
      await database.ready();
      return database;
    });
  } catch (error) {
    await database?.close();
    // The message may have the name of a table.
    throw isForeseen(error) ? new CommandFailed(printable(error.message)) : error;
  }
}
