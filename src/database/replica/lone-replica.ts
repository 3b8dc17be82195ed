// A database that is opened without the options of a cluster has one replica, and no port. Options never change the
// members of a cluster that exists, so a start that tries this is refused: it would serve alone, or wait for good.

import { DataDirectoryError } from "../../library/for-products/errors.js";
import type { Platform, ReplicaNetwork } from "../../library/for-products/replicas.js";
import { readStored, type StoredIdentity } from "../../library/for-products/storage.js";
import { HOW_TO_GROW, NO_ADDRESS, type Setup } from "../border/setup.js";

export const NO_NETWORK: ReplicaNetwork = {
  async open() {},
  connect() {},
  disconnect() {},
  send() {},
  async close() {},
};

/** Compares the options with the directory once that is locked, and before they are saved in it. */
export function platformCheckingMembers(platform: Platform, setup: Setup): Platform {
  return {
    ...platform,
    storage: (place) => (prepare, wait) =>
      platform.storage(place)(async (disk, findNested) => {
        const prepared = await prepare(disk, findNested);
        checkMembers(setup, await readStored(disk));
        return prepared;
      }, wait),
  };
}

function checkMembers({ replica: options, isLone }: Setup, { identity, genesis }: StoredIdentity): void {
  if (genesis === null || identity?.cluster === undefined) return;
  const { members } = identity.cluster;
  if (isLone && members.length > 1)
    throw new DataDirectoryError(
      `${options.dataDir} belongs to a cluster of ${members.length} replicas: open it with the options that it had there. For a database with one replica, restore a backup into a new dataDir`,
    );
  const wasLone = members.length === 1 && members[0]!.address === NO_ADDRESS;
  // With `discover`, the new replicas ask to be added.
  const namesOthers = options.join !== null || options.members.length > 1;
  if (wasLone && namesOthers)
    throw new DataDirectoryError(
      `${options.dataDir} has a database with one replica, and the members and join options cannot add others: ${HOW_TO_GROW}. Or give every replica a new dataDir, and a backup in the restore option`,
    );
}
