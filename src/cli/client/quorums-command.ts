// `member quorums`: changes how many members are needed.
import { Command } from "commander";
import { QuorumsDefinition } from "../../transport/proto/gen/quorums.js";
import { UsageError } from "../failures.js";
import { integerFlag } from "./request-commands.js";
import { type ClientFlags, print, withConnection } from "./session.js";

const HELP = `
Without options, both become majorities. If only one is given, the other is as small as possible. Together they must be
more than there are members.`;

export function memberQuorums(): Command {
  const command = new Command("quorums")
    .description("Changes how many members are needed for writes and elections")
    .option("--accept <number>", "members that must have a write on disk", integerFlag("--accept"), 0)
    .option("--prepare <number>", "members that must agree to a new leader", integerFlag("--prepare"), 0)
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<ClientFlags & { accept: number; prepare: number }>();
    const { accept, prepare } = flags;
    if (accept < 0 || prepare < 0) throw new UsageError("quorum sizes must be positive numbers");
    const { methods } = QuorumsDefinition;
    const response = await withConnection(flags, (to) =>
      to.write(QuorumsDefinition, methods.change, { accept, prepare }),
    );
    const lines = [
      `writes need ${response.accept!.size} members and survive ${response.accept!.survives} failures`,
      `elections need ${response.prepare!.size} members and survive ${response.prepare!.survives} failures`,
    ];
    print(lines.map((line) => `${line}\n`));
  });
}
