// What a member without a place does next, given the cards of the others (G5 to G7). Rule: it joins a cluster if it has
// ever seen one. Otherwise it pledges its disk to one genesis, and only if everybody who is listed has answered.

import { PREVIOUS_VERSION } from "../../../base/protocol-versions.js";
import {
  decodeGenesis,
  defaultConfig,
  encodeGenesis,
  genesisIdOf,
  makeGenesis,
} from "../../../paxos/cluster/genesis.js";
import { REPLICA, Sentence, say, type Words } from "../../faults/sentence.js";
import { skippedReleaseText } from "../../wire/handshake.js";
import type { Assignment, PeerInfo, Pledge } from "../../wire/newcomer.js";
import { plainToken, shardsDifference } from "../../wire/shard-option.js";
import { newestAssignment } from "../startup/asking.js";
import { areRivals, rivalsText, silentIn } from "./second-cluster.js";
import type { DiscoverySettings } from "./settings.js";
import { type Asked, type Asker, infoIn, named, peersIn } from "./trust.js";

export type Step =
  | { readonly kind: "assigned" | "pledge"; readonly assignment: Assignment }
  /** `enters`: meanwhile it asks the leader of this cluster for a place. */
  | { readonly kind: "wait"; readonly reason: Words; readonly enters?: string };

export interface View {
  readonly settings: DiscoverySettings;
  readonly own: PeerInfo;
  readonly asked: readonly Asked[];
  /** Whether the members of an existing cluster have had time to find this one. */
  readonly hasWaited: boolean;
  /** A member with its name that was running at the same time. So this one is not that member without its disk. */
  readonly twin: PeerInfo | undefined;
}

/** One of the members of a pledge. */
interface Founder {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly diskId: string;
  /** `lost`: a member with its name has another disk. `missing`: it is down, or has not pledged to this genesis. */
  readonly state: "pledged" | "lost" | "missing";
}

const MAJORITY_LOST = new Sentence([
  say`Only if a majority of its disks is lost for good: stop all ${REPLICA}s, restore a backup on one, and start the others `,
  "with empty data directories, as Synod's docs/restore.md describes",
]);

/** Lists that overlap are enough to form a cluster together, but not to join one. */
export function askerOf({ address, diskId, pledge }: PeerInfo): Asker {
  return {
    address,
    diskId,
    expects: ({ reply: { sender } }) => sender === undefined || sender.clusterId === pledge?.clusterId,
  };
}

export function nextStep(view: View): Step {
  const { own, asked } = view;
  const trusted = asked.filter(({ standing }) => standing === "trusted");
  const oldRelease = releaseObstacle(trusted);
  if (oldRelease !== null) return wait(oldRelease);
  const assignment = newestAssignment(trusted.map(({ reply }) => reply));
  if (assignment !== undefined) return { kind: "assigned", assignment };
  const all = peersIn(asked).filter(({ diskId }) => diskId !== own.diskId);
  const others = all.filter(({ token }) => token === own.token);
  const running = others.filter((card) => card.running !== undefined);
  if (view.twin !== undefined) {
    return wait(
      say`${named([view.twin])} has the name of this ${REPLICA}: choose another one. To take its place instead, stop it, and `,
      say`then restart this ${REPLICA}`,
    );
  }
  const otherShards = shardsObstacle(own, all);
  if (otherShards !== null) return wait(otherShards);
  if (running.length > 0) return entering(running);
  const obstacle = clusterSign(view, all);
  if (obstacle !== null) return wait(obstacle);
  if (own.pledge !== undefined) return completing(own.pledge, own, others);
  const silence = silenceIn(asked);
  if (silence !== null) return wait(silence);
  if (!view.hasWaited) return wait(say`looking for the other ${REPLICA}s`);
  return others.some(({ pledge }) => pledge !== undefined) ? following(own, others) : proposing(view, others);
}

/** The leader of such a cluster would give this member a place, perhaps that of another, and then get no link (V8). */
function releaseObstacle(trusted: readonly Asked[]): Words | null {
  for (const { address, reply } of trusted) {
    const version = reply.sender?.knownVersion ?? PREVIOUS_VERSION;
    if (version < PREVIOUS_VERSION)
      return say`cannot join the ${REPLICA} at ${address}: ${skippedReleaseText(version)}`;
  }
  return null;
}

