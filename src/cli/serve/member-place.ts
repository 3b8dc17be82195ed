// Who a member is when it starts: the options of `createReplica` that say so. Rule: once its cluster is formed, its
// data directory knows, whatever became of the other members that the settings list.
import { hostPortText } from "../../base/host-port.js";
import type { ReplicaOptions } from "../../library/create-replica.js";
import { memberMayHaveTakenPart, numberedIn } from "../../library/node/directory/whose-directory.js";
import { othersOf } from "./lost-disk.js";
import type { ServePlan } from "./serve-plan.js";

type IdentityOptions = Pick<
  ReplicaOptions<never>,
  "id" | "members" | "names" | "witness" | "join" | "discover" | "address" | "name"
>;

/** Rejects with `DataDirectoryError`. */
export async function placeIn(plan: ServePlan): Promise<IdentityOptions> {
  const { dataDir, name, token, members, witness, isExisting } = plan;
  const given = members.map((member) => ({ name: member.name, address: hostPortText(member.peerUrl) }));
  if (plan.discover !== undefined) return { discover: plan.discover, ...given[0]! };
  const found = await numberedIn(dataDir, { name, token, members: given });
  const join = othersOf(plan);
  const mayJoin = isExisting && join.length > 0;
  if (mayJoin && !(found.isFormed && (await memberMayHaveTakenPart(dataDir)))) {
    return { join, ...given.find((member) => member.name === name)! };
  }
  return {
    witness: found.isFormed ? undefined : found.members.find((member) => member.name === witness)?.id,
    id: found.replica,
    members: Object.fromEntries(found.members.map(({ id, address }) => [id, address])),
    names: Object.fromEntries(found.members.flatMap(({ id, name: known }) => (known ? [[id, known]] : []))),
  };
}
