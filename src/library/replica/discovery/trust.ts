// Which of the processes that have answered are among this member's machines (G10). Copies of a cluster's disks have
// its ids, secret and token, and remember its addresses. Only the list in the settings tells the two apart.
import type { PeerInfo, Reply } from "../../wire/newcomer.js";

export interface Answered {
  readonly address: string;
  readonly reply: Reply;
}

export interface Asked extends Answered {
  /** Whether the settings list it. Otherwise it has called, or is remembered, or another member has mentioned it. */
  readonly isListed: boolean;
  /** `doubtful`: its list overlaps this member's, or it does not tell it. */
  readonly standing: "trusted" | "doubtful" | "foreign";
}

export interface Asker {
  readonly address: string;
  readonly diskId: string;
  /** The runs that it is connected to. Missing while it has no cluster. */
  linked?(): readonly number[];
  /** Whether a doubtful process is trusted. Fixed lists lack later members, and may have only one address. */
  expects(answered: Answered): boolean;
}

export function infoIn({ reply }: Answered): PeerInfo | undefined {
  return "card" in reply ? reply.card : undefined;
}

export function judge(answers: readonly Answered[], listed: readonly string[], asker: Asker): Asked[] {
  const isListed = ({ address }: Answered): boolean => listed.includes(address);
  const aliases = answers.filter((one) => isListed(one) && infoIn(one)?.diskId === asker.diskId);
  const own = [asker.address, ...aliases.map(({ address }) => address)];
  const scope = new Set([asker.address, ...listed]);
  // Runs, because an address may be another machine's by now.
  const vouched = new Set<number | undefined>(asker.linked?.());
  const standingOf = (one: Answered): Asked["standing"] => {
    const info = infoIn(one);
    if (info?.running?.isCopy === true) return "foreign";
    if (vouched.has(one.reply.sender?.run)) return "trusted";
    const theirs = info?.listed;
    if (theirs !== undefined && areSame(theirs, listed) && (isListed(one) || aliases.length > 0))
      return "trusted";
    if (isListed(one)) {
      // DNS may still give an address that has gone to another cluster. A new member has nothing else to go by.
      if (asker.linked === undefined || (theirs?.some((address) => own.includes(address)) ?? true))
        return "trusted";
    } else if (theirs !== undefined && ![info!.address, ...theirs].some((address) => scope.has(address)))
      return "foreign";
    return asker.expects(one) ? "trusted" : "doubtful";
  };
  for (let known = -1; known < scope.size + vouched.size;) {
    known = scope.size + vouched.size;
    for (const info of answers.flatMap((one) => (standingOf(one) === "trusted" && infoIn(one)) || [])) {
      if (info.running !== undefined) for (const peer of info.running.linked ?? []) vouched.add(peer);
      else for (const address of [info.address, ...(info.listed ?? [])]) scope.add(address);
    }
  }
  return answers.map((one) => ({ ...one, isListed: isListed(one), standing: standingOf(one) }));
}

/** The trusted ones, each process once: it may answer at several addresses. */
export function peersIn(asked: readonly Asked[]): PeerInfo[] {
  const peers = new Map<number | string, PeerInfo>();
  for (const one of asked) {
    const info = infoIn(one);
    if (info !== undefined && one.standing === "trusted")
      peers.set(one.reply.sender?.run ?? info.diskId, info);
  }
  return [...peers.values()];
}

export function named(members: readonly { readonly name: string; readonly address: string }[]): string {
  return members.map(({ name, address }) => `${name} (${address})`).join(", ");
}

function areSame(a: readonly string[], b: readonly string[]): boolean {
  return a.every((address) => b.includes(address)) && b.every((address) => a.includes(address));
}
