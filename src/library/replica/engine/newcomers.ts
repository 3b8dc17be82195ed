// Answers a new member that asks for its place in the cluster: the id that was reserved for its address.
import { hostPortText, parseHostPort } from "../../../base/host-port.js";
import { type ClusterMember, encodeGenesis, type Genesis } from "../../../paxos/cluster/genesis.js";
import type { Member, Roster } from "../../../paxos/cluster/roster.js";
import type { Answer, Inquiry } from "../../wire/newcomer.js";
import { completed } from "../members/member-status.js";

/** What a replica knows about its cluster. */
export interface KnownCluster {
  readonly clusterId: string;
  /** Null until the cluster is formed. */
  readonly genesis: Genesis | null;
  readonly roster: Roster | null;
  /** The members in the settings of this replica. The first ones may not have told their addresses yet. */
  readonly settings: readonly ClusterMember[];
}

export function answerTo({ address, diskId }: Inquiry, known: KnownCluster): Answer {
  const { clusterId, genesis, roster, settings } = known;
  if (genesis === null || roster === null) {
    return { refusal: "this member is waiting for the first start of its cluster to be complete" };
  }
  const wanted = normal(address);
  const all = roster.members
    .map((member) => completed(member, settings))
    .map((member) => ({ member, places: placesOf(member) }));
  const there = all.filter(({ places }) => places.includes(wanted)).map(({ member }) => member);
  const own = roster.members.find((member) => member.diskId !== undefined && member.diskId === diskId);
  const reserved = there.findLast(isAwaited) ?? own;
  if (reserved === undefined) return { refusal: refusalOf(address, there.at(-1), roster), isFinal: true };
  const members = all.flatMap(({ member, places: [place] }): ClusterMember[] => {
    const { id, name } = member;
    if (id === reserved.id) return [{ id, address, ...(name === undefined ? {} : { name }) }];
    // The member that it replaces may have had the same address.
    if (place === undefined || place === wanted) return [];
    return [{ id, address: place, ...(name === undefined ? {} : { name }) }];
  });
  const { id: replica, isWitness = false } = reserved;
  return { place: { replica, clusterId, genesis: encodeGenesis(genesis), members, isWitness } };
}

/** Whether the member was added, but has never started. */
function isAwaited({ diskId, goal }: Member): boolean {
  return diskId === undefined && goal !== "gone";
}

function refusalOf(address: string, there: Member | undefined, roster: Roster): string {
  if (there !== undefined && there.diskId !== undefined) {
    return (
      `member ${there.id} at ${address} has started before, with another data directory: start it with that one; if it ` +
      `is lost, replace the member (synod member replace ${there.name ?? "ID"}), and try again`
    );
  }
  const awaited = roster.members.filter(isAwaited).map((member) => `${member.id} at ${member.address}`);
  const hint = awaited.length === 0 ? "" : `. Added, but not started yet: member ${awaited.join(", ")}`;
  return `no member with the address ${address} was added: add it first (synod member add NAME --peer-urls=http://${address})${hint}`;
}

/** The addresses at which a member can be reached, the preferred one first. */
function placesOf({ address, peerUrls = [] }: Member): string[] {
  const urls = peerUrls.map((url) => url.replace(/^\w+:\/\//, ""));
  return [...(address === undefined ? [] : [address]), ...urls].map(normal);
}

function normal(address: string): string {
  const place = parseHostPort(address);
  return place === null ? address : hostPortText({ ...place, host: place.host.toLowerCase() });
}
