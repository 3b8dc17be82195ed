// A single backup at a place that a user names: a file, an object, a folder or a prefix. Those who write and read
// backups always get a plain local file, which is temporary if the backup is elsewhere or encrypted.
import { existsSync, statSync } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { basename, dirname, join, sep } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { IDENTITY_NAME } from "../../wal/open-log.js";
import { fileErrorIn, fileSentence } from "../directory/file-errors.js";
import type { CredentialsProvider } from "../s3/credentials-option.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl, parseS3Url } from "../s3/url.js";
import { ARMOR_BEGIN, MAX_SPACE_BYTES, unarmored } from "./armor.js";
import { type Access, type Chunks, copyOf, type Destination } from "./destination.js";
import { chunksOf, NameTaken, withTemporaryFile } from "./local-files.js";
import { backupName, type NamedBackup, SKEW_MS } from "./names.js";
import { openDestination } from "./open-destination.js";

const AGE_MAGIC = "age-encryption.org/";
const SHOWN_CHOICES = 5;
/** How many saves by hand may begin in the same second. */
const NAME_TRIES = 10;

type Warn = Access["warn"];

export interface Reading {
  /** Of a file with secret keys of age, if the user has given one. */
  readonly path: string | undefined;
  /** How the user gives one. */
  readonly option: string;
  readonly credentials?: CredentialsProvider | undefined;
  readonly warn: Warn;
}

export interface Saving<T> {
  readonly recipients: readonly string[];
  /** Writes and verifies a plain file. */
  make(file: string): Promise<T>;
  /** The series of the cluster that the file is from; undefined if the file does not tell. */
  seriesOf(file: string): Promise<string | undefined>;
  readonly warn: Warn;
}

/** Whether it is a folder, and not the data directory of a replica. */
function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory() && !existsSync(join(path, IDENTITY_NAME));
}

/** Whether this stands for the backups under it. A slash at the end of a URL says so without asking the store. */
export async function isPrefix(
  place: string,
  warn: Warn,
  credentials?: CredentialsProvider,
): Promise<boolean> {
  if (!isUrl(place)) return isFolder(place);
  if (place.endsWith("/") || parseS3Url(place).key === "") return true;
  return (
    (await (await openDestination(place, { warn, credentials })).list().catch(failedAt(place))).length > 0
  );
}

/** Whether a backup that is saved there is named after the time. A slash at its end asks for a new folder. */
export async function isPrefixToSaveAt(place: string, warn: Warn): Promise<boolean> {
  return ((place.endsWith("/") || place.endsWith(sep)) && !existsSync(place)) || isPrefix(place, warn);
}

/** Stores the file that `make` writes. In a folder or under a prefix, it is named after the time. */
export async function saveAt<T>(
  given: string,
  { recipients, make, seriesOf, warn }: Saving<T>,
): Promise<{ readonly place: string; readonly made: T }> {
  const isNamed = !(await isPrefixToSaveAt(given, warn));
  if (isNamed && !isUrl(given) && recipients.length === 0) return { place: given, made: await make(given) };
  const to = await openDestination(isNamed ? dirname(given) : given, { warn });
  const checkClock = async (): Promise<void> => {
    await to.list();
    to.checkClock(Date.now());
  };
  if (!isNamed) await checkClock().catch(failedAt(given));
  const at = Date.now();
  return withTemporaryFile(async (file) => {
    const made = await make(file).catch(failedAt(given, file));
    if (isNamed) {
      await to.replace(basename(given), () => copyOf(file, recipients)).catch(failedAt(given));
      return { place: to.placeOf(basename(given)), made };
    }
    const series = await seriesOf(file);
    // A folder has no marks, so there the name says which cluster it is from.
    const by = series === undefined || isUrl(given) ? undefined : { series, replica: 0 };
    for (let tried = 0; ; tried += 1) {
      const name = backupName(at + 1000 * tried, recipients.length > 0, by);
      try {
        await to.add(name, copyOf(file, recipients), series);
        return { place: to.placeOf(name), made };
      } catch (error) {
        if (!(error instanceof NameTaken) || tried === NAME_TRIES) failedAt(to.placeOf(name))(error);
      }
    }
  });
}

