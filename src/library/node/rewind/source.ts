// What a user names to rewind from: a place with backups, one backup or piece there, or a data directory.

import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { IDENTITY_NAME } from "../../wal/open-log.js";
import { PIECES_FOLDER, parsePieceName } from "../backup/archive/piece-names.js";
import { parseBackupName } from "../backup/names.js";
import { openDestination } from "../backup/open-destination.js";
import type { Reading } from "../backup/places.js";
import { decryptedWith, isPrefix, plainChunksOf } from "../backup/places.js";
import { isUrl } from "../s3/url.js";
import { Archive } from "./archive.js";
import type { BackupStream } from "./backup-stream.js";
import { withBackupStream } from "./backup-stream.js";
import type { Candidate } from "./directory-log.js";
import type { Scope } from "./scope.js";

export interface Source {
  /** The backups; null if the user has only named a data directory. */
  readonly from: string | null;
  /** If set, its log is used in place of an archive. */
  readonly dataDir: string | undefined;
  readonly reading: Reading;
}

export function sourceOf(from: string, dataDir: string | undefined, reading: Reading): Source {
  for (const path of [from, dataDir])
    if (path !== undefined && !isUrl(path) && !existsSync(path))
      throw new BadBackup(`${path} does not exist`);
  const isDataDir = !isUrl(from) && existsSync(join(from, IDENTITY_NAME));
  return isDataDir ? { from: null, dataDir: dataDir ?? from, reading } : { from, dataDir, reading };
}

/** Null if `from` is a backup whose name the user has chosen. Without a `scope`, it lists no pieces. */
export async function openArchive(
  from: string,
  reading: Reading,
  scope: Scope | null = null,
): Promise<Archive | null> {
  const name = basename(from);
  const open = async (folder: string, only?: string): Promise<Archive> =>
    Archive.open(
      await openDestination(folder, reading),
      (bytes, place) => buffer(decryptedWith(reading, Readable.from([bytes]), place)),
      scope,
      only,
    );
  if (parsePieceName(name) !== null) return open(dirname(dirname(isUrl(from) ? from : resolve(from))), name);
  if (parseBackupName(name) !== null) return open(dirname(from), name);
  if (!(await isPrefix(from, reading.warn, reading.credentials))) return null;
  const archive = await open(from);
  // The user may have named the folder of the pieces.
  return name === PIECES_FOLDER && archive.backups.length === 0 ? open(dirname(from)) : archive;
}

export function withBackupAt<T>(
  place: string,
  reading: Reading,
  use: (backup: BackupStream) => Promise<T>,
): Promise<T> {
  return withBackupStream(plainChunksOf(place, reading), place, use);
}

/** The backups of the source, newest first. */
export async function* candidatesOf({ from, reading }: Source): AsyncGenerator<Candidate> {
  if (from === null) return;
  const archive = parseBackupName(basename(from)) === null ? await openArchive(from, reading) : null;
  for (const place of archive?.backups.map(({ name }) => archive.placeOf(name)).reverse() ?? [from]) {
    try {
      yield await withBackupAt(place, reading, async ({ slot, meta }) => ({ place, slot, meta }));
    } catch (error) {
      if (!(error instanceof BadBackup)) throw error;
      reading.warn(`a backup is passed over: ${error.message}`);
    }
  }
}
