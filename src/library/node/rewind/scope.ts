// Which chains of an archive a reader lists: those around the moments that it asks for, in every series. So its work
// depends on the time between two backups, and not on the age of the archive.

import { byProgress } from "../backup/archive/chains.js";
import { type NamedPiece, piecesNamed, seriesOf } from "../backup/archive/piece-names.js";
import type { PieceStore } from "../backup/archive/piece-store.js";
import type { Moment } from "./moment.js";

/** The chain that has a moment, and the one before it, which another member or a copy may have continued. */
const NEAREST_CHAINS = 2;
/** More than a day's pieces at one in ten seconds, so such an archive is listed whole. */
const ENOUGH_PIECES = 10_000;

/** A range of slots or times. Infinity stands for the end of the archive. */
export interface Scope {
  readonly by: "slot" | "time";
  readonly from: number;
  readonly to: number;
  /** More chains are listed until there are so many pieces. Only the searches change it. */
  readonly enoughPieces?: number;
}

export const LATEST: Scope = { by: "slot", from: Number.POSITIVE_INFINITY, to: Number.POSITIVE_INFINITY };

export function scopeOf(moment: Moment): Scope {
  if (moment.kind === "latest") return LATEST;
  const at = moment.kind === "slot" ? moment.slot : moment.time;
  return { by: moment.kind, from: at, to: at };
}

export interface Listing {
  readonly pieces: readonly NamedPiece[];
  /** The first piece of each backup whose pieces were not listed. */
  readonly unlisted: readonly NamedPiece[];
}

export async function listAround(
  store: PieceStore,
  heads: readonly NamedPiece[],
  scope: Scope,
): Promise<Listing> {
  const { enoughPieces = ENOUGH_PIECES } = scope;
  let pieces: NamedPiece[] = [];
  let unlisted = heads;
  for (let chains = NEAREST_CHAINS; unlisted.length > 0 && pieces.length <= enoughPieces; chains *= 2) {
    const near = new Set(headsNear(heads, scope, chains));
    const backups = unlisted.filter((head) => near.has(head)).map(({ backup }) => backup);
    pieces = pieces.concat(piecesNamed(await store.list(backups)));
    unlisted = unlisted.filter((head) => !near.has(head));
  }
  return { pieces, unlisted };
}

/** Later chains only show where a gap ends, so fewer of those are needed. */
function headsNear(heads: readonly NamedPiece[], { by, from, to }: Scope, chains: number): NamedPiece[] {
  return [...new Set(heads.map(seriesOf))].flatMap((series) => {
    const own = heads
      .filter((head) => seriesOf(head) === series)
      .sort((a, b) => a[by] - b[by] || byProgress(a, b));
    const begunBy = (at: number): number => own.findLastIndex((head) => head[by] <= at) + 1;
    return own.slice(Math.max(0, begunBy(from) - chains), begunBy(to) + chains / 2);
  });
}
