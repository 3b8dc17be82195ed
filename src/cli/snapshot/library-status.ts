// `snapshot status` for the backups of the libraries, which have no revision and no keys.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { unreachable } from "../../base/assert.js";
import { formatSize } from "../../base/byte-size.js";
import { chunksOf } from "../../library/node/backup/local-files.js";
import { checkSnapshotFile } from "../../library/node/embedded-backups.js";
import { withBackupStream } from "../../library/node/rewind/backup-stream.js";
import { decodeFirstSector, SECTOR } from "../../library/replica/snapshots/format.js";
import { SERVER } from "../../server/product.js";
import type { Format } from "../etcd/print/formats.js";
import { renderTable } from "../format/text-table.js";
import { productOfBackup } from "../offline/products.js";

/** Verifies the file. Null if it is not the backup of a library. */
export async function libraryStatusText(path: string, format: Format): Promise<string | null> {
  const stats = await stat(path);
  const first = stats.isFile()
    ? decodeFirstSector(await buffer(createReadStream(path, { end: SECTOR - 1 })))
    : null;
  if (first?.bytes !== stats.size) return null;
  const { name: product } = await withBackupStream(chunksOf(path), path, productOfBackup);
  if (product === SERVER.name) return null;
  await checkSnapshotFile(path);
  const { sum: hash, slot, bytes } = first;
  const row = [hash.toString(16), `slot ${slot}`, product, formatSize(bytes)];
  switch (format) {
    case "simple":
      return `${row.join(", ")}\n`;
    case "table":
      return renderTable(["hash", "state after", "product", "total size"], [row]);
    case "json":
      return `${JSON.stringify({ hash, slot, product, totalSize: bytes })}\n`;
    case "fields":
      return `"Hash" : ${hash}\n"Slot" : ${slot}\n"Product" : "${product}"\n"Size" : ${bytes}\n`;
    default:
      return unreachable(format);
  }
}
