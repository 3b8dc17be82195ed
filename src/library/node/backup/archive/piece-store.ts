// Where the pieces of an archive are kept. The name of a piece has the checksum of its bytes, so no two writers ever
// compete for one, and anybody can tell whether it is intact. Rule: nobody lists all pieces, as there may be millions.

import { crc32 } from "../../../../base/crc32.js";
import { finalNameOf } from "../local-files.js";
import type { NamedPiece } from "./piece-names.js";
import { chainPrefix, parsePieceName } from "./piece-names.js";

export interface PieceStore {
  /** The first file of each backup that has any, even if that backup is gone or the file is unfinished. */
  heads(): Promise<NamedPiece[]>;
  /** The names of all files of these backups. */
  list(backups: readonly string[]): Promise<string[]>;
  /** For consecutive pieces of one chain. */
  hasAll(names: readonly string[]): Promise<boolean>;
  /** Null if there is no such piece. */
  read(name: string): Promise<Uint8Array | null>;
  /** The piece appears whole or not at all. */
  write(name: string, bytes: Uint8Array): Promise<void>;
  delete(name: string): Promise<void>;
}

/** The piece that a file is, or is to become. Null for any other file. */
export function pieceOfFile(name: string): NamedPiece | null {
  return parsePieceName(finalNameOf(name) ?? name);
}

/** For `heads`. The names may come in any order. */
export async function headsAmong(names: AsyncIterable<string> | Iterable<string>): Promise<NamedPiece[]> {
  const heads = new Map<string, NamedPiece>();
  for await (const name of names) {
    const prefix = chainPrefix(name);
    const head = heads.get(prefix);
    const piece = head === undefined || name < head.name ? pieceOfFile(name) : null;
    if (piece !== null) heads.set(prefix, piece);
  }
  return [...heads.values()];
}

/** Its stored bytes; null if it is missing or damaged. */
export async function readIntactPiece(
  store: PieceStore,
  { name, id }: NamedPiece,
): Promise<Uint8Array | null> {
  const bytes = await store.read(name);
  return bytes !== null && crc32(bytes) === id ? bytes : null;
}
