// `snapshot extract`: finds out what a backup is of, and writes its data in the format of etcd or SQLite, or as files.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { formatSize } from "../../base/byte-size.js";
import { shellWord } from "../../base/shell-words.js";
import { chunksOf } from "../../library/node/backup/local-files.js";
import { withBackupStream } from "../../library/node/rewind/backup-stream.js";
import type { Product } from "../../library/offline/product.js";
import { withSurvivorBackup } from "../../library/offline/save-survivor.js";
import { decodeFirstSector, SECTOR } from "../../library/replica/snapshots/format.js";
import { isBolt } from "../../server/backup/bolt-file.js";
import { SERVER } from "../../server/product.js";
import { VOLUME } from "../../volume/product.js";
import { CommandFailed, UsageError } from "../failures.js";
import { counted } from "../format/counted.js";
import { StageLine } from "../format/stage-line.js";
import { productOfBackup, productOfDirectory } from "../offline/products.js";
import { extractFromVolume } from "../volume/extract-volume.js";
import { etcdNeeds } from "./etcd-needs.js";

export const EXTRACT_HELP = `
A backup of the key-value store becomes a snapshot for etcdutl snapshot restore of etcd 3.5 to 3.7, with keys,
revisions, history, leases, users and roles. If etcd needs flags to hold it, a warning names them. Instead of a backup,
you can give the data directory of a stopped member, as with snapshot save --data-dir.

A backup of synod/database or synod/sqlite becomes an ordinary SQLite file, and one of synod run a new directory with
the files of the volume. With --path, it writes only that file or directory, and needs no room for the others.`;

const OF_ONE_MEMBER =
  "Warning: the snapshot has all writes that this member had accepted, confirmed or not. Other members may have later ones";

/** `inner` is a path in a volume. */
export async function extractBackup(source: string, path: string, inner?: string): Promise<void> {
  const isMember = (await stat(source)).isDirectory();
  const product = isMember ? await productOfDirectory(source) : await productOfFile(source);
  const withBackup = <T>(use: (backup: string) => Promise<T>): Promise<T> =>
    isMember ? withSurvivorBackup(source, product, use) : use(source);
  const refuseInner = (): void => {
    if (inner !== undefined)
      throw new UsageError(`${source} is not of synod run, and has no files: remove --path`);
  };
  if (product !== SERVER) {
    await withBackup(async (backup) => {
      // Until its first save, the directory of a volume looks like that of any database.
      if ((await productOfFile(backup)) === VOLUME) return extractFromVolume(backup, path, inner);
      refuseInner();
      await product.extract(backup, path);
      console.log(`Database saved at ${path}`);
    });
    if (isMember) console.error(OF_ONE_MEMBER);
    return;
  }
  refuseInner();
  const line = new StageLine(process.stderr);
  if (isMember) line.show({ text: "reading the data directory" });
  const extracted = await withBackup((backup) =>
    SERVER.extract(backup, path, (text, percent) =>
      line.show(percent === undefined ? { text } : { text, percent }),
    ),
  ).finally(() => line.end());
  const { keys, leases, users, revision, bytes } = extracted;
  console.log(
    `Snapshot for etcd saved at ${path}: ${counted(keys, "key")}, ${counted(leases, "lease")} and ${counted(users, "user")} at revision ${revision}, ${formatSize(bytes)}`,
  );
  console.log(
    `For each member of etcd, run this with its name, data directory and peers:\n  etcdutl snapshot restore ${shellWord(path)}`,
  );
  if (isMember) console.error(OF_ONE_MEMBER);
  for (const need of etcdNeeds(extracted)) console.error(`Warning: ${need}`);
}

async function productOfFile(source: string): Promise<Product> {
  const stats = await stat(source);
  if (!stats.isFile()) throw new CommandFailed(`${source} is not a file: save the backup to one first`);
  const head = await buffer(createReadStream(source, { end: SECTOR - 1 }));
  if (isBolt(head))
    throw new CommandFailed(`${source} is already in etcd's format: pass it to etcdutl snapshot restore`);
  const first = decodeFirstSector(head);
  if (first === null) {
    throw new CommandFailed(
      `${source} is not a backup, or is damaged: use a file from synod snapshot save, or a backup of synod/sqlite or synod/database`,
    );
  }
  // Only the server's backups have a trailer, and it says best what is wrong with a damaged one.
  return stats.size > first.bytes ? SERVER : withBackupStream(chunksOf(source), source, productOfBackup);
}
