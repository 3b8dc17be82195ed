// The members of a cluster change under load by the commands of etcdctl.
import { growAndShrink, type MemberTool, replaceEach } from "../system/cluster/changing-members.js";
import { Tally } from "./tally.js";

const tool: MemberTool = { command: ["etcdctl"], canReplace: false };

export async function testMembers(): Promise<Tally> {
  const tally = new Tally();
  await tally.run("etcdctl member: 1, 3, 5 and 3 members under load", () => growAndShrink(tool));
  await tally.run("etcdctl member: each disk is lost and replaced under load", () => replaceEach(tool));
  return tally;
}
