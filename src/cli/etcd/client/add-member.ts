// `member add`: adds a member, and says how to start it.
import { ClusterDefinition } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../../failures.js";
import { nameOf } from "../print/cluster-notes.js";
import type { MemberPrinter } from "../print/member-printer.js";
import { change, inPlaceOf, isAmong, membersToChange } from "./member-change.js";
import { checkName, checkPeerUrls, settingsText, startText } from "./member-settings.js";
import { nextCommand, withHints } from "./next-command.js";
import { type ClientFlags, print } from "./session.js";

export async function addMember(
  flags: ClientFlags,
  printer: MemberPrinter,
  asked: { readonly name: string; readonly peerURLs: string[]; readonly isLearner: boolean },
): Promise<void> {
  const { name, peerURLs, isLearner } = asked;
  checkName(name);
  const list = await membersToChange(flags);
  checkPeerUrls(peerURLs, list);
  // The leader checks the name too, but not one of an earlier release. A URL that is taken gets etcd's error.
  const holder = list.members.find((member) => nameOf(member) === name);
  const isUrlTaken = list.members.some((member) => member.peerURLs.some((url) => isAmong(url, peerURLs)));
  if (holder !== undefined && !isUrlTaken) {
    const text = `member ${holder.ID.toString(16)} at ${holder.peerURLs.join()} has the name ${name} already: choose another name`;
    throw new CommandFailed(withHints(text, inPlaceOf(flags, holder, list, peerURLs)));
  }
  const response = await change(flags, { list, peerUrls: peerURLs }, (to) =>
    to.write(ClusterDefinition, ClusterDefinition.methods.memberAdd, { ...asked, replaces: 0n }),
  );
  print(printer.added(response));
  if (flags.writeOut !== "simple") return;
  const newcomer = { name, added: response.member!, list: { ...list, members: response.members } };
  print(["\n", settingsText(newcomer)]);
  // etcd's members are not started with `synod`.
  if (list.acceptQuorum === undefined) return;
  const promote = `Once it has caught up, to give it a vote, run: ${nextCommand(flags, "member promote", newcomer.added.ID)}\n`;
  // Scripts evaluate the standard output.
  print(["\nTo start it, run:\n", startText(newcomer), isLearner ? promote : ""], process.stderr);
}
