// The database in a backup as a file that SQLite can read in place, so that a query of a large backup needs no room.
import { ByteReader, u32At } from "../../base/bytes.js";
import { latin1OfBytes } from "../../base/latin1.js";
import { BadBackup } from "../../library/for-products/errors.js";
import { BackupReader } from "../../library/for-products/storage.js";
import { BLOCK_BYTES, blockCount } from "../blocks/blocks.js";
import { makeUpLeaf } from "../blocks/free-list.js";
import { decodeSummary } from "../replica/pages/saved/summary.js";
import { OMISSION_BYTES, Omissions } from "../replica/pages/state/omitted-blocks.js";
import { MARKS, NUMBER_BYTES } from "../replica/pages/state/snapshot-format.js";
import type { StoredPages } from "./stored-sql.js";

/** Throws `BadBackup`, and so do the reads. */
export async function withBackupPages<T>(path: string, use: (pages: StoredPages) => Promise<T>): Promise<T> {
  const backup = new BackupReader(path);
  try {
    return await use(pagesIn(backup, path));
  } finally {
    backup.close();
  }
}

function pagesIn(backup: BackupReader, path: string): StoredPages {
  let at = 0;
  const take = (length: number): Uint8Array => {
    at += length;
    return backup.read(at - length, new Uint8Array(length));
  };
  const mark = latin1OfBytes(take(MARKS.whole.length));
  if (!Object.values(MARKS).includes(mark)) throw new BadBackup(`${path} is not a backup of a database`);
  const { size } = decodeSummary(new ByteReader(take(take(1)[0]!)));
  const firstAt = at;
  at += BLOCK_BYTES;
  const count = mark === MARKS.whole ? 0 : u32At(take(NUMBER_BYTES), 0);
  const omissions = new Omissions(take(Math.min(count, blockCount(size)) * OMISSION_BYTES));
  const buffer = new Uint8Array(BLOCK_BYTES);
  const read = (block: number): Uint8Array => {
    const below = omissions.countBelow(block);
    if (below < omissions.count && omissions.blockAt(below) === block)
      makeUpLeaf(buffer, omissions.sumAt(below));
    else {
      const position = block === 0 ? firstAt : at + (block - 1 - below) * BLOCK_BYTES;
      backup.read(position, buffer.subarray(0, size - block * BLOCK_BYTES));
    }
    return buffer;
  };
  return { size, read };
}
