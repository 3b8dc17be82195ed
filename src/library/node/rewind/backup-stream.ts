// Reads a backup of any form as a stream, so that its beginning can be looked at without fetching the rest.

import { assert } from "../../../base/assert.js";
import { concatBytes } from "../../../base/bytes.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import type { FirstSector, Frame } from "../../replica/snapshots/format.js";
import {
  decodeFirstSector,
  FORMAT,
  FrameRow,
  LAST,
  META,
  payloadOf,
  SECTOR,
} from "../../replica/snapshots/format.js";
import type { Chunks } from "../backup/destination.js";

export interface BackupStream {
  readonly slot: Slot;
  /** What the replica has saved beside the state. */
  readonly meta: Uint8Array;
  /** The beginning of the state, or all of a short one. */
  readonly head: Uint8Array;
  /** It can be read once, and throws `BadBackup` at any damage. */
  readonly state: Chunks;
}

/** `chunks` are those of the plain file, after which the server's trailer may follow. Rejects with `BadBackup`. */
export async function withBackupStream<T>(
  chunks: Chunks,
  place: string,
  use: (backup: BackupStream) => Promise<T>,
): Promise<T> {
  const frames = framesIn(chunks, place);
  try {
    const metaParts: Uint8Array[] = [];
    let next = await frames.next();
    for (; next.done !== true && next.value.kind === META; next = await frames.next())
      metaParts.push(payloadOf(next.value));
    assert(next.done !== true, "a backup has a frame after its metadata");
    const head = payloadOf(next.value);
    async function* state(): Chunks {
      yield head;
      for await (const frame of frames) yield payloadOf(frame);
    }
    return await use({ slot: next.value.slot, meta: concatBytes(metaParts), head, state: state() });
  } finally {
    await frames.return(undefined);
  }
}

async function* framesIn(chunks: Chunks, place: string): AsyncGenerator<Frame & { readonly slot: Slot }> {
  const row = new FrameRow();
  let first: FirstSector | null = null;
  let waiting: Uint8Array = new Uint8Array(0);
  for await (const chunk of chunks) {
    waiting = concatBytes([waiting, chunk]);
    if (first === null) {
      if (waiting.length < SECTOR) continue;
      first = decodeFirstSector(waiting.subarray(0, SECTOR));
      if (first?.format !== FORMAT) break;
      waiting = waiting.subarray(SECTOR);
    }
    let frame = row.take(waiting);
    for (; frame && (frame.kind !== LAST || row.isAt(first)); frame = row.take(waiting)) {
      yield { ...frame, slot: first.slot };
      if (frame.kind === LAST) return;
      waiting = waiting.subarray(frame.raw.length);
    }
    if (frame !== undefined) break;
  }
  throw new BadBackup(`${place} is damaged, or is not a backup of this version of Synod: use another one`);
}
