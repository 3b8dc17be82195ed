// `member replace`: adds a member that takes over the vote of another one, and shows how far it is. The cluster does
// the work, so the command can be interrupted and started again.
import { sleep } from "../../client/connection/waiting.js";
import {
  ClusterDefinition,
  MaintenanceDefinition,
  type Member,
  type MemberListResponse,
} from "../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../failures.js";
import { parseHexId } from "./go-numbers.js";
import { change } from "./member-change.js";
import { startCommand } from "./member-settings.js";
import { type ClientFlags, print, withConnection } from "./session.js";
import { type Stage, StageLine } from "./stage-line.js";

const POLL_MS = 500;

/** `who` is an ID or a name. Without `peerUrls`, the new member has the URL of the old one. */
export async function replaceMember(
  flags: ClientFlags,
  who: string,
  peerUrls: readonly string[],
): Promise<void> {
  const list = await membersOf(flags, flags.endpoints);
  const oldId = idOf(who, list.members);
  const old = list.members.find(({ ID }) => ID === oldId);
  const begun = list.members.find(({ replaces }) => replaces === oldId);
  if (begun !== undefined && peerUrls.length > 0 && peerUrls.join() !== begun.peerURLs.join()) {
    throw new CommandFailed(
      `member ${text(begun.ID)} (${begun.peerURLs.join()}) already replaces member ${text(oldId)}`,
    );
  }
  const added = begun ?? (await add(flags, old!, peerUrls));
  if (old !== undefined && added.name === "") {
    const members = [...list.members.filter(({ ID }) => ID !== added.ID), added];
    const command = startCommand(old.name || text(added.ID), added, members);
    print([
      `Member ${text(added.ID)} will replace member ${text(oldId)}.\n`,
      added.peerURLs.join() === old.peerURLs.join()
        ? "If the old member is running without its data, it takes this place by itself. If not, start the new one.\n"
        : "Start it now.\n",
      `It needs an empty data directory and the other settings of the old member:\n\n  ${command}\n\n`,
    ]);
  }
  await follow(flags, list, added.ID, oldId);
  print([`Member ${text(added.ID)} has replaced member ${text(oldId)}.\n`]);
}

const text = (id: bigint): string => id.toString(16);

function idOf(who: string, members: readonly Member[]): bigint {
  const parsed = parseHexId(who);
  if ("value" in parsed) {
    const { value } = parsed;
    if (members.some(({ ID, replaces }) => ID === value || replaces === value)) return value;
  }
  const named = members.filter(({ name }) => name === who);
  // The new member usually has the name of the old one.
  const leaving = named.find(({ ID }) => members.some(({ replaces }) => replaces === ID));
  if (leaving !== undefined) return leaving.ID;
  const [only, ...more] = named;
  if (only === undefined) throw new CommandFailed(`the cluster has no member with the ID or name ${who}`);
  if (more.length > 0) throw new CommandFailed(`${named.length} members have the name ${who}: use the ID`);
  if (only.replaces === 0n) return only.ID;
  throw new CommandFailed(
    `member ${text(only.ID)} has replaced member ${text(only.replaces)} as ${who}. To replace it again, use its ID: ` +
      `synod member replace ${text(only.ID)}`,
  );
}

const { methods } = ClusterDefinition;

function membersOf(flags: ClientFlags, endpoints: readonly string[]): Promise<MemberListResponse> {
  const request = { linearizable: true };
  return withConnection(flags, (to) => to.read(ClusterDefinition, methods.memberList, request), endpoints);
}

async function add(flags: ClientFlags, old: Member, peerUrls: readonly string[]): Promise<Member> {
  const peerURLs = peerUrls.length > 0 ? [...peerUrls] : old.peerURLs;
  const request = { peerURLs, isLearner: false, replaces: old.ID };
  const response = await change(flags, (to) => to.write(ClusterDefinition, methods.memberAdd, request));
  return response.member!;
}

/** Resolves when the new member votes and the old one is gone. */
async function follow(
  flags: ClientFlags,
  { header, members }: MemberListResponse,
  newId: bigint,
  oldId: bigint,
): Promise<void> {
  // The old member stops at the end, and may be the only one among the given endpoints.
  const advertised = members.filter(({ ID }) => ID !== oldId && ID !== newId);
  const endpoints = new Set([...flags.endpoints, ...advertised.flatMap(({ clientURLs }) => clientURLs)]);
  const line = new StageLine(process.stderr);
  try {
    for (;;) {
      const now = await orFailure(membersOf(flags, [...endpoints]));
      if (now instanceof CommandFailed || now.header?.clusterId !== header?.clusterId) {
        line.show({ text: "waiting for an answer of the cluster" });
      } else {
        const added = now.members.find(({ ID }) => ID === newId);
        if (added === undefined) {
          throw new CommandFailed(`member ${text(newId)} was removed before it could replace the old one`);
        }
        if (!added.isLearner && !now.members.some(({ ID }) => ID === oldId)) return;
        line.show(await stageOf(flags, added));
      }
      await sleep(POLL_MS);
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

async function orFailure<T>(outcome: Promise<T>): Promise<T | CommandFailed> {
  try {
    return await outcome;
  } catch (error) {
    if (error instanceof CommandFailed) return error;
    throw error;
  }
}