/** A member does not even ask for a place while its option `shards` differs, because it might replace another (H13). */
function shardsObstacle(own: PeerInfo, all: readonly PeerInfo[]): string | null {
  const peers = all.filter(({ token }) => plainToken(token) === plainToken(own.token));
  const running = peers.filter((card) => card.running !== undefined);
  // Once there is a cluster, another new member with a wrong option must not hold this one up.
  for (const card of running.length > 0 ? running : peers) {
    const difference = shardsDifference(card, own);
    if (difference !== null) return `${named([card])} has ${difference}: give all nodes the same`;
  }
  return null;
}

function entering(running: readonly PeerInfo[]): Step {
  const clusterId = running[0]!.clusterId!;
  for (const card of running) {
    const rival = running.find(
      (other) => other !== card && (areRivals(card, other) || isCopyOf(card, other)),
    );
    if (rival !== undefined) return wait(rivalsText([card], rival));
  }
  const leader = running.find((card) => card.running!.leader === card.running!.replica);
  const cluster = `cluster ${clusterId}, of ${named(running)},`;
  let reason: Words = say`${cluster} has no leader that could admit this ${REPLICA}: start its other ${REPLICA}s. ${MAJORITY_LOST}`;
  // A restored member says why it does not lead yet (G13).
  const holder = running.find((card) => card.running!.refusal !== undefined);
  if (leader !== undefined)
    reason = `waiting to be admitted: ${leader.running!.refusal ?? "the leader was asked"}`;
  else if (holder !== undefined)
    reason = `waiting for ${named([holder])}, which says: ${holder.running!.refusal}`;
  else if (running.some((card) => card.running!.leader !== 0))
    reason = say`${cluster} has a leader that does not answer: check the network, and that all ${REPLICA}s use discovery`;
  return { kind: "wait", reason, enters: clusterId };
}

function isCopyOf(a: PeerInfo, b: PeerInfo): boolean {
  return a.diskId === b.diskId;
}

export function unlistedText(peers: readonly PeerInfo[]): Words {
  return new Sentence([
    say`the list for discovery does not name ${named(peers)}, so this ${REPLICA} keeps away: add that machine to the list `,
    "if it belongs here; if it runs another cluster or a copy, give the two clusters lists without a common address",
  ]);
}

/** Why there may be a cluster although none of its members answers with a card; null if nothing says so. */
function clusterSign({ own, asked }: View, others: readonly PeerInfo[]): Words | null {
  for (const { address, reply } of asked) {
    if ("refusal" in reply && reply.isFinal === true)
      return say`the ${REPLICA} at ${address} has a cluster, but does not use discovery: ${reply.refusal}`;
  }
  const unlisted = asked
    .flatMap((one) => (one.standing === "doubtful" && infoIn(one)) || [])
    .filter(({ token }) => token === own.token);
  if (unlisted.length > 0) return unlistedText(unlisted);
  const knowsAnother = ({ clusterId }: PeerInfo) =>
    clusterId !== undefined && clusterId !== own.pledge?.clusterId;
  const knower = [own, ...others].find((card) => card.token === own.token && knowsAnother(card));
  if (knower !== undefined) {
    return new Sentence([
      say`cluster ${knower.clusterId!} exists, but none of its ${REPLICA}s answers: start them. ${MAJORITY_LOST}. To begin a `,
      say`new, empty cluster instead, stop all ${REPLICA}s and start them with empty data directories`,
    ]);
  }
  const foreign = others.filter(({ token }) => token !== own.token);
  if (foreign.length === 0) return null;
  return say`the cluster token of ${named(foreign)} differs: give all ${REPLICA}s the same one, and list no ${REPLICA}s of other clusters`;
}

/** Whoever is listed and does not answer may be the last one with the data of a cluster. */
function silenceIn(asked: readonly Asked[]): Words | null {
  const silent = silentIn(asked);
  if (silent.length === 0) return null;
  return new Sentence([
    `waiting for an answer from ${silent.join(", ")}: a new cluster is formed only when every listed address has `,
    say`answered, because any of them may have the data of an existing one. Start the ${REPLICA} there, or correct its settings; `,
    "take it off the list only if it has no data",
  ]);
}

