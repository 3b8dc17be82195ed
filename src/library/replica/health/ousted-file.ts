// The file `ousted`, which keeps a replica stopped across restarts: it formed a cluster that existed already (G4),
// or a majority has another history (G12). It is JSON, for people too.

import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import { advice, REPLICA, Sentence, say, withWords } from "../../faults/sentence.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { replaceFile } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";

export const OUSTED_NAME = "ousted";

export interface Ousting {
  /** Of this replica; missing if it has none. */
  readonly name?: string | undefined;
  /** Of members of the cluster that was there first, as far as they are known. */
  readonly addresses: readonly string[];
  /** What only this replica's cluster has, such as "3 commands"; null if there is nothing. */
  readonly acknowledged: string | null;
  /** Only if a majority has another history: a slot by which the two differ. */
  readonly forkedBy?: number;
  /** Only with `forkedBy`: the machine saves its state itself. */
  readonly isDurable?: boolean;
}

/** Why the replica has stopped, and does not start again. */
export class Ousted extends DataDirectoryError {
  readonly isForked: boolean;

  constructor(ousting: Ousting) {
    const words = ousting.forkedBy === undefined ? formedAgain(ousting) : forked(ousting.forkedBy);
    super(String(words));
    this.isForked = ousting.forkedBy !== undefined;
    withWords(this, words);
  }
}

function formedAgain({ addresses, acknowledged }: Ousting): Sentence {
  const where = addresses.length === 0 ? "" : ` (at ${addresses.join(", ")})`;
  const loss =
    acknowledged === null
      ? "It had acknowledged no writes"
      : `It had acknowledged ${acknowledged}, which that cluster does not have; this data directory keeps them`;
  return new Sentence([
    say`this ${REPLICA} formed a new cluster, but its cluster exists already${where}, so it has stopped serving. ${loss}. `,
    say`If its data directory was lost, ${advice("replaceOusted")}; without a majority there, restore from a ${REPLICA} that is left. `,
    say`If the new cluster is the one you want, stop the ${REPLICA}s of the old one for good, remove the file "${OUSTED_NAME}" from the data directory, and start again`,
  ]);
}

function forked(slot: number): Sentence {
  return new Sentence([
    say`a majority of the cluster has another history than this ${REPLICA} (they differ by slot ${slot}), as happens after going back to copies of disks, so it has stopped serving. `,
    say`Its data may have writes that the cluster lacks, and is kept. With discovery, it sets that aside and joins again at its next start, `,
    say`unless it has shards, or a storage or durable machine of your own: then move all its data away yourself, including the machine's state. `,
    say`With shards, do so only if all of them serve without it; otherwise restore a backup. `,
    say`Without discovery, ${advice("replaceOusted")}`,
  ]);
}

/** Returns null if there is no such file. A damaged one still keeps the replica stopped. */
export async function readOusting(disk: Disk): Promise<Ousting | null> {
  if (!(await disk.list()).includes(OUSTED_NAME)) return null;
  const text = decodeUtf8((await readIntact(disk, OUSTED_NAME)) ?? new Uint8Array(0));
  try {
    const ousting = JSON.parse(text ?? "") as Ousting | null;
    if (Array.isArray(ousting?.addresses)) return ousting;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  return { addresses: [], acknowledged: "an unknown number of writes" };
}

export function writeOusting(disk: Disk, ousting: Ousting): Promise<void> {
  return replaceFile(disk, OUSTED_NAME, encodeUtf8(`${JSON.stringify(ousting)}\n`));
}
