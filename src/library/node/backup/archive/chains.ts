// Puts the pieces of a listing into chains. Each piece names the one before it, so two members that have archived at
// once leave two chains with a common beginning, and pieces of different histories never end up in one.

import type { Mark } from "../../../replica/state/timeline.js";
import type { NamedPiece } from "./piece-names.js";

/** Pieces without a gap, from a backup on. */
export interface Chain {
  /** The name of the backup. */
  readonly backup: string;
  /** The first one is empty, and has the position and the time of the backup. */
  readonly pieces: readonly NamedPiece[];
  readonly start: NamedPiece;
  readonly end: NamedPiece;
}

/** One chain for each piece that has no successor. What comes after a missing piece is in none. */
export function chainsOf(pieces: readonly NamedPiece[]): Chain[] {
  const byEnd = new Map(pieces.map((piece) => [`${piece.backup} ${piece.slot} ${piece.id}`, piece]));
  const isFirst = ({ parent, id }: NamedPiece): boolean => parent === id;
  const parentOf = (piece: NamedPiece): NamedPiece | undefined =>
    isFirst(piece) ? undefined : byEnd.get(`${piece.backup} ${piece.after} ${piece.parent}`);
  const continued = new Set(pieces.map(parentOf));
  return pieces
    .filter((piece) => !continued.has(piece))
    .flatMap((end) => {
      const backwards = new Set([end]);
      let start = end;
      // Renamed files could form a circle.
      for (let piece = parentOf(end); piece !== undefined && !backwards.has(piece); piece = parentOf(piece)) {
        backwards.add(piece);
        start = piece;
      }
      return isFirst(start) ? { backup: end.backup, pieces: [...backwards].reverse(), start, end } : [];
    });
}

/** Orders positions by how far they have come. */
export function byProgress(a: Mark, b: Mark): number {
  return a.slot - b.slot || a.time - b.time;
}
