// How a member tells that its machines may hold two clusters, and what it says then (G13). Rule: silence is no proof
// that a cluster is gone.
import { shellWord } from "../../../base/shell-words.js";
import { fault, REPLICA, Sentence, say, type Words } from "../../faults/sentence.js";
import type { PeerInfo } from "../../wire/newcomer.js";
import { type KnownRival, RIVALS_NAME } from "./known-rivals.js";
import { type Asked, infoIn, named, peersIn } from "./trust.js";

/** Whether two running processes belong to different clusters. Those restored from one file have the same id. */
export function areRivals(a: PeerInfo, b: PeerInfo): boolean {
  const origins = [a.running?.origin, b.running?.origin];
  const haveOtherFounders = !origins.includes(undefined) && origins[0] !== origins[1];
  const shareOneId = a.running?.replica === b.running?.replica && a.diskId !== b.diskId;
  return a.clusterId !== b.clusterId || haveOtherFounders || shareOneId;
}

/**
 * One stale DNS answer puts a process of one site on the list of another, so one common address proves nothing, unless
 * a list has no other. A process need not list itself.
 */
export function sharesList(a: PeerInfo, b: PeerInfo): boolean {
  const ours = new Set([a.address, ...(a.listed ?? [])]);
  const common = new Set([b.address, ...(b.listed ?? [])].filter((address) => ours.has(address)));
  return common.size >= 2 || isPartOf(a, b) || isPartOf(b, a);
}

function isPartOf({ listed: part = [] }: PeerInfo, { listed: whole = [] }: PeerInfo): boolean {
  return part.length > 0 && part.every((address) => whole.includes(address));
}

export function rivalsText(rivals: readonly KnownRival[], other: KnownRival): Words {
  return fault(
    "WRONG_DIRECTORY",
    `${named(rivals)} and ${named([other])} have the same settings, but belong to different clusters: keep the cluster with `,
    say`the right data, and start the ${REPLICA}s of the other with empty data directories`,
  );
}

/** `dataDir` is empty if the program has storage of its own. */
export function knownRivalsText(rivals: readonly KnownRival[], own: KnownRival, dataDir: string): Words {
  const forget =
    dataDir === ""
      ? say`remove the file "${RIVALS_NAME}" from the storage of this ${REPLICA}`
      : `run this on the machine of ${own.name}: synod forget-rivals ${shellWord(dataDir)}`;
  return fault(
    "WRONG_DIRECTORY",
    rivalsText(rivals, own),
    say`, under their old names. If the other cluster is gone for good, and its data is not needed, ${forget}`,
  );
}

/** The listed addresses that have not answered with a card or a place, each with the reason. */
export function silentIn(asked: readonly Asked[]): string[] {
  return asked.flatMap(({ address, isListed, reply }) => {
    if (!isListed || "card" in reply || "place" in reply) return [];
    return [`${address} (${"silence" in reply ? reply.silence : reply.refusal})`];
  });
}

/** Why a restored member that is still alone cannot tell from this round that no machine has newer data; or null. */
export function doubtAfterRestore(asked: readonly Asked[], own: PeerInfo, size: number): Words | null {
  const isPeer = ({ token, diskId }: PeerInfo): boolean => token === own.token && diskId !== own.diskId;
  const listed = asked.flatMap((one) => (one.isListed && infoIn(one)) || []);
  const running = [...listed, ...peersIn(asked)].find((card) => isPeer(card) && card.running !== undefined);
  const answered = 1 + peersIn(asked).filter(isPeer).length;
  const silent = silentIn(asked);
  if (running !== undefined && sharesList(own, running)) return rivalsText([running], own);
  if (running !== undefined) {
    return new Sentence([
      say`this ${REPLICA} was restored or imported, and waits because its list for discovery leads to ${named([running])}, `,
      say`which runs in another cluster: correct the list, or empty that ${REPLICA} if it belongs here`,
    ]);
  }
  let doubt: Words;
  if (silent.length > 0) doubt = `there is no answer from ${silent.join(", ")}`;
  else if (answered < size)
    doubt = say`only ${answered} of ${size} ${REPLICA}s have answered, including this one`;
  else return null;
  return new Sentence(
    [
      say`this ${REPLICA} was restored or imported, and serves only once it knows that no other machine has newer data, but ${doubt}: `,
      say`start the other ${REPLICA}s. For a machine that is gone for good, start an empty ${REPLICA} in its place, `,
      "or restart this one with a shorter list for discovery and a smaller cluster size",
    ],
    "MEMBERS_MISSING",
  );
}
