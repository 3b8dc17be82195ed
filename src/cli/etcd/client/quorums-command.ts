// `member quorums`: shows or changes how many members are needed.
import { Command } from "commander";
import { QuorumsDefinition } from "../../../transport/proto/gen/quorums.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { integerFlag } from "../../format/go-numbers.js";
import { areMajorities, type Quorums, quorumsIn } from "../print/cluster-notes.js";
import { change, membersToChange } from "./member-change.js";
import { membersToShow } from "./member-list.js";
import { nextCommand } from "./next-command.js";
import { type ClientFlags, print } from "./session.js";

const HELP = `
If only one size is given, the other is as small as possible. Their sum must exceed the number of members.
Without options, the sizes are only shown if the output is a terminal. Otherwise both become majorities, with a warning.`;

interface QuorumFlags extends ClientFlags {
  readonly accept?: number;
  readonly prepare?: number;
  readonly show?: boolean;
  readonly majority?: boolean;
}

export function memberQuorums(): Command {
  const command = new Command("quorums")
    .description("Shows or changes how many members are needed for writes and elections")
    .option("--show", "only show the sizes")
    .option("--majority", "make both sizes majorities")
    .option("--accept <number>", "members that must have a write on disk", integerFlag("--accept"))
    .option("--prepare <number>", "members that must agree to a new leader", integerFlag("--prepare"))
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<QuorumFlags>();
    const { accept = 0, prepare = 0 } = flags;
    if (accept < 0 || prepare < 0) throw new UsageError("quorum sizes must be positive numbers");
    const wishes = [flags.show, flags.majority, flags.accept ?? flags.prepare].filter(
      (one) => one !== undefined,
    );
    if (wishes.length > 1)
      throw new UsageError("use only one of --show, --majority, and sizes (--accept, --prepare)");
    const isUnsaid = wishes.length === 0;
    if (flags.show || (isUnsaid && process.stdout.isTTY)) return show(flags, isUnsaid);
    const list = await membersToChange(flags);
    if (isUnsaid) warnOfReset(flags, quorumsIn(list));
    const sizes = await change(flags, { list }, (to) =>
      to.write(QuorumsDefinition, QuorumsDefinition.methods.change, { accept, prepare }),
    );
    const { size, survives } = sizes.accept!;
    printSizes({ accept: size, prepare: sizes.prepare!.size, voters: size + survives });
  });
}

async function show(flags: ClientFlags, isUnsaid: boolean): Promise<void> {
  const quorums = quorumsIn(await membersToShow(flags));
  if (quorums === null) {
    throw new CommandFailed("this server does not report its quorum sizes: that needs Synod 0.3.0 or later");
  }
  printSizes(quorums);
  if (!isUnsaid || areMajorities(quorums)) return;
  const reset = nextCommand(flags, "member quorums", null, ["--majority"]);
  print([`Nothing was changed. To make both majorities, run: ${reset}\n`], process.stderr);
}

/** Scripts for 0.2.0 rely on the reset, but somebody may only have wanted to look. */
function warnOfReset(flags: ClientFlags, before: Quorums | null): void {
  const lines = [
    "Warning: without options, this makes both sizes majorities; say what you mean with --majority or --show\n",
  ];
  if (before !== null && !areMajorities(before)) {
    const sizes = [`--accept=${before.accept}`, `--prepare=${before.prepare}`];
    lines.push(
      `Hint: to get the former sizes back, run: ${nextCommand(flags, "member quorums", null, sizes)}\n`,
    );
  }
  print(lines, process.stderr);
}

function printSizes({ accept, prepare, voters }: Quorums): void {
  const elect = Math.max(accept, prepare);
  print([
    `writes need ${accept} members and survive ${voters - accept} failures\n`,
    `elections need ${elect} members and survive ${voters - elect} failures\n`,
  ]);
}
