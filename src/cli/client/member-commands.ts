// The `member` commands, with etcdctl's usage and output. `replace` is in `replace-member.ts`.
import { Command } from "commander";
import { parsePeerUrl } from "../../server/etcd/services/peer-url.js";
import { ClusterDefinition } from "../../transport/proto/gen/rpc.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";
import { memberPrinter } from "../print/member-printer.js";
import { clusterPrinter } from "../print/printers.js";
import { parseHexId } from "./go-numbers.js";
import { change } from "./member-change.js";
import { settingsText } from "./member-settings.js";
import { memberQuorums } from "./quorums-command.js";
import { replaceMember } from "./replace-member.js";
import { type ClientFlags, print, withConnection } from "./session.js";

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
    .addCommand(memberQuorums());
}

function subcommand(name: string, description: string, usage: string): Command {
  return new Command(name).description(description).usage(usage).allowExcessArguments();
}

const PEER_URLS = "--peer-urls <url>";

function idOf({ args }: Command): bigint {
  if (args.length !== 1) throw new UsageError("member ID is not provided");
  const id = parseHexId(args[0]!);
  if ("fault" in id) throw new UsageError(`bad member ID arg (${id.fault}), expecting ID in Hex`);
  return id.value;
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
  const command = subcommand("list", "Lists all members in the cluster", "[options]");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = await clusterPrinter(flags.writeOut);
    const request = { linearizable: true };
    print(
      printer.memberList(
        await withConnection(flags, (to) => to.read(ClusterDefinition, methods.memberList, request)),
      ),
    );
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
    const name = nameOf(command.args);
    const request = { peerURLs: peerUrlsOf(flags), isLearner: flags.learner === true, replaces: 0n };
    const response = await change(flags, (to) => to.write(ClusterDefinition, methods.memberAdd, request));
    print(printer.added(response));
    if (flags.writeOut === "simple") print(["\n", settingsText(name, response.member!, response.members)]);
  });
}

function nameOf([name, ...more]: readonly string[]): string {
  if (name === undefined) throw new UsageError("member name not provided");
  if (more.length === 0) return name;
  const urls = more.filter((word) => /^http/i.test(word)).map((url) => `, did you mean --peer-urls=${url}`);
  throw new UsageError(`too many arguments${urls.join("")}`);
}

function remove(): Command {
  const command = subcommand("remove", "Removes a member from the cluster", "[options] <member ID>");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = memberPrinter(flags.writeOut);
    const ID = idOf(command);
    const response = await change(flags, (to) => to.write(ClusterDefinition, methods.memberRemove, { ID }));
    print(printer.removed(response, ID));
  });
}

function update(): Command {
  const usage = "[options] <member ID> --peer-urls=<url>";
  const command = subcommand("update", "Tells the cluster the new URL of a member", usage).option(
    PEER_URLS,
    "URL at which the other members reach it",
  );
  return command.action(async () => {
    const flags = command.optsWithGlobals<PeerFlags>();
    const printer = memberPrinter(flags.writeOut);
    const request = { ID: idOf(command), peerURLs: peerUrlsOf(flags) };
    const response = await change(flags, (to) => to.write(ClusterDefinition, methods.memberUpdate, request));
    print(printer.updated(response, request.ID));
  });
}

function promote(): Command {
  const command = subcommand("promote", "Gives a learner its vote", "[options] <member ID>");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = memberPrinter(flags.writeOut);
    const ID = idOf(command);
    const response = await change(flags, (to) => to.write(ClusterDefinition, methods.memberPromote, { ID }));
    print(printer.promoted(response, ID));
  });
}

const REPLACE_HELP = `
The new member first copies the data, and then takes over the vote of the old one, which is removed. The old member may
be down. The replacement goes on if this command ends; the same command then shows how far it is.`;

function replace(): Command {
  const command = subcommand("replace", "Replaces a member by a new one", "[options] <member ID or name>")
    .option(PEER_URLS, "URL at which the other members reach the new one (default: that of the old one)")
    .addHelpText("after", REPLACE_HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<PeerFlags>();
    if (flags.writeOut !== "simple") throw new UsageError(`${flags.writeOut} not supported as output format`);
    if (command.args.length !== 1) throw new UsageError("member ID or name is not provided");
    await replaceMember(flags, command.args[0]!, urlsIn(flags.peerUrls ?? ""));
  });
}
