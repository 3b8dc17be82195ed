// Sends a change of the members. If the cluster refuses it, the error says what to do: the server sends only etcd's
// texts, because clients compare them.
import type { Member, MemberListResponse } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../../failures.js";
import { labelOf, nameOf } from "../print/cluster-notes.js";
import type { Connection } from "./connection.js";
import { allOf } from "./member-choice.js";
import { fetchMembers } from "./member-list.js";
import { startCommand } from "./member-settings.js";
import { nextCommand, withHints } from "./next-command.js";
import { type ClientFlags, withConnection } from "./session.js";

const TIMEOUTS = ["etcdserver: request timed out", "context deadline exceeded"];

/** What a change is about. */
export interface Subject {
  readonly list: MemberListResponse;
  /** The member that is changed or replaced. */
  readonly id?: bigint;
  readonly peerUrls?: readonly string[];
}

/** The members as a quorum confirms them: in an older list, a name may be another member's. */
export function membersToChange(flags: ClientFlags): Promise<MemberListResponse> {
  return advised(fetchMembers(flags, true), (text) => {
    if (text === "etcdserver: rpc not supported for learner")
      return ["use the --endpoints of a voting member"];
    if (!TIMEOUTS.includes(text)) return [];
    const status = nextCommand(flags, "endpoint status", null, ["--cluster"]);
    return [`nothing was changed; to see whether a majority is running, run: ${status}`];
  });
}

export function change<Response>(
  flags: ClientFlags,
  subject: Subject,
  send: (to: Connection) => Promise<Response>,
): Promise<Response> {
  return advised(withConnection(flags, send), (text) => hintsFor(text, flags, subject));
}

async function advised<T>(outcome: Promise<T>, hints: (text: string) => readonly string[]): Promise<T> {
  try {
    return await outcome;
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    throw new CommandFailed(withHints(error.message, hints(error.message)));
  }
}

export function hintsFor(text: string, flags: ClientFlags, { list, id, peerUrls = [] }: Subject): string[] {
  const { members } = list;
  const member = members.find(({ ID }) => ID === id);
  if (TIMEOUTS.includes(text)) {
    return [`the change may still happen; to see, run: ${nextCommand(flags, "member list")}`];
  }
  switch (text) {
    case "etcdserver: member not found":
      return [allOf(members)];
    case "etcdserver: unhealthy cluster":
      return withoutQuorum(flags, members, id);
    case "etcdserver: re-configuration failed due to not enough started members":
      return ["the cluster has no other member that votes: add one first"];
    case "etcdserver: can only promote a learner member which is in sync with leader":
      if (member?.name === "") return [startHint(member, list)];
      return ["start the member if it is down, and wait until it has caught up"];
    case "etcdserver: bad leader transferee":
      if (member === undefined) return [allOf(members)];
      return [member.isWitness ? "a witness cannot lead" : "a learner cannot lead"];
    case "etcdserver: Peer URLs already exists": {
      const holder = members.find(
        ({ ID, peerURLs }) => ID !== id && peerURLs.some((url) => isAmong(url, peerUrls)),
      );
      if (holder === undefined)
        return [`to see the members' URLs, run: ${nextCommand(flags, "member list")}`];
      const taken = `member ${labelOf(holder)} has this URL`;
      return id === undefined
        ? [taken, ...inPlaceOf(flags, holder, list, [])]
        : [`${taken}: use another one`];
    }
    case "etcdserver: given member URLs are invalid":
      return ["a member has one URL: http://host:port or https://host:port"];
    default:
      return [];
  }
}

/** The scheme does not make another address. */
export function isAmong(url: string, urls: readonly string[]): boolean {
  const addressOf = (text: string): string => text.replace(/^\w+:/, "");
  return urls.map(addressOf).includes(addressOf(url));
}

function withoutQuorum(flags: ClientFlags, members: readonly Member[], id: bigint | undefined): string[] {
  const others = members.filter(({ ID, isLearner }) => ID !== id && !isLearner);
  const down = others.filter(({ isDisconnected }) => isDisconnected);
  if (down.length === 0) {
    return others.every(({ isWitness }) => isWitness)
      ? ["a witness cannot be the only member: add another first"]
      : ["members that this change needs are down: start, replace or remove those first"];
  }
  return down.map(
    (member) =>
      `member ${labelOf(member)} is down: start or replace it; to remove it, run: ${nextCommand(flags, "member remove", member.ID)}`,
  );
}

function startHint(member: Member, list: MemberListResponse): string {
  // etcd's members are not started with `synod`.
  if (list.acceptQuorum === undefined) return "start the member first";
  const tls = member.peerURLs.some((url) => url.startsWith("https:")) ? " add its certificates and" : "";
  return `it has not started yet; to start it,${tls} run: ${startCommand({ name: labelOf(member), added: member, list })}`;
}

/** For somebody who adds a member with the name or the URL of `holder`. */
export function inPlaceOf(
  flags: ClientFlags,
  holder: Member,
  list: MemberListResponse,
  peerUrls: readonly string[],
): string[] {
  const member = list.members.find(({ replaces }) => replaces === holder.ID) ?? holder;
  if (member.name === "") {
    const remove = nextCommand(flags, "member remove", member.ID);
    return [startHint(member, list), `to remove it instead, run: ${remove}`];
  }
  const urls = peerUrls.map((url) => `--peer-urls=${url}`);
  const replace = nextCommand(flags, "member replace", member.ID, urls);
  return list.acceptQuorum === undefined
    ? []
    : [`to put a new ${nameOf(member)} in its place, run: ${replace}`];
}
