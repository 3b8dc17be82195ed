// Appends this member's log to a chain. Rules: a piece counts only when it has been read back, and a member continues
// only from a piece whose position its own log has passed.

import { crc32 } from "../../../../base/crc32.js";
import type { Slot } from "../../../../paxos/terms/ballot.js";
import { type ExecutedLog, positionAfter } from "../../../replica/state/executed-log.js";
import type { Mark } from "../../../replica/state/timeline.js";
import { DIFFERS } from "../destination.js";
import type { NamedBackup } from "../names.js";
import { isEncryptedName } from "../names.js";
import { byProgress, type Chain, chainsOf } from "./chains.js";
import type { Piece } from "./piece-format.js";
import { encodePiece } from "./piece-format.js";
import type { NamedPiece } from "./piece-names.js";
import { namedPiece, piecesNamed } from "./piece-names.js";
import type { PieceStore } from "./piece-store.js";
import { readIntactPiece } from "./piece-store.js";

/** The newest backup has no chain while it is being finished, or if its member has crashed just then. */
const SEARCHED_BACKUPS = 2;
/** An older chain may be deleted next, so it is only continued up to a new one, to leave no gap. */
const SEARCHED_BEFORE_NEW_CHAIN = 8;
/** A writer looks for so many of its pieces at a time, which one page of a listing has. */
const CHECKED_PIECES = 500;

/** Where a cluster's chains are, as of the moment when it was opened. */
export interface ArchivePlace {
  /** The verified backups that this cluster owns, oldest first. */
  readonly backups: readonly NamedBackup[];
  /** When the cluster has lately begun backups, whether they are still there or not. */
  readonly backupTimes: readonly number[];
  readonly pieces: PieceStore;
  /** Whether `seal` encrypts. A chain is encrypted if and only if its backup is. */
  readonly isEncrypted: boolean;
  /** The bytes to store. Rejects if they would fill the disk of the data directory. */
  seal(plain: Uint8Array): Promise<Uint8Array>;
}

export class ChainWriter {
  /** It is opened again for each check. */
  #place: ArchivePlace;
  readonly #log: ExecutedLog;
  /** The names of the chain's pieces, in order. */
  readonly #names: string[];
  /** The next check begins at this one of them. */
  #checkFrom = 0;
  /** The last piece that is known to be stored intact. */
  end: NamedPiece;

  private constructor(place: ArchivePlace, log: ExecutedLog, pieces: readonly NamedPiece[]) {
    this.#place = place;
    this.#log = log;
    this.#names = pieces.map(({ name }) => name);
    this.end = pieces.at(-1)!;
  }

  /** Begins the chain of a backup, whose state is that at `start`. */
  static async begin(
    place: ArchivePlace,
    log: ExecutedLog,
    backup: string,
    start: Mark,
  ): Promise<ChainWriter> {
    const piece = { start, parent: 0, time: start.time, undatedUpTo: 0, entries: [], digests: [] };
    return new ChainWriter(place, log, [await store(place, backup, piece, true)]);
  }

  /**
   * Continues the newest chain, with `own` if that is its writer and lacks nothing. Null if there is none that this
   * log continues. `catchUp` makes the log include whatever other members have archived.
   */
  static async resume(
    place: ArchivePlace,
    log: ExecutedLog,
    own: ChainWriter | null,
    catchUp: () => Promise<void>,
    { isBeforeNewChain }: { readonly isBeforeNewChain: boolean },
  ): Promise<ChainWriter | null> {
    const searched = isBeforeNewChain ? SEARCHED_BEFORE_NEW_CHAIN : SEARCHED_BACKUPS;
    for (const { name } of place.backups.slice(-searched).reverse()) {
      if (isEncryptedName(name) !== place.isEncrypted) return null;
      if (own?.end.backup === name && (await own.#checkSome(place)))
        return (await log.hasPassed(own.end)) ? own : null;
      const chain = await intactChain(place.pieces, name, own?.end);
      if (chain === undefined) continue;
      await catchUp();
      return (await log.hasPassed(chain.end)) ? new ChainWriter(place, log, chain.pieces) : null;
    }
    return null;
  }

  /** Whether its end is intact, and some more pieces are still there. Successive calls go round the whole chain. */
  async #checkSome(place: ArchivePlace): Promise<boolean> {
    const upTo = this.#checkFrom + CHECKED_PIECES;
    const names = this.#names.slice(this.#checkFrom, upTo);
    this.#checkFrom = upTo < this.#names.length ? upTo : 0;
    this.#place = place;
    return (await place.pieces.hasAll(names)) && (await readIntactPiece(place.pieces, this.end)) !== null;
  }

  /**
   * Stores the next piece of the slots up to `upTo`, which is empty if all are stored. The log is known to have ended
   * there at `currentAt`. Resolves with false if the log no longer has the next slot.
   */
  async append(upTo: Slot, currentAt: number, maxBytes: number): Promise<boolean> {
    const log = this.#log;
    const start = this.end;
    const entries = start.slot < upTo ? await log.read(start.slot, upTo, maxBytes) : [];
    if (start.slot < upTo && entries.length === 0) return false;
    const last = start.slot + entries.length;
    const time = entries.reduce(
      (latest, entry) => Math.max(latest, entry.time),
      last === upTo ? currentAt : 0,
    );
    const piece = {
      start,
      parent: start.id,
      time,
      undatedUpTo: log.undatedUpTo,
      entries,
      digests: log.digestsBetween(start.slot, last),
    };
    this.end = await store(this.#place, start.backup, piece, false);
    this.#names.push(this.end.name);
    return true;
  }
}

/** The writer of the last piece may have crashed before it had read that back. */
async function intactChain(store: PieceStore, backup: string, own?: NamedPiece): Promise<Chain | undefined> {
  let pieces = piecesNamed(await store.list([backup]));
  for (;;) {
    const chains = chainsOf(pieces).sort((a, b) => byProgress(a.end, b.end));
    const chain = chains.find(({ end }) => end.name === own?.name) ?? chains.at(-1);
    if (chain === undefined || (await readIntactPiece(store, chain.end)) !== null) return chain;
    pieces = pieces.filter((piece) => piece !== chain.end);
  }
}

async function store(
  place: ArchivePlace,
  backup: string,
  piece: Piece,
  isFirst: boolean,
): Promise<NamedPiece> {
  const { start, time, entries } = piece;
  const bytes = await place.seal(encodePiece(piece));
  const id = crc32(bytes);
  const parent = isFirst ? id : piece.parent;
  const named = namedPiece({ ...positionAfter(start, entries), backup, after: start.slot, time, parent, id });
  await place.pieces.write(named.name, bytes);
  if ((await readIntactPiece(place.pieces, named)) === null) throw new Error(DIFFERS);
  return named;
}
