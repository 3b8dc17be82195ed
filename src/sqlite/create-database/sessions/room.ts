// To apply an entry without foreign keys, each replica copies its database, and stops if it lacks the space.
// Rule: such an entry is proposed only if all replicas that answer have the room.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { isBusy } from "../../../library/for-products/errors.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import type { DatabaseMachine } from "../machine/machine.js";
import type { DatabaseReplica } from "./access.js";

export function answerAboutRoom(replica: DatabaseReplica): void {
  replica.answerQuestions(async () => {
    const room = (replica.machine as DatabaseMachine).durable.room();
    const writer = ByteWriter.forShort();
    writer.varint(Math.min(room, Number.MAX_SAFE_INTEGER));
    return writer.take();
  }, SqlTopic.room);
}

/** Rejects with `SQLITE_FULL` if a replica has fewer `bytes`. */
export async function checkRoom(replica: DatabaseReplica, bytes: number): Promise<void> {
  const check = async (member: number): Promise<void> => {
    const missing = bytes - (await roomOf(replica, member));
    if (missing <= 0) return;
    throw new SqlError(
      "SQLITE_FULL",
      `a transaction without foreign keys needs a copy of the database on each replica: free ${Math.ceil(missing / 2 ** 20)} MiB on replica ${member}`,
    );
  };
  const holders = replica.members().filter(({ isWitness, goal }) => !isWitness && goal !== "gone");
  const isLinked = (id: number): boolean =>
    id === replica.options.id || replica.status().connected.includes(id);
  // A long trial may have cost this replica its links.
  await replica.catchUp();
  await Promise.all(
    holders
      .map(({ id }) => id)
      .filter(isLinked)
      .map(check),
  );
}

async function roomOf(replica: DatabaseReplica, member: number): Promise<number> {
  try {
    return new ByteReader(await replica.askMember(member, SqlTopic.room, new Uint8Array(0))).varint();
  } catch (error) {
    if (!isBusy(error)) throw error;
    return Number.POSITIVE_INFINITY;
  }
}
