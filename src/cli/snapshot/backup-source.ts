// The backup that a command reads: a file, an object or the newest one under a prefix, each of which may be encrypted.
import { type Command, Option } from "commander";
import { isNoSpace } from "../../base/no-space.js";
import { MachineMismatch } from "../../library/machine/machine.js";
import type { Reading } from "../../library/node/backup/places.js";
import { withPlainFile } from "../../library/node/backup/places.js";
import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
import { placeRefusal } from "../../library/node/s3/url.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { messageForOperator } from "../../server/wording.js";
import { CommandFailed, UsageError } from "../failures.js";

export const SOURCE_HELP = `
The backup can also be s3://bucket/key, or s3://bucket/prefix/ for the newest one there. The endpoint and the
credentials come from the usual AWS_* variables and files.`;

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

/** Calls `use` with a plain local file. `command` has the `identityOption`. */
export function withSource<T>(
  command: Command,
  given: string,
  use: (file: string, place: string) => Promise<T>,
): Promise<T> {
  return withPlainFile(checkedPlace(given), readingOf(command), (file, place) => {
    if (place !== given) console.error(`The newest backup is ${place}`);
    return use(file, place);
  });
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
