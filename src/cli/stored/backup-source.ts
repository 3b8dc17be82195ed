// The backup that a command reads: a file, an object or the newest in a folder or under a prefix, encrypted or not.
import { readdirSync, statSync } from "node:fs";
import { type Command, Option } from "commander";
import { isNoSpace } from "../../base/no-space.js";
import { shellWord } from "../../base/shell-words.js";
import { MachineMismatch } from "../../library/machine/machine.js";
import { parseBackupName } from "../../library/node/backup/names.js";
import type { Reading } from "../../library/node/backup/places.js";
import { withPlainFile } from "../../library/node/backup/places.js";
import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
import { timeText } from "../../library/node/rewind/moment.js";
import { newerLog } from "../../library/node/rewind/newer-log.js";
import { placeRefusal } from "../../library/node/s3/url.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { IDENTITY_NAME } from "../../library/wal/open-log.js";
import { messageForOperator } from "../../server/wording.js";
import { CommandFailed, UsageError } from "../failures.js";

export const SOURCE_HELP = `
The backup can also be s3://bucket/key. Given a folder or s3://bucket/prefix/, the newest backup there is used. The S3
endpoint and credentials come from the usual AWS_* variables and files.`;

export function identityOption(): Option {
  return new Option("--identity <file>", "file from age-keygen with the secret key of an encrypted backup");
}

export function checkedPlace(place: string): string {
  const refusal = placeRefusal(place);
  if (refusal !== null) throw new UsageError(refusal);
  return place;
}

const warned = new Set<string>();

/** A command opens its store several times, and the settings are the same each time. */
export function warnOnce(text: string): void {
  if (!warned.has(text)) console.error(`Warning: ${text}`);
  warned.add(text);
}

/** `command` has the `identityOption`. */
export function readingOf(command: Command): Reading {
  return {
    path: command.optsWithGlobals<{ identity?: string }>().identity,
    option: "--identity",
    warn: warnOnce,
  };
}

/**
 * Calls `use` with a plain local file. `command` has the `identityOption`. If the user has not named the backup, and
 * the archive has later writes, `onNewerLog` gets a sentence about that.
 */
export function withSource<T>(
  command: Command,
  given: string,
  use: (file: string, place: string) => Promise<T>,
  onNewerLog: (text: string) => void = warnOnce,
): Promise<T> {
  return withPlainFile(checkedPlace(given), readingOf(command), async (file, place) => {
    if (place === given) return use(file, place);
    console.error(`The newest backup is ${place}`);
    const newer = await newerLog(given, { warn: warnOnce });
    if (newer !== null)
      onNewerLog(
        `it lacks the writes up to ${timeText(newer.time)}, which are archived beside it. To get them, run: ` +
          `synod snapshot rewind ${shellWord(given)} --until latest latest.snap`,
      );
    return use(file, place);
  });
}

/** Whether a directory is meant as a member's. If it is neither that nor has backups, reading it says what it is. */
export function isDataDirectory(path: string): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return false;
  const names = readdirSync(path);
  return names.includes(IDENTITY_NAME) || !names.some((name) => parseBackupName(name) !== null);
}

/** Turns errors that an operator can fix into messages. */
export async function mended<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BadBackup || error instanceof DataDirectoryError || error instanceof MachineMismatch)
      throw new CommandFailed(messageForOperator(error));
    const ofDisk = isNoSpace(error) ? error : fileErrorIn(error);
    throw ofDisk === null ? error : new CommandFailed(fileSentence(ofDisk, file));
  }
}
