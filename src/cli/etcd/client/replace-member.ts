// `member replace`: adds a member that takes over the vote of another one, and shows how far it is. The cluster does
// the work, so the command can be interrupted and started again.
import { NODE_HOST } from "../../../client/connection/node-host.js";
import { sleepOrReject } from "../../../client/connection/waiting.js";
import {
  ClusterDefinition,
  MaintenanceDefinition,
  type Member,
  type MemberListResponse,
} from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, orFailure } from "../../failures.js";
import { parseHexId } from "../../format/go-numbers.js";
import { type Stage, StageLine } from "../../format/stage-line.js";
import { nameOf, quorumsIn } from "../print/cluster-notes.js";
import { change, isAmong, membersToChange } from "./member-change.js";
import { allOf, ambiguity, membersCalled } from "./member-choice.js";
import { fetchMembers } from "./member-list.js";
import { checkPeerUrls, clientUrlsOf, startText } from "./member-settings.js";
import { nextCommand, withHints } from "./next-command.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const POLL_MS = 500;

/** `who` is an ID or a name. Without `peerUrls`, the new member has the URL of the old one. */
export async function replaceMember(
  flags: ClientFlags,
  who: string,
  peerUrls: readonly string[],
): Promise<void> {
  const list = await membersToChange(flags);
  const oldId = idOf(flags, who, peerUrls, list.members);
  const old = list.members.find(({ ID }) => ID === oldId);
  const begun = list.members.find(({ replaces }) => replaces === oldId);
  if (begun !== undefined && peerUrls.length > 0 && peerUrls.join() !== begun.peerURLs.join()) {
    const way = `to replace that one, run: ${again(flags, begun.ID, peerUrls)}`;
    const problem = `member ${text(begun.ID)} (${begun.peerURLs.join()}) already replaces member ${text(oldId)}`;
    throw new CommandFailed(withHints(problem, [way]));
  }
  const { added, members } =
    begun === undefined ? await add(flags, list, old!, peerUrls) : { added: begun, members: list.members };
  const now = { ...list, members };
  // In place of a replacement that has no vote yet, the new member takes over from the one before that.
  const replacedId = added.replaces;
  if (old !== undefined && added.name === "") {
    const name = nameOf(added) || nameOf(old) || text(added.ID);
    print([
      `Member ${text(added.ID)} will replace member ${text(replacedId)}.\n`,
      whenToStart(old, added),
      startText({ name, added, list: now }),
    ]);
  }
  await follow(flags, now, added, replacedId);
  print([`Member ${text(added.ID)} has replaced member ${text(replacedId)}.\n`]);
}

const text = (id: bigint): string => id.toString(16);

function again(flags: ClientFlags, id: bigint, peerUrls: readonly string[]): string {
  return nextCommand(
    flags,
    "member replace",
    id,
    peerUrls.length === 0 ? [] : [`--peer-urls=${peerUrls.join()}`],
  );
}

function whenToStart(old: Member, added: Member): string {
  if (!isAmong(added.peerURLs[0]!, old.peerURLs)) return "To start it, run:\n";
  return (
    "If the old member is running without its data, it takes this place by itself.\n" +
    "If not, make sure that it is stopped, and start the new one:\n"
  );
}

function idOf(
  flags: ClientFlags,
  who: string,
  peerUrls: readonly string[],
  members: readonly Member[],
): bigint {
  const parsed = parseHexId(who);
  if ("value" in parsed && parsed.value !== 0n) {
    const { value } = parsed;
    if (members.some(({ ID, replaces }) => ID === value || replaces === value)) return value;
  }
  const named = membersCalled(who, members);
  // The new member usually has the name of the old one.
  const leaving = named.find(({ ID }) => members.some(({ replaces }) => replaces === ID));
  if (leaving !== undefined) return leaving.ID;
  const [only, ...more] = named;
  if (only === undefined) {
    throw new CommandFailed(
      withHints(`the cluster has no member with the ID or name ${who}`, [allOf(members)]),
    );
  }
  if (more.length > 0) throw ambiguity(who, named, (id) => again(flags, id, peerUrls));
  // Otherwise this is probably the command that has put it there, run again to see how far it is.
  const isMoved = peerUrls.length > 0 && peerUrls.join() !== only.peerURLs.join();
  if (only.replaces === 0n || only.isDisconnected || isMoved) return only.ID;
  throw new CommandFailed(
    withHints(`member ${text(only.ID)} has replaced member ${text(only.replaces)} as ${who}`, [
      `to replace it again, run: ${again(flags, only.ID, peerUrls)}`,
    ]),
  );
}

