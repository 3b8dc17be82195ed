// `leader`: shows or changes the leader's lease and the members' priorities.
import { Command } from "commander";
import { LeaderDefinition, type LeaderResponse } from "../../../transport/proto/gen/leader.js";
import { driftOf, leaseMsOf, priorityOf } from "../../format/leader-values.js";
import { renderTable } from "../../format/text-table.js";
import { change, membersToChange } from "./member-change.js";
import { chosenId } from "./member-choice.js";
import { nextCommand } from "./next-command.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const { methods } = LeaderDefinition;

export function leader(): Command {
  return new Command("leader").addCommand(show()).addCommand(lease()).addCommand(priority());
}

function show(): Command {
  const command = new Command("show").description("Shows the leader, its lease and the members' priorities");
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags>();
    printLeader(flags, await withConnection(flags, (to) => to.read(LeaderDefinition, methods.get, {})));
  });
}

function lease(): Command {
  const command = new Command("lease")
    .description("Lets the leader answer linearizable reads alone, relying on the members' clocks")
    .argument("<length>", "such as 500ms, or off")
    .option(
      "--drift <share>",
      "maximum clock drift to tolerate, in either direction (default: unchanged, or 10%)",
    );
  return command.action(async (length: string) => {
    const flags = command.optsWithGlobals<ClientFlags & { readonly drift?: string }>();
    const drift = flags.drift === undefined ? 0 : driftOf(flags.drift, "--drift");
    const request = { ms: leaseMsOf(length, "leader lease"), drift };
    printLeader(
      flags,
      await withConnection(flags, (to) => to.write(LeaderDefinition, methods.changeLease, request)),
    );
  });
}

function priority(): Command {
  const command = new Command("priority")
    .description("Sets a member's priority; leadership moves to the highest")
    .argument("<member>", "ID or name")
    .argument("<priority>", "from 0 to 1000");
  return command.action(async (member: string, text: string) => {
    const flags = command.optsWithGlobals<ClientFlags>();
    const value = priorityOf(text, "leader priority");
    const list = await membersToChange(flags);
    const again = (target: bigint): string => nextCommand(flags, "leader priority", target, [text]);
    const id = chosenId(member, list.members, { again, usage: () => `"${member}" is not a member's ID` });
    const request = { ID: id, priority: value };
    printLeader(
      flags,
      await change(flags, { list, id }, (to) => to.write(LeaderDefinition, methods.changePriority, request)),
    );
  });
}

function printLeader({ writeOut }: ClientFlags, { leaseMs, drift, members: ranked }: LeaderResponse): void {
  const members = ranked.map((member) => ({ ...member, ID: member.ID.toString(16) }));
  if (writeOut === "json") {
    print([`${JSON.stringify({ leaseMs, drift, members })}\n`]);
    return;
  }
  const percent = Number((100 * drift).toPrecision(6));
  print([leaseMs === 0 ? "lease: off\n" : `lease: ${leaseMs}ms, for clocks that drift up to ${percent}%\n`]);
  if (writeOut === "table") {
    const rows = members.map(({ ID, name, priority, isLeader }) => [ID, name, `${priority}`, `${isLeader}`]);
    print([renderTable(["id", "name", "priority", "is leader"], rows)]);
    return;
  }
  print(
    members.map((one) => `${one.name || one.ID}: priority ${one.priority}${one.isLeader ? ", leads" : ""}\n`),
  );
}
