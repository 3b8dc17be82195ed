// A single backup at a place that a user names: a file, an object, or a prefix. Those who write and read backups
// always get a plain local file, which is temporary if the backup is elsewhere or encrypted.
import { stat, writeFile } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { fileErrorIn, fileSentence } from "../directory/file-errors.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl, parseS3Url } from "../s3/url.js";
import { copyTo, openDestination } from "./destination.js";
import { chunksOf, withTemporaryFile } from "./local-files.js";
import { backupName } from "./names.js";

const AGE_MAGIC = "age-encryption.org/";
const SHOWN_SERIES = 5;

export interface Identity {
  /** Of a file with secret keys of age, if the user has given one. */
  readonly path: string | undefined;
  /** How the user gives one. */
  readonly option: string;
}

/** Whether this stands for the backups under it. A slash at its end says so without asking the store. */
export async function isPrefix(place: string): Promise<boolean> {
  if (!isUrl(place)) return false;
  if (place.endsWith("/") || parseS3Url(place).key === "") return true;
  return (await (await openDestination(place)).list().catch(failedAt(place))).length > 0;
}

/** Stores the file that `make` writes and verifies. Under a prefix, it is named after the time. */
export async function saveAt<T>(
  given: string,
  recipients: readonly string[],
  make: (file: string) => Promise<T>,
): Promise<{ readonly place: string; readonly made: T }> {
  if (!isUrl(given) && recipients.length === 0) return { place: given, made: await make(given) };
  const [folder, name] = (await isPrefix(given))
    ? [given, backupName(Date.now(), recipients.length > 0)]
    : [dirname(given), basename(given)];
  const to = await openDestination(folder);
  const place = to.placeOf(name);
  return withTemporaryFile(async (file) => {
    const made = await make(file).catch(failedAt(place, file));
    await copyTo(to, name, file, recipients).catch(failedAt(place));
    return { place, made };
  });
}

/** Calls `use` with the file, and the place that it is from: for a prefix, the newest backup under it. */
export async function withPlainFile<T>(
  given: string,
  identity: Identity,
  use: (file: string, place: string) => Promise<T>,
): Promise<T> {
  if (!isUrl(given) && !(await isEncryptedFile(given))) return use(given, given);
  const place = (await isPrefix(given)) ? await newestUnder(given) : given;
  return withTemporaryFile(async (file) => {
    await writeFile(file, plainChunksOf(place, identity), { mode: 0o600 }).catch(failedAt(place, file));
    return use(file, place).catch((error: unknown) => {
      if (error instanceof BadBackup || error instanceof DataDirectoryError)
        error.message = error.message.replaceAll(file, () => place);
      throw error;
    });
  });
}

/** It does not choose among clusters: one that has lost all disks may have formed again, and backed up nothing. */
async function newestUnder(prefix: string): Promise<string> {
  const from = await openDestination(prefix);
  const backups = (await from.list().catch(failedAt(prefix))).sort((a, b) => a.at - b.at);
  if (backups.length === 0) throw new BadBackup(`there is no backup under ${prefix}: correct the URL`);
  const lastOf = new Map(backups.map(({ series, name }) => [series, from.placeOf(name)]));
  if (lastOf.size - Number(lastOf.has(undefined)) <= 1) return from.placeOf(backups.at(-1)!.name);
  const choices = [...lastOf.values()].sort().slice(-SHOWN_SERIES).join("\n  ");
  throw new BadBackup(
    `${prefix} has backups of several clusters, and a cluster that formed after a loss may be empty. Name one backup; the newest of each are:\n  ${choices}`,
  );
}

async function* plainChunksOf(place: string, { path, option }: Identity): AsyncGenerator<Uint8Array> {
  const from = await openDestination(dirname(place));
  const read = (): AsyncIterable<Uint8Array> => from.read(basename(place));
  if (!(await isEncrypted(read()))) return yield* read();
  if (path === undefined)
    throw new BadBackup(`${place} is encrypted: give the file with its secret key in ${option}`);
  yield* (await import("./age.js")).decrypted(read(), path, place);
}

async function isEncryptedFile(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isFile() && (await isEncrypted(chunksOf(path)));
  } catch (error) {
    // Whoever reads the backup runs into the same error, and can explain it better.
    if (fileErrorIn(error) === null) throw error;
    return false;
  }
}

async function isEncrypted(chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
  let head = "";
  for await (const chunk of chunks) {
    head += String.fromCharCode(...chunk.subarray(0, AGE_MAGIC.length));
    if (head.length >= AGE_MAGIC.length) break;
  }
  return head.startsWith(AGE_MAGIC);
}

/** Turns failures of the store, and of the disk with `file`, into `BadBackup`. */
function failedAt(place: string, file = place): (error: unknown) => never {
  return (error) => {
    if (error instanceof StoreError) throw new BadBackup(`${place}: ${error.message}`, { cause: error });
    const ofFile = fileErrorIn(error);
    throw ofFile === null ? error : new BadBackup(fileSentence(ofFile, file), { cause: error });
  };
}