async function add(
  flags: ClientFlags,
  list: MemberListResponse,
  old: Member,
  peerUrls: readonly string[],
): Promise<{ added: Member; members: Member[] }> {
  checkPeerUrls(peerUrls, list);
  const peerURLs = peerUrls.length > 0 ? [...peerUrls] : old.peerURLs;
  const quorums = quorumsIn(list);
  if (
    !old.isLearner &&
    quorums !== null &&
    quorums.accept === quorums.voters &&
    isAmong(peerURLs[0]!, old.peerURLs)
  ) {
    throw new CommandFailed(
      `the cluster stops without member ${nameOf(old)}, so it must run until the new one has taken over: give that another URL with --peer-urls`,
    );
  }
  const request = { peerURLs, isLearner: false, replaces: old.ID, name: nameOf(old) };
  const response = await change(flags, { list, id: old.ID, peerUrls: peerURLs }, (to) =>
    to.write(ClusterDefinition, ClusterDefinition.methods.memberAdd, request),
  );
  return { added: response.member!, members: response.members };
}

/** Resolves when the new member votes and the old one is gone. */
async function follow(
  flags: ClientFlags,
  list: MemberListResponse,
  newcomer: Member,
  oldId: bigint,
): Promise<void> {
  const { header, members } = list;
  const newId = newcomer.ID;
  // The old member stops at the end, and may be the only one among the given endpoints.
  const others = members
    .filter(({ ID }) => ID !== oldId && ID !== newId)
    .flatMap(({ clientURLs }) => clientURLs);
  // The only member may hand over before it has shown the URLs of the new one, so try those that were printed.
  const next = others.length > 0 ? others : clientUrlsOf({ added: newcomer, list });
  const endpoints = new Set([...flags.endpoints, ...next]);
  const silence =
    others.length > 0
      ? "waiting for an answer of the cluster"
      : "waiting for an answer of the cluster; if the old member has stopped, only the new one can tell the outcome";
  const line = new StageLine(process.stderr);
  try {
    for (;;) {
      const now = await orFailure(fetchMembers({ ...flags, endpoints: [...endpoints] }, true));
      if (now instanceof CommandFailed || now.header?.clusterId !== header?.clusterId) {
        line.show({ text: silence });
      } else {
        const added = now.members.find(({ ID }) => ID === newId);
        if (added === undefined) {
          throw new CommandFailed(`member ${text(newId)} was removed before it could replace the old one`);
        }
        for (const url of added.clientURLs) endpoints.add(url);
        if (!added.isLearner && !now.members.some(({ ID }) => ID === oldId)) return;
        line.show(await stageOf(flags, added));
      }
      await sleepOrReject(NODE_HOST.clock, POLL_MS);
    }
  } finally {
    line.end();
  }
}

async function stageOf(flags: ClientFlags, { name, clientURLs, isLearner }: Member): Promise<Stage> {
  if (name === "") return { text: "waiting for the new member to start" };
  if (!isLearner) return { text: "removing the old member" };
  if (clientURLs.length === 0) return { text: "the new member catches up" };
  const status = await orFailure(
    withConnection(
      flags,
      (to) => to.read(MaintenanceDefinition, MaintenanceDefinition.methods.status, {}),
      clientURLs,
    ),
  );
  if (status instanceof CommandFailed) {
    return { text: `no answer from the new member at ${clientURLs.join()}: is it running?` };
  }
  if (status.copiedPercent === undefined) return { text: "the new member catches up" };
  return { text: "the new member copies the data", percent: status.copiedPercent };
}
