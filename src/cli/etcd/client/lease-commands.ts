// The `lease` commands.
import { Command } from "commander";
import { LeaseDefinition } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { nearestSafe, parseInteger } from "../../format/go-numbers.js";
import { leasePrinter, leaseText } from "../print/lease-printer.js";
import { renewals } from "./lease-renewals.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const { methods } = LeaseDefinition;

export function lease(): Command {
  return new Command("lease")
    .usage("<subcommand> [options]")
    .addCommand(grant())
    .addCommand(revoke())
    .addCommand(timeToLive())
    .addCommand(list())
    .addCommand(keepAlive());
}

function subcommand(name: string, description: string, usage: string): Command {
  return new Command(name).description(description).usage(usage).allowExcessArguments();
}

/** `missing` is the error message if there is not exactly one argument. */
function idOf({ args }: Command, missing: string): bigint {
  if (args.length !== 1) throw new UsageError(missing);
  const id = parseInteger(args[0]!, 16);
  if ("fault" in id) throw new UsageError(`bad lease ID arg (${id.fault}), expecting ID in Hex`);
  return id.value;
}

/** etcdctl puts the server's error in brackets for these two commands, unless it is that of the login. */
function failedTo(action: "grant" | "revoke"): (error: unknown) => never {
  return (error) => {
    throw error instanceof CommandFailed && error.status === 1
      ? new CommandFailed(`failed to ${action} lease (${error.message})`)
      : error;
  };
}

function grant(): Command {
  const command = subcommand("grant", "Creates a lease", "[options] <ttl in seconds>");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = leasePrinter(flags.writeOut);
    if (command.args.length !== 1) throw new UsageError("lease grant command needs TTL argument");
    const ttl = parseInteger(command.args[0]!, 10);
    if ("fault" in ttl) throw new UsageError(`bad TTL (${ttl.fault})`);
    const request = { TTL: nearestSafe(ttl.value), ID: 0n };
    const response = await withConnection(flags, (to) =>
      to.write(LeaseDefinition, methods.leaseGrant, request).catch(failedTo("grant")),
    );
    print(printer.grant(response));
  });
}

function revoke(): Command {
  const command = subcommand("revoke", "Revokes a lease and deletes its keys", "[options] <lease ID>");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = leasePrinter(flags.writeOut);
    const id = idOf(command, "lease revoke command needs 1 argument");
    const response = await withConnection(flags, (to) =>
      to.write(LeaseDefinition, methods.leaseRevoke, { ID: id }).catch(failedTo("revoke")),
    );
    print(printer.revoke(response, id));
  });
}

function timeToLive(): Command {
  const command = subcommand(
    "timetolive",
    "Shows a lease's remaining time to live",
    "[options] <lease ID>",
  ).option("--keys", "show the keys of the lease");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & { keys?: boolean }>();
    const printer = leasePrinter(flags.writeOut);
    const keys = flags.keys === true;
    const request = { ID: idOf(command, "lease timetolive command needs lease ID as argument"), keys };
    const response = await withConnection(flags, (to) =>
      to.read(LeaseDefinition, methods.leaseTimeToLive, request),
    );
    print(printer.timeToLive(response, keys));
  });
}

function list(): Command {
  const command = subcommand("list", "Lists all leases", "[options]");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const printer = leasePrinter(flags.writeOut);
    const response = await withConnection(flags, (to) => to.read(LeaseDefinition, methods.leaseLeases, {}));
    print(printer.list(response));
  });
}

function keepAlive(): Command {
  const command = subcommand(
    "keep-alive",
    "Renews a lease until it is revoked, or until Ctrl-C",
    "[options] <lease ID>",
  ).option("--once", "renew the lease once, then exit");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & { once?: boolean }>();
    const printer = leasePrinter(flags.writeOut);
    const request = { ID: idOf(command, "lease keep-alive command needs lease ID as argument") };
    await withConnection(flags, async ({ calls }) => {
      const renew = () =>
        calls.repeatable(LeaseDefinition, methods.leaseKeepAlive, request, { needsLeader: false });
      for await (const response of renewals(renew)) {
        if (response.TTL <= 0) break;
        print(printer.keepAlive(response));
        if (flags.once) return;
      }
      if (flags.once) throw new CommandFailed("etcdserver: requested lease not found", 2);
      print([`lease ${leaseText(request.ID)} expired or revoked.\n`]);
    });
  });
}
