// Fetches the members: as a quorum confirms them before a change, and as one member knows them if there is no quorum.
import { ClusterDefinition, type MemberListResponse } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, orFailure } from "../../failures.js";
import { labelOf } from "../print/cluster-notes.js";
import { type ClientFlags, print, withConnection } from "./session.js";

/** Longer than an election takes, and short enough for somebody who looks into an outage. */
const CONFIRM_MS = 2000;

export function fetchMembers(flags: ClientFlags, linearizable: boolean): Promise<MemberListResponse> {
  const { memberList } = ClusterDefinition.methods;
  return withConnection(flags, (to) => to.read(ClusterDefinition, memberList, { linearizable }));
}

/** For commands that only show something. Warns if no quorum has confirmed the list. */
export async function membersToShow(flags: ClientFlags): Promise<MemberListResponse> {
  // First, so that endpoints that cannot be reached are tried only once.
  const known = await fetchMembers(flags, false);
  const commandTimeout = Math.min(flags.commandTimeout, CONFIRM_MS);
  const confirmed = await orFailure(fetchMembers({ ...flags, commandTimeout }, true));
  if (!(confirmed instanceof CommandFailed)) return confirmed;
  const own = known.members.find(({ ID }) => ID === known.header?.memberId);
  const who = own === undefined ? "one member" : `member ${labelOf(own)}`;
  print([`Warning: no majority has answered; this is what ${who} knows, and may be stale\n`], process.stderr);
  return known;
}
