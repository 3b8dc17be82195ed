// Where the pieces of an archive are kept. The name of a piece has the checksum of its bytes, so no two writers ever
// compete for one, and anybody can tell whether it is intact.

import { crc32 } from "../../../../base/crc32.js";
import type { NamedPiece } from "./piece-names.js";

export interface PieceStore {
  /** The names of all files that begin with `prefix`. */
  list(prefix: string): Promise<string[]>;
  /** Null if there is no such piece. */
  read(name: string): Promise<Uint8Array | null>;
  /** The piece appears whole or not at all. */
  write(name: string, bytes: Uint8Array): Promise<void>;
  delete(name: string): Promise<void>;
}

/** Its stored bytes; null if it is missing or damaged. */
export async function readIntactPiece(
  store: PieceStore,
  { name, id }: NamedPiece,
): Promise<Uint8Array | null> {
  const bytes = await store.read(name);
  return bytes !== null && crc32(bytes) === id ? bytes : null;
}
