// Refuses a transaction that does not fit, before it is proposed. Once it is chosen, a replica must save it, and can
// only wait for space. A small transaction asks this replica's disk, and a large one also those of a majority (rule 6).
import { formatSize } from "../../../../base/byte-size.js";
import { ByteReader, ByteWriter } from "../../../../base/bytes.js";
import { isBusy, NoSpace } from "../../../../library/for-products/errors.js";
import { SqlTopic } from "../../../../sql/writers/topics.js";
import { BLOCK_BYTES } from "../../../blocks/blocks.js";
import type { Changes } from "../../../blocks/changes/overlay.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import { type PageReplica, storeOf } from "../machine.js";

/** It is 0 for a small transaction that does not grow the file, so deletes work on a full disk. */
export function roomNeeded({ base, size, blocks, first }: Changes, sizes: PageSizes): number {
  const growth = size > base.size ? size - base.size + sizes.spareBytes : 0;
  const staged = first.isLast ? 0 : blocks * BLOCK_BYTES;
  // The log has the pieces too, until they are saved.
  return growth + staged + Math.min(staged, sizes.mostUnsavedBytes);
}

function ownRoom(replica: PageReplica): number {
  const room = replica.withState(() => storeOf(replica)?.room() ?? 0);
  return Math.max(0, Math.min(room, Number.MAX_SAFE_INTEGER));
}

export function answerAboutRoom(replica: PageReplica): void {
  replica.answerQuestions(async () => {
    const writer = ByteWriter.forShort();
    writer.varint(ownRoom(replica));
    return writer.take();
  }, SqlTopic.room);
}

/** Throws `NoSpace`. */
export function checkOwnRoom(replica: PageReplica, bytes: number): void {
  const missing = bytes - ownRoom(replica);
  if (missing > 0) throw lackOn(replica.options.id, missing);
}

/** Rejects with `NoSpace` if a voter lacks the room, and no majority has it. Mere silence is left to the proposal. */
export function checkRoomOfMajority(replica: PageReplica, bytes: number): Promise<void> {
  const { connected, id: self } = replica.status();
  const voters = replica.members().filter(({ id }) => replica.voters.includes(id));
  const holders = voters.filter(({ isWitness }) => !isWitness);
  // A witness stands in for a replica that is full, as it does for one that is down (W2).
  const witnesses = voters.filter(({ id, isWitness }) => isWitness && connected.includes(id)).length;
  return new Promise((resolve, reject) => {
    let roomy = 0;
    let refusal: NoSpace | null = null;
    const ask = async (id: number): Promise<void> => {
      const room = id === self || connected.includes(id) ? await roomOf(replica, id) : null;
      if (room === null) return;
      if (room < bytes) refusal = lackOn(id, bytes - room);
      else roomy += 1;
      if (2 * (roomy + witnesses) > voters.length) resolve();
    };
    Promise.all(holders.map(({ id }) => ask(id))).then(
      () => (refusal === null ? resolve() : reject(refusal)),
      reject,
    );
  });
}

async function roomOf(replica: PageReplica, member: number): Promise<number | null> {
  try {
    return new ByteReader(await replica.askMember(member, SqlTopic.room, new Uint8Array(0))).varint();
  } catch (error) {
    if (isBusy(error)) return null;
    throw error;
  }
}

function lackOn(member: number, missing: number): NoSpace {
  return new NoSpace(
    `the disk of replica ${member} is too full for this transaction: free ${formatSize(missing)} there, or delete rows in small transactions`,
  );
}
