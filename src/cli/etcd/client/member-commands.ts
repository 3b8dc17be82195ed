// The `member` commands, with etcdctl's usage and output. They also take names for IDs.
import { Command } from "commander";
import { parsePeerUrl } from "../../../server/etcd/services/peer-url.js";
import { ClusterDefinition } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { splitList } from "../../format/lists.js";
import { clusterNotes } from "../print/cluster-notes.js";
import { memberPrinter } from "../print/member-printer.js";
import { clusterPrinter } from "../print/printers.js";
import { addMember } from "./add-member.js";
import { change, membersToChange, type Subject } from "./member-change.js";
import { chosenId } from "./member-choice.js";
import { fetchMembers, membersToShow } from "./member-list.js";
import { nextCommand } from "./next-command.js";
import { memberQuorums } from "./quorums-command.js";
import { replaceMember } from "./replace-member.js";
import { type ClientFlags, print } from "./session.js";
import { memberShrink } from "./shrink-command.js";

interface PeerFlags extends ClientFlags {
  readonly peerUrls?: string;
}

const { methods } = ClusterDefinition;

export function member(): Command {
  return new Command("member")
    .usage("<subcommand> [options]")
    .addCommand(list())
    .addCommand(add())
    .addCommand(promote())
    .addCommand(update())
    .addCommand(remove())
    .addCommand(replace())
    .addCommand(memberShrink())
    .addCommand(memberQuorums());
}

function subcommand(name: string, description: string, usage: string): Command {
  return new Command(name).description(description).usage(usage).allowExcessArguments();
}

const PEER_URLS = "--peer-urls <url>";

function wordOf({ args }: Command): string {
  if (args.length !== 1) throw new UsageError("member ID is not provided");
  return args[0]!;
}

/** The member that `word` means. `peerUrls`: those that the command gives it. */
async function subjectOf(
  command: Command,
  word: string,
  peerUrls: readonly string[] = [],
): Promise<Required<Subject>> {
  const flags = command.optsWithGlobals<ClientFlags>();
  const list = await membersToChange(flags);
  const more = peerUrls.length === 0 ? [] : [`--peer-urls=${peerUrls.join(",")}`];
  const id = chosenId(word, list.members, {
    again: (other) => nextCommand(flags, `member ${command.name()}`, other, more),
    usage: (fault) => `bad member ID arg (${fault}), expecting ID in Hex`,
  });
  return { list, id, peerUrls };
}

function urlsIn(text: string): string[] {
  const urls = splitList(text);
  for (const url of urls) {
    const parsed = parsePeerUrl(url);
    if (typeof parsed === "string") throw new UsageError(parsed);
  }
  return urls;
}

function peerUrlsOf({ peerUrls = "" }: PeerFlags): string[] {
  const urls = urlsIn(peerUrls);
  if (urls.length === 0) throw new UsageError("member peer urls not provided");
  return urls;
}

function list(): Command {
  const command = subcommand("list", "Lists all members in the cluster", "[options]").option(
    "--consistency <l|s>",
    "l: fail without a majority; s: ask only one member (default: l if possible, otherwise s with a warning)",
  );
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & { consistency?: string }>();
    const { consistency, writeOut } = flags;
    if (consistency !== undefined && consistency !== "l" && consistency !== "s") {
      throw new UsageError(`unknown consistency flag ${JSON.stringify(consistency)}`);
    }
    const printer = await clusterPrinter(writeOut);
    const members = await (consistency === undefined
      ? membersToShow(flags)
      : fetchMembers(flags, consistency === "l"));
    print(printer.memberList(members));
    print(clusterNotes(members, writeOut, process.stdout.isTTY), process.stderr);
  });
}

function add(): Command {
  const command = subcommand("add", "Adds a member to the cluster", "[options] <name> --peer-urls=<url>")
    .option(PEER_URLS, "URL at which the other members reach the new one")
    .option(
      "--learner",
      "give it no vote until `member promote`; otherwise it gets one once it has caught up",
    );
  return command.action(async () => {
    const flags = command.optsWithGlobals<PeerFlags & { learner?: boolean }>();
    const printer = memberPrinter(flags.writeOut);
    const asked = {
      name: nameOf(command.args),
      peerURLs: peerUrlsOf(flags),
      isLearner: flags.learner === true,
    };
    await addMember(flags, printer, asked);
  });
}

function nameOf([name, ...more]: readonly string[]): string {
  if (name === undefined) throw new UsageError("member name not provided");
  if (more.length === 0) return name;
  const urls = more.filter((word) => /^http/i.test(word)).map((url) => `, did you mean --peer-urls=${url}`);
  throw new UsageError(`too many arguments${urls.join("")}`);
}

function remove(): Command {
  const command = subcommand("remove", "Removes a member from the cluster", "[options] <member ID or name>");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = memberPrinter(flags.writeOut);
    const subject = await subjectOf(command, wordOf(command));
    const ID = subject.id;
    const response = await change(flags, subject, (to) =>
      to.write(ClusterDefinition, methods.memberRemove, { ID }),
    );
    print(printer.removed(response, ID));
  });
}

function update(): Command {
  const usage = "[options] <member ID or name> --peer-urls=<url>";
  const command = subcommand("update", "Tells the cluster the new URL of a member", usage).option(
    PEER_URLS,
    "URL at which the other members reach it",
  );
  return command.action(async () => {
    const flags = command.optsWithGlobals<PeerFlags>();
    const printer = memberPrinter(flags.writeOut);
    const subject = await subjectOf(command, wordOf(command), peerUrlsOf(flags));
    const request = { ID: subject.id, peerURLs: [...subject.peerUrls] };
    const response = await change(flags, subject, (to) =>
      to.write(ClusterDefinition, methods.memberUpdate, request),
    );
    print(printer.updated(response, request.ID));
  });
}

function promote(): Command {
  const command = subcommand(
    "promote",
    "Promotes a learner to a voting member",
    "[options] <member ID or name>",
  );
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = memberPrinter(flags.writeOut);
    const subject = await subjectOf(command, wordOf(command));
    const ID = subject.id;
    const response = await change(flags, subject, (to) =>
      to.write(ClusterDefinition, methods.memberPromote, { ID }),
    );
    print(printer.promoted(response, ID));
  });
}

const REPLACE_HELP = `
The new member first copies the data, and then takes over the vote of the old one, which is removed. The old member may
be down. The replacement continues if this command exits; run the same command again to see its progress.`;

function replace(): Command {
  const command = subcommand("replace", "Replaces a member with a new one", "[options] <member ID or name>")
    .option(PEER_URLS, "URL at which the other members reach the new one (default: that of the old one)")
    .addHelpText("after", REPLACE_HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<PeerFlags>();
    if (flags.writeOut !== "simple") throw new UsageError(`${flags.writeOut} not supported as output format`);
    if (command.args.length !== 1) throw new UsageError("member ID or name is not provided");
    await replaceMember(flags, command.args[0]!, urlsIn(flags.peerUrls ?? ""));
  });
}
