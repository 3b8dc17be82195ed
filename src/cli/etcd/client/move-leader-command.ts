// `move-leader`, with etcdctl's usage and output. It also takes a name.
import { Command } from "commander";
import { MaintenanceDefinition } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, orFailure, UsageError } from "../../failures.js";
import { change, membersToChange } from "./member-change.js";
import { chosenId } from "./member-choice.js";
import { nextCommand, withHints } from "./next-command.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const { methods } = MaintenanceDefinition;

export function moveLeader(): Command {
  const command = new Command("move-leader").usage("[options] <member ID or name>").allowExcessArguments();
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    if (command.args.length !== 1) throw new UsageError("move-leader command needs 1 argument");
    const list = await membersToChange(flags);
    const voters = list.members.filter(({ isLearner, isDisconnected }) => !isLearner && !isDisconnected);
    const endpoints = voters.flatMap(({ clientURLs }) => clientURLs);
    const again = (target: bigint): string => nextCommand({ ...flags, endpoints }, "move-leader", target);
    const id = chosenId(command.args[0]!, list.members, { again, usage: (fault) => fault });
    for (const endpoint of flags.endpoints) {
      const there = { ...flags, endpoints: [endpoint] };
      const status = await orFailure(
        withConnection(there, (to) => to.read(MaintenanceDefinition, methods.status, {})),
      );
      if (status instanceof CommandFailed || status.header?.memberId !== status.leader) continue;
      await change(there, { list, id }, (to) =>
        to.write(MaintenanceDefinition, methods.moveLeader, { targetID: id }),
      );
      print([`Leadership transferred from ${status.leader.toString(16)} to ${id.toString(16)}\n`]);
      return;
    }
    const hint = `to ask all members, run: ${again(id)}`;
    throw new UsageError(withHints(`no leader endpoint given at [${flags.endpoints.join(" ")}]`, [hint]));
  });
}
