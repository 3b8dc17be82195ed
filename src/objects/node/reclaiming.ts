// Gives the space of deleted rows back to the disk. Commits do some of that, but a copy that is idle or full has none.
import { pause } from "../../library/for-products/replicas.js";
import type { Group } from "./group.js";

const LOOK_MS = 1000;
/** A step blocks the thread, so others get their turn in between. */
const STEP_MS = 50;

/** Resolves when the replica is closed. */
export async function reclaimSpace(group: Group): Promise<void> {
  const { replica } = group;
  while (replica.isOpen) {
    const hasWorked = group.look((objects) => objects.reclaim(replica.lackOfSpace !== null));
    await pause(replica, hasWorked ? STEP_MS : LOOK_MS);
  }
}
