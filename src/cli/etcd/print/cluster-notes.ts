// What etcdctl's rows have no column for: the witness and the quorum sizes.
import type { Member, MemberListResponse } from "../../../transport/proto/gen/rpc.js";
import type { Format } from "./formats.js";

/** Also for a member that has not started yet. Empty if it has none. */
export function nameOf({ name, reservedName = "" }: Member): string {
  return name || reservedName;
}

export function labelOf(member: Member): string {
  return nameOf(member) || member.ID.toString(16);
}

export interface Quorums {
  readonly accept: number;
  readonly prepare: number;
  readonly voters: number;
}

/** Null if the server does not report them: etcd, or Synod before 0.3.0. */
export function quorumsIn({ members, acceptQuorum, prepareQuorum }: MemberListResponse): Quorums | null {
  if (acceptQuorum === undefined || prepareQuorum === undefined) return null;
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  return { accept: acceptQuorum, prepare: prepareQuorum, voters };
}

export function areMajorities({ accept, prepare, voters }: Quorums): boolean {
  return [accept, prepare].every((size) => size === Math.floor(voters / 2) + 1);
}

/**
 * For standard error, because scripts parse the rows. Some of them read both streams, so in the simple format they get
 * notes only about a cluster that etcd could not have. JSON and fields have all this themselves.
 */
export function clusterNotes(list: MemberListResponse, format: Format, isTerminal: boolean): string[] {
  const quorums = quorumsIn(list);
  if (quorums === null || format === "json" || format === "fields") return [];
  const witnesses = list.members.filter(({ isWitness }) => isWitness);
  if (format === "simple" && !isTerminal && witnesses.length === 0 && areMajorities(quorums)) return [];
  const { accept, prepare, voters } = quorums;
  return [
    ...witnesses.map((witness) => `Witness: ${labelOf(witness)} (${stateOf(witness)}) serves no clients\n`),
    `Quorums: writes need ${accept} of ${voters} voting members, elections need ${Math.max(accept, prepare)}\n`,
  ];
}

function stateOf({ name, isDisconnected }: Member): string {
  if (name === "") return "not started";
  return isDisconnected ? "not connected" : "connected";
}
