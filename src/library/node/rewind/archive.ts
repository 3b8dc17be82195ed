// The backups and pieces at a place, as a reader sees them. Rule: no piece is used unless its bytes, its slots and the
// checksum of its values are those in its name.

import { assert } from "../../../base/assert.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { positionAfter } from "../../replica/state/executed-log.js";
import type { Chain } from "../backup/archive/chains.js";
import { byProgress, chainsOf } from "../backup/archive/chains.js";
import type { Piece } from "../backup/archive/piece-format.js";
import { decodePiece } from "../backup/archive/piece-format.js";
import type { NamedPiece } from "../backup/archive/piece-names.js";
import { PIECES_FOLDER, parsePieceName, seriesOf } from "../backup/archive/piece-names.js";
import { readIntactPiece } from "../backup/archive/piece-store.js";
import type { Destination } from "../backup/destination.js";
import type { NamedBackup } from "../backup/names.js";
import { isEncryptedName, parseBackupName } from "../backup/names.js";
import { LATEST, type Listing, listAround, type Scope } from "./scope.js";

type Decrypt = (bytes: Uint8Array, place: string) => Promise<Uint8Array>;

/** A piece is damaged, or has been deleted since it was listed. */
export class UnusablePiece extends BadBackup {}

export class Archive {
  readonly #from: Destination;
  readonly #decrypt: Decrypt;
  /** The verified ones, oldest first. */
  readonly backups: readonly NamedBackup[];
  /** All that are listed, whether a chain leads to them or not. */
  readonly pieces: readonly NamedPiece[];
  /** The first piece of each backup that is too far from the scope to be listed. */
  readonly unlisted: readonly NamedPiece[];
  /** Those that `read` has rejected. They are in no chain any more. */
  readonly unusable = new Set<NamedPiece>();

  private constructor(
    from: Destination,
    decrypt: Decrypt,
    backups: readonly NamedBackup[],
    { pieces, unlisted }: Listing,
  ) {
    this.#from = from;
    this.#decrypt = decrypt;
    this.backups = backups;
    this.pieces = pieces;
    this.unlisted = unlisted;
  }

  /**
   * Without a `scope`, only the backups are listed. `only` is the name of a backup, whose series alone then counts, or
   * of a piece, for the chains that have it.
   */
  static async open(
    from: Destination,
    decrypt: Decrypt,
    scope: Scope | null,
    only?: string,
  ): Promise<Archive> {
    const onlyPiece = parsePieceName(only ?? "");
    const onlySeries = parseBackupName(only ?? "")?.series;
    const counts = (backup: string): boolean =>
      onlySeries === undefined
        ? backup === (onlyPiece?.backup ?? only ?? backup)
        : seriesOf({ backup }) === onlySeries;
    const heads = scope === null ? [] : (await from.pieces.heads()).filter(({ backup }) => counts(backup));
    let { pieces, unlisted } = await listAround(from.pieces, heads, scope ?? LATEST);
    if (onlyPiece !== null) {
      const chains = chainsOf(pieces).filter((chain) => chain.pieces.some(({ name }) => name === only));
      pieces = [...new Set(chains.flatMap((chain) => chain.pieces))];
    }
    const backups = (await from.list()).filter(({ name, isVerified }) => isVerified && counts(name));
    return new Archive(
      from,
      decrypt,
      backups.sort((a, b) => a.at - b.at),
      { pieces, unlisted },
    );
  }

  /** Those whose backup is there, by the time at which they begin. */
  chains(): Chain[] {
    const names = new Set(this.backups.map(({ name }) => name));
    const usable = this.pieces.filter((piece) => names.has(piece.backup) && !this.unusable.has(piece));
    return chainsOf(usable).sort((a, b) => a.start.time - b.start.time || byProgress(a.end, b.end));
  }

  placeOf(backup: string): string {
    return this.#from.placeOf(backup);
  }

  placeOfPiece({ name }: NamedPiece): string {
    return this.#from.placeOf(`${PIECES_FOLDER}/${name}`);
  }

  /** Rejects with `UnusablePiece`, or with `BadBackup` if it cannot be decrypted. */
  async read(named: NamedPiece): Promise<Piece> {
    const place = this.placeOfPiece(named);
    const stored = await readIntactPiece(this.#from.pieces, named);
    const piece =
      stored && decodePiece(isEncryptedName(named.name) ? await this.#decrypt(stored, place) : stored);
    if (piece !== null && isAsNamed(piece, named)) return piece;
    this.unusable.add(named);
    throw new UnusablePiece(`${place} is missing or damaged`);
  }

  /** Whether two chains, which both have this slot, have the same history up to it. */
  async agreeAt(slot: Slot, chains: readonly [Chain, Chain]): Promise<boolean> {
    const [own, theirs] = chains.map(({ pieces }) => pieces.find((piece) => piece.slot >= slot));
    assert(own !== undefined && theirs !== undefined, "both chains have the common slot");
    return own === theirs || (await this.#sumAt(own, slot)) === (await this.#sumAt(theirs, slot));
  }

  async #sumAt(piece: NamedPiece, slot: Slot): Promise<number> {
    if (piece.slot === slot) return piece.sum;
    const { start, entries } = await this.read(piece);
    return positionAfter(start, entries.slice(0, slot - start.slot)).sum;
  }

  /** The pieces of `chain` with slots after `after`, until one has reached `upTo`. */
  async *piecesOf(chain: Chain, after: Slot, upTo: Slot): AsyncGenerator<Piece> {
    for (const piece of chain.pieces)
      if (piece.slot > Math.max(after, piece.after) && piece.after < upTo) yield await this.read(piece);
  }
}

function isAsNamed({ start, entries, time }: Piece, named: NamedPiece): boolean {
  const { slot, sum } = positionAfter(start, entries);
  return start.slot === named.after && slot === named.slot && sum === named.sum && time === named.time;
}
