// Tells a volume from an ordinary database, in a backup or in an SQLite file.
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { latin1OfBytes } from "../../base/latin1.js";
import { applicationIdIn, HEADER_BYTES } from "../../database/blocks/blocks.js";
import { SQLITE_MAGIC } from "../../library/for-products/files.js";
import { chunksOf } from "../../library/node/backup/local-files.js";
import { withBackupStream } from "../../library/node/rewind/backup-stream.js";
import { VOLUME } from "../../volume/product.js";
import { VOLUME_APPLICATION_ID } from "../../volume/store/schema.js";

/** Rejects with `BadBackup` if the file is neither. */
export async function hasVolume(file: string): Promise<boolean> {
  const header = await buffer(createReadStream(file, { end: HEADER_BYTES - 1 }));
  if (header.length === 0) return false;
  if (latin1OfBytes(header).startsWith(SQLITE_MAGIC))
    return applicationIdIn(header) === VOLUME_APPLICATION_ID;
  return withBackupStream(chunksOf(file), file, ({ head }) => VOLUME.fitsHead(head));
}
