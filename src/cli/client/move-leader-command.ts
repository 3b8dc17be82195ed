// `move-leader`, with etcdctl's usage and output.
import { Command } from "commander";
import { MaintenanceDefinition } from "../../transport/proto/gen/rpc.js";
import { UsageError } from "../failures.js";
import { parseHexId } from "./go-numbers.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const { methods } = MaintenanceDefinition;

export function moveLeader(): Command {
  const command = new Command("move-leader").usage("[options] <member ID>").allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    if (command.args.length !== 1) throw new UsageError("move-leader command needs 1 argument");
    const target = parseHexId(command.args[0]!);
    if ("fault" in target) throw new UsageError(target.fault);
    for (const endpoint of flags.endpoints) {
      const isDone = await withConnection(
        flags,
        async (to) => {
          const { header, leader } = await to.read(MaintenanceDefinition, methods.status, {});
          if (header?.memberId !== leader) return false;
          await to.write(MaintenanceDefinition, methods.moveLeader, { targetID: target.value });
          print([`Leadership transferred from ${leader.toString(16)} to ${target.value.toString(16)}\n`]);
          return true;
        },
        [endpoint],
      );
      if (isDone) return;
    }
    throw new UsageError(`no leader endpoint given at [${flags.endpoints.join(" ")}]`);
  });
}
