// `snapshot extract`: finds out what a backup is of, and writes its data in the format of etcd or SQLite.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { formatSize } from "../../base/byte-size.js";
import { shellWord } from "../../base/shell-words.js";
import { extractDatabase } from "../../database/extract-database.js";
import { withPart, withTemporaryFile } from "../../library/node/backup/local-files.js";
import { decodeFirstSector, SECTOR } from "../../library/replica/snapshots/format.js";
import { withMemberBackup } from "../../server/backup/back-up-member.js";
import { isBolt } from "../../server/backup/bolt-file.js";
import { type Extracted, extractSnapshot } from "../../server/backup/extract-snapshot.js";
import { CommandFailed } from "../failures.js";
import { counted } from "../format/counted.js";
import { StageLine } from "../format/stage-line.js";
import { etcdNeeds } from "./etcd-needs.js";
import { isOfSql, saveFromDirectory } from "./save-backup.js";

export const EXTRACT_HELP = `
A backup of the key-value store becomes a snapshot for etcdutl snapshot restore of etcd 3.5 to 3.7, with keys,
revisions, history, leases, users and roles. If etcd needs flags to hold it, a warning names them. Instead of a backup,
you can give the data directory of a stopped member, as with snapshot save --data-dir.

A backup of synod/database or synod/sqlite becomes an ordinary SQLite file.`;

const OF_ONE_MEMBER =
  "Warning: the snapshot has all writes that this member had accepted, confirmed or not. Other members may have later ones";

export async function extractBackup(source: string, path: string): Promise<void> {
  const kind = await kindOf(source);
  if (kind === "member" && (await isOfSql(source))) {
    await withTemporaryFile(async (file) => {
      await saveFromDirectory(file, source);
      await extractBackup(file, path);
    });
    return console.error(OF_ONE_MEMBER);
  }
  if (kind === "embedded") {
    await withPart(path, "refuse", (part) => extractDatabase(source, part));
    return console.log(`Database saved at ${path}`);
  }
  const extracted = await extractStore(source, path, kind === "member");
  const { keys, leases, users, revision, bytes } = extracted;
  console.log(
    `Snapshot for etcd saved at ${path}: ${counted(keys, "key")}, ${counted(leases, "lease")} and ${counted(users, "user")} at revision ${revision}, ${formatSize(bytes)}`,
  );
  console.log(
    `For each member of etcd, run this with its name, data directory and peers:\n  etcdutl snapshot restore ${shellWord(path)}`,
  );
  if (kind === "member") console.error(OF_ONE_MEMBER);
  for (const need of etcdNeeds(extracted)) console.error(`Warning: ${need}`);
}

async function kindOf(source: string): Promise<"member" | "store" | "embedded"> {
  const stats = await stat(source);
  if (stats.isDirectory()) return "member";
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
  // Only the server's backups have a trailer.
  return stats.size > first.bytes ? "store" : "embedded";
}

async function extractStore(source: string, path: string, isMember: boolean): Promise<Extracted> {
  const line = new StageLine(process.stderr);
  const extract = (backup: string): Promise<Extracted> =>
    extractSnapshot(backup, path, (text, percent) => {
      line.show(percent === undefined ? { text } : { text, percent });
    });
  try {
    if (!isMember) return await extract(source);
    line.show({ text: "reading the data directory" });
    return await withMemberBackup(source, extract);
  } finally {
    line.end();
  }
}