/** Calls `use` with the file, and the place that it is from: for a folder or a prefix, its newest backup. */
export async function withPlainFile<T>(
  given: string,
  reading: Reading,
  use: (file: string, place: string) => Promise<T>,
): Promise<T> {
  const place = (await isPrefix(given, reading.warn, reading.credentials))
    ? await newestUnder(given, reading)
    : given;
  if (!isUrl(place) && !(await isEncryptedFile(place))) return use(place, place);
  return withTemporaryFile(async (file) => {
    await writeFile(file, plainChunksOf(place, reading), { mode: 0o600 }).catch(failedAt(place, file));
    return use(file, place).catch((error: unknown) => {
      if (error instanceof BadBackup || error instanceof DataDirectoryError)
        error.message = error.message.replaceAll(file, () => place);
      throw error;
    });
  });
}

/** It does not choose among clusters: one that has lost all disks may have formed again, and backed up nothing. */
async function newestUnder(prefix: string, access: Access): Promise<string> {
  const from = await openDestination(prefix, access);
  const listed = await from.list().catch(failedAt(prefix));
  const backups = listed.filter(({ isVerified }) => isVerified).sort((a, b) => a.at - b.at);
  const newest = backups.at(-1);
  if (newest === undefined) {
    throw new BadBackup(
      listed.length === 0
        ? `there is no backup under ${prefix}: ${isUrl(prefix) ? "correct the URL" : "correct the path, or name the file if you have chosen its name"}`
        : `no backup under ${prefix} has been verified: wait for one, or name one to try it anyway`,
    );
  }
  const lastOf = new Map(backups.map((backup) => [backup.series, backup]));
  if (lastOf.size - Number(lastOf.has(undefined)) > 1) {
    throw new BadBackup(
      `${prefix} has backups of several clusters, and a cluster that formed after a loss may be empty. Name one backup; the newest of each are:${choicesOf(from, [...lastOf.values()])}`,
    );
  }
  const lastInTime = backups.findLast(({ at }) => at <= Date.now() + SKEW_MS);
  if (lastInTime !== undefined && lastInTime !== newest) {
    throw new BadBackup(
      `${prefix} has a backup that is dated in the future, so a clock was or is wrong. Name one backup; the newest before and after now are:${choicesOf(from, [lastInTime, newest])}`,
    );
  }
  return from.placeOf(newest.name);
}

function choicesOf(from: Destination, backups: readonly NamedBackup[]): string {
  const lines = backups.map(({ name }) => `\n  ${from.placeOf(name)}`);
  return lines.sort().slice(-SHOWN_CHOICES).join("");
}

export async function* plainChunksOf(place: string, reading: Reading): AsyncGenerator<Uint8Array> {
  const from = await openDestination(dirname(place), reading);
  const read = (): Chunks => from.read(basename(place));
  const form = await formOf(read());
  if (form === "plain") return yield* read();
  yield* decryptedWith(reading, form === "armored" ? unarmored(read()) : read(), place);
}

export async function* decryptedWith({ path, option }: Reading, chunks: Chunks, place: string): Chunks {
  if (path === undefined)
    throw new BadBackup(`${place} is encrypted: give the file with its secret key in ${option}`);
  yield* (await import("./age.js")).decrypted(chunks, path, place);
}

async function isEncryptedFile(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isFile() && (await formOf(chunksOf(path))) !== "plain";
  } catch (error) {
    // Whoever reads the backup runs into the same error, and can explain it better.
    if (fileErrorIn(error) === null) throw error;
    return false;
  }
}

async function formOf(chunks: Chunks): Promise<"plain" | "encrypted" | "armored"> {
  const headBytes = MAX_SPACE_BYTES + ARMOR_BEGIN.length;
  let head = "";
  for await (const chunk of chunks) {
    head += String.fromCharCode(...chunk.subarray(0, headBytes));
    if (head.length >= headBytes) break;
  }
  if (head.startsWith(AGE_MAGIC)) return "encrypted";
  return head.trimStart().startsWith(ARMOR_BEGIN) ? "armored" : "plain";
}

/** Turns failures of the store, and of the disk with `file`, into `BadBackup`. */
export function failedAt(place: string, file = place): (error: unknown) => never {
  return (error) => {
    if (error instanceof StoreError) throw new BadBackup(`${place}: ${error.message}`, { cause: error });
    const ofFile = fileErrorIn(error);
    throw ofFile === null ? error : new BadBackup(fileSentence(ofFile, file), { cause: error });
  };
}
