// The names of an archive's pieces. Members cannot decrypt a piece, so its name has all that they need to continue
// from it, and a listing alone shows what the archive covers.

import type { Slot } from "../../../../paxos/terms/ballot.js";
import type { Mark } from "../../../replica/state/timeline.js";
import { isEncryptedName, parseBackupName } from "../names.js";

/** The folder of the pieces, beside the backups. */
export const PIECES_FOLDER = "log";

const NAME =
  /^(synod-[\w-]+)\.(\d{1,15})-(\d{1,15})\.(\d{1,15})\.([\da-f]{8})\.([\da-f]{8})-([\da-f]{8})\.log(\.age)?$/;
/** So that a listing shows the pieces in order. */
const SLOT_DIGITS = 12;

/** `slot` is the last one in the piece. `time` is when the log is known to have ended there. */
export interface PieceFacts extends Mark {
  /** The name of the backup that the chain begins with. */
  readonly backup: string;
  /** The slot before the first one in the piece. In an empty piece, it equals `slot`. */
  readonly after: Slot;
  /** The `id` of the piece before it. The first piece of a chain has its own here; it is empty. */
  readonly parent: number;
  /** The checksum of its stored bytes. */
  readonly id: number;
}

export interface NamedPiece extends PieceFacts {
  readonly name: string;
}

/** What the names of all pieces of a backup begin with. */
export function chainPrefix(backup: string): string {
  return backup.slice(0, backup.indexOf(".") + 1);
}

export function seriesOf({ backup }: { readonly backup: string }): string | undefined {
  return parseBackupName(backup)?.series;
}

export function namedPiece(facts: PieceFacts): NamedPiece {
  const { backup, after, slot, time, sum, parent, id } = facts;
  const slots = [after + 1, slot].map((each) => String(each).padStart(SLOT_DIGITS, "0")).join("-");
  const ending = isEncryptedName(backup) ? "log.age" : "log";
  return {
    ...facts,
    name: `${chainPrefix(backup)}${slots}.${time}.${hex(sum)}.${hex(parent)}-${hex(id)}.${ending}`,
  };
}

/** Null for any other name. */
export function parsePieceName(name: string): NamedPiece | null {
  const [match, stem, first, last, time, sum = "", parent = "", id = "", age = ""] = NAME.exec(name) ?? [];
  if (match === undefined) return null;
  return {
    name,
    backup: `${stem}.snap${age}`,
    after: Number(first) - 1,
    slot: Number(last),
    time: Number(time),
    sum: Number.parseInt(sum, 16),
    parent: Number.parseInt(parent, 16),
    id: Number.parseInt(id, 16),
  };
}

export function piecesNamed(names: readonly string[]): NamedPiece[] {
  return names.flatMap((name) => parsePieceName(name) ?? []);
}

function hex(number: number): string {
  return number.toString(16).padStart(8, "0");
}
