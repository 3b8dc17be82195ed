// A backup (docs/internals/format.md): a snapshot file, zeros up to the next sector, a trailer that names the cluster,
// and the SHA-256 of everything before it. The file is 32 bytes longer than a multiple of 512, which tells etcdctl that
// it ends in a checksum.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";

const MAGIC = 0x424e5953;
export const BACKUP_FORMAT = 1;
/** Length of the trailer. The snapshot is padded to a multiple of it. */
export const TRAILER_BYTES = 512;
export const HASH_BYTES = 32;
const CLUSTER_ID_BYTES = 8;

export interface BackupTrailer {
  readonly format: number;
  /** The cluster that the snapshot was taken from, as 16 hex digits. */
  readonly clusterId: string;
  readonly slot: number;
  /** Length of the snapshot without its padding. */
  readonly snapshotBytes: number;
  /**
   * Tells the cluster from one that was formed again with the same id: 8 hex digits. Only in backups that a client has
   * asked a member of 0.5.0 or later for.
   */
  readonly foundingSeries?: string | undefined;
}

function fillOf(snapshotBytes: number): number {
  return (TRAILER_BYTES - (snapshotBytes % TRAILER_BYTES)) % TRAILER_BYTES;
}

/** Length of the whole file. */
export function backupBytes(snapshotBytes: number): number {
  return snapshotBytes + fillOf(snapshotBytes) + TRAILER_BYTES + HASH_BYTES;
}

export function encodeTrailer(trailer: Omit<BackupTrailer, "format">): Uint8Array {
  const { clusterId, slot, snapshotBytes, foundingSeries = "0" } = trailer;
  const writer = new ByteWriter(TRAILER_BYTES);
  writer.u32(MAGIC);
  writer.u32(0);
  writer.u32(BACKUP_FORMAT);
  for (let at = 0; at < CLUSTER_ID_BYTES; at += 1) {
    writer.u8(Number.parseInt(clusterId.slice(2 * at, 2 * at + 2), 16));
  }
  writer.u53(slot);
  writer.u53(snapshotBytes);
  writer.u32(Number.parseInt(foundingSeries, 16));
  writer.raw(new Uint8Array(TRAILER_BYTES - writer.length));
  const bytes = writer.finish();
  writer.patchU32(4, crc32(bytes, 0, 8));
  return bytes;
}

/** Such as `createHash("sha256")` of Node.js. */
export interface Hash {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

/**
 * The pieces of a backup. Those of the snapshot, `pieces`, are passed on as they are, so the memory of one may be
 * reused for the next.
 */
export async function* backupPieces(
  trailer: Omit<BackupTrailer, "format">,
  pieces: AsyncIterable<Uint8Array>,
  hash: Hash,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    hash.update(piece);
    yield piece;
  }
  const end = new Uint8Array(fillOf(trailer.snapshotBytes) + TRAILER_BYTES);
  end.set(encodeTrailer(trailer), end.length - TRAILER_BYTES);
  hash.update(end);
  yield end;
  yield hash.digest();
}

/** Returns null if the trailer cannot be read. If `format` is not `BACKUP_FORMAT`, the other fields mean nothing. */
export function decodeTrailer(bytes: Uint8Array): BackupTrailer | null {
  if (bytes.length !== TRAILER_BYTES) return null;
  const reader = new ByteReader(bytes);
  if (reader.u32() !== MAGIC || reader.u32() !== crc32(bytes, 0, 8)) return null;
  const format = reader.u32();
  let clusterId = "";
  for (let at = 0; at < CLUSTER_ID_BYTES; at += 1) clusterId += reader.u8().toString(16).padStart(2, "0");
  const trailer = { format, clusterId, slot: reader.u53(), snapshotBytes: reader.u53() };
  const series = reader.u32();
  if (reader.failed) return null;
  return series === 0 ? trailer : { ...trailer, foundingSeries: series.toString(16).padStart(8, "0") };
}
