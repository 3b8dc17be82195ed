// Says while all is well that the disk has no room for another copy of the database. A replica needs that to catch up
// after a long absence, and to help another do so.
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { formatSize } from "../../base/byte-size.js";
import { lacksDescriptors } from "../../base/no-descriptors.js";
import { pause } from "../../library/for-products/replicas.js";
import { pagesFolder } from "../blocks/files/node-disk.js";
import { type PageReplica, storeOf } from "./pages/machine.js";
import type { Context } from "./sessions/context.js";

const LOOK_MS = 1000;
/** For the part of a snapshot that is being installed, and for checksums. */
const COPY_FACTOR = 1.05;
/** Copies that go away by themselves. Otherwise every backup would raise the alarm. */
const PASSING = /^(?:snapshot-\d+(?:\.new|\.part)?|scratch-backup)$/;

/** Runs until the replica stops. */
export async function watchRoom(
  replica: PageReplica,
  context: Pick<Context, "alarms" | "raiseAlarm">,
  dataDir: string,
): Promise<void> {
  let alarm = "";
  for (await pause(replica, LOOK_MS); replica.isOpen; await pause(replica, LOOK_MS)) {
    const store = replica.isReadable ? storeOf(replica) : null;
    if (store === null) continue;
    const isRaised = context.alarms.has(alarm);
    const { spareBytes } = store.sizes;
    const enough = Math.ceil(COPY_FACTOR * store.state.current.size) + 2 * spareBytes;
    // The log grows and shrinks, which must not make the alarm come and go.
    const missing = enough - (isRaised ? 0 : spareBytes) - store.room();
    const isShort = missing > 0 && replica.members().length > 1 && missing > (await passingBytes(dataDir));
    context.alarms.delete(alarm);
    if (!isShort) continue;
    alarm = `the disk has no room for another copy of the database, which this replica needs to catch up after a long absence, or to help a peer do so: keep ${formatSize(enough)} free in ${dataDir}`;
    if (isRaised) context.alarms.add(alarm);
    else context.raiseAlarm(alarm);
  }
}

async function passingBytes(dataDir: string): Promise<number> {
  let bytes = 0;
  try {
    for (const folder of [dataDir, pagesFolder(dataDir)])
      for (const name of await readdir(folder))
        if (PASSING.test(name)) bytes += await sizeOf(join(folder, name));
  } catch (error) {
    // The room is short, and the next look will tell whether that passes by itself.
    if (!lacksDescriptors(error)) throw error;
  }
  return bytes;
}

async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
}