/** The first in the order of names proposes the genesis, by being the first to pledge. */
function proposing({ own, settings }: View, others: readonly PeerInfo[]): Step {
  const { token, size, quorum, witness } = settings;
  const differing = others.find(({ plan }) => plan !== own.plan);
  if (differing !== undefined)
    return wait(
      say`${named([differing])} has ${String(differing.plan)}, but this ${REPLICA} has ${String(own.plan)}: give all the same`,
    );
  const all = [own, ...others].sort(byName);
  const twin = all.find(({ name }, i) => name === all[i + 1]?.name);
  if (twin !== undefined)
    return wait(
      `${named(all.filter(({ name }) => name === twin.name))} have the same name: give each its own`,
    );
  const witnesses = all.filter(({ name }) => name === witness);
  if (witness !== undefined && witnesses.length === 0) return wait(`waiting for the witness, ${witness}`);
  if (all.length < size) return wait(say`${all.length} of ${size} first ${REPLICA}s have met: ${named(all)}`);
  const founders = [...new Set([...witnesses, ...all])].slice(0, size).sort(byName);
  if (founders[0] !== own) return wait(`waiting for ${named([founders[0]!])} to form the cluster`);
  const members = founders.map(({ name, address }, i) => ({ id: i + 1, name, address }));
  const config = defaultConfig(token, members, quorum, members.find(({ name }) => name === witness)?.id);
  const disks = new Map(founders.map(({ diskId }, i) => [i + 1, diskId]));
  const genesis = encodeGenesis(makeGenesis(config, disks));
  return founding("pledge", { clusterId: genesisIdOf(genesis), genesis, members }, own);
}

/** Founders pledge in the order of their names, so that two proposals cannot wait for each other. */
function following(own: PeerInfo, others: readonly PeerInfo[]): Step {
  const pledged = others.filter(({ pledge }) => pledge !== undefined);
  for (const { pledge } of pledged) {
    const founders = foundersOf(pledge!, [own, ...others]);
    const next = founders.find(({ state }) => state === "missing");
    if (next?.diskId === own.diskId) return founding("pledge", pledge!, own);
  }
  return wait(`a cluster is being formed by ${named(pledged)}`);
}

function completing(pledge: Pledge, own: PeerInfo, others: readonly PeerInfo[]): Step {
  const founders = foundersOf(pledge, [own, ...others]);
  const those = (state: Founder["state"]) => founders.filter((founder) => founder.state === state);
  if (2 * those("lost").length >= founders.length) {
    return wait(
      say`the data of ${named(those("lost"))} was lost while the cluster was being formed: stop all ${REPLICA}s, and start `,
      "them with empty data directories",
    );
  }
  if (those("missing").length > 0) {
    return wait(
      say`waiting for ${named(those("missing"))} to confirm the new cluster. If a first ${REPLICA} is gone for good, start `,
      "another one with its name",
    );
  }
  const members = founders.map(({ id, name, address }) => ({ id, name, address }));
  return founding("assigned", { ...pledge, members }, own);
}

/** Takes the place that the genesis has for this member's disk. */
function founding(kind: "assigned" | "pledge", { clusterId, genesis, members }: Pledge, own: PeerInfo): Step {
  const decoded = decodeGenesis(genesis)!;
  const replica = decoded.members.find(({ diskId }) => diskId === own.diskId)!.id;
  return {
    kind,
    assignment: { replica, clusterId, genesis, members, isWitness: replica === decoded.witness },
  };
}

/** With their present addresses. */
function foundersOf({ clusterId, genesis, members }: Pledge, cards: readonly PeerInfo[]): Founder[] {
  return decodeGenesis(genesis)!.members.map(({ id, diskId }) => {
    const { name = "", address = "" } = members.find((member) => member.id === id) ?? {};
    const card = cards.find((one) => one.diskId === diskId);
    let state: Founder["state"] = card?.pledge?.clusterId === clusterId ? "pledged" : "missing";
    if (card === undefined && cards.some((one) => one.name === name)) state = "lost";
    return { id, name, address: card?.address ?? address, diskId, state };
  });
}

/** The settings for a new cluster in words. Its first members must agree on them. */
export function planOf({ size, quorum, witness }: DiscoverySettings): string {
  const sizes = quorum === "majority" ? "" : `, quorums of ${quorum.accept} and ${quorum.prepare}`;
  return `a cluster size of ${size}${sizes}${witness === undefined ? "" : `, the witness ${witness}`}`;
}

function byName(a: PeerInfo, b: PeerInfo): number {
  return a.name < b.name ? -1 : Number(a.name > b.name);
}

function wait(...words: readonly Words[]): Step {
  return { kind: "wait", reason: new Sentence(words) };
}
