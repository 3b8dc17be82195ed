// A database that is opened without the options of a cluster has one replica, and no port. Options never change the
// members of a cluster that exists, so a start that tries this is refused: it would serve alone, or wait for good.

import { DataDirectoryError } from "../../library/for-products/errors.js";
import {
  NODE_PLATFORM,
  type Platform,
  type ReplicaNetwork,
  type ReplicaOptions,
} from "../../library/for-products/replicas.js";
import { readStored, type StoredIdentity } from "../../library/for-products/storage.js";

type Options = Omit<ReplicaOptions<never>, "machine">;

/** With any of these, a missing `members` is a mistake, and each process would silently get a database of its own. */
export const OF_CLUSTERS = [
  "id",
  "members",
  "join",
  "discover",
  "address",
  "listen",
  "network",
  "tls",
  "secret",
] as const;
const NO_ADDRESS = "127.0.0.1:0";
const NO_NETWORK: ReplicaNetwork = {
  async open() {},
  connect() {},
  disconnect() {},
  send() {},
  async close() {},
};
const TO_GROW =
  "open it with id: 1 and only its own address in members, call addMember({ address }) for each new replica, and start that with the options join and address";

export const LONE_OPTIONS: Options = { id: 1, members: { 1: NO_ADDRESS }, network: NO_NETWORK };

export function isLone(options: Options): boolean {
  return OF_CLUSTERS.every((name) => options[name] === undefined);
}

export async function refuseMember(): Promise<never> {
  throw new TypeError(`this database has no port for other replicas: ${TO_GROW}`);
}

/** Compares the options with the directory once that is locked, and before they are saved in it. */
export function platformCheckingMembers(options: Options): Platform {
  return {
    ...NODE_PLATFORM,
    storage: (place) => (prepare) =>
      NODE_PLATFORM.storage(place)(async (disk, findNested) => {
        const prepared = await prepare(disk, findNested);
        checkMembers(options, await readStored(disk));
        return prepared;
      }),
  };
}

function checkMembers(options: Options, { identity, genesis }: StoredIdentity): void {
  if (genesis === null || identity?.cluster === undefined) return;
  const { members } = identity.cluster;
  if (isLone(options) && members.length > 1)
    throw new DataDirectoryError(
      `${options.dataDir} belongs to a cluster of ${members.length} replicas: open it with the options that it had there. For a database with one replica, restore a backup into a new dataDir`,
    );
  const wasLone = members.length === 1 && members[0]!.address === NO_ADDRESS;
  // With `discover`, the new replicas ask to be added.
  const namesOthers = options.join !== undefined || Object.keys(options.members ?? {}).length > 1;
  if (wasLone && namesOthers)
    throw new DataDirectoryError(
      `${options.dataDir} has a database with one replica, and the options members and join cannot add others: ${TO_GROW}. Or give every replica a new dataDir, and a backup in the option restore`,
    );
}
