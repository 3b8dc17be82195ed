// `snapshot rewind`: writes a backup of an earlier moment, if the log can be replayed without the user's code.

import { Command } from "commander";
import { assert } from "../../base/assert.js";
import { shellWord } from "../../base/shell-words.js";
import { type Moment, parseMoment, pointText } from "../../library/node/rewind/moment.js";
import { type Rewound, rewindTo } from "../../library/node/rewind/rewinding.js";
import { type Source, sourceOf, withBackupAt } from "../../library/node/rewind/source.js";
import { UsageError } from "../failures.js";
import { integerFlag, parseInteger } from "../format/go-numbers.js";
import { StageLine } from "../format/stage-line.js";
import { productOfBackup, productOfLog } from "../offline/products.js";
import { checkedPlace, identityOption, mended, readingOf } from "../stored/backup-source.js";
import { revisionAt, safeBump } from "./revision-bump.js";

export const MOMENT_HELP = `
A time can be a timestamp ("2027-01-05 14:02:59Z", or with a UTC offset), a duration before now (10m or
"10 minutes ago"), Unix seconds (as from date +%s), or the form used in backup names (20270105T140259Z).`;

const HELP = `
The source is the directory or s3://bucket/prefix/ that holds the scheduled backups and the log archive. If several
clusters share it, give the path of any backup of your cluster instead.
The result is an ordinary, unencrypted backup. It contains exactly the state after one slot, and nothing that was
committed after the target time. No cluster is changed.

Without a log archive, add --data-dir: that directory's log is replayed on the newest suitable backup. As long as the
log is complete, the data directory can also be the source. The etcd server's log has no timestamps, so it needs
--until-slot.

To find the target time or slot, use snapshot history. See docs/undo.md in the Synod package.
${MOMENT_HELP}`;

const STAGES = {
  loading: "loading the backup",
  replaying: "executing the log",
  saving: "writing the new backup",
};

interface RewindFlags {
  readonly until?: string;
  readonly untilSlot?: number;
  readonly dataDir?: string;
}

export function rewindCommand(): Command {
  const command = new Command("rewind")
    .description("Writes a backup of the state at an earlier time (point-in-time recovery)")
    .usage("<source> --until <time> <file>")
    .argument("[places...]")
    .option(
      "--until <time>",
      'a timestamp with a time zone such as "2027-01-05 14:02:59Z", a duration before now such as 10m, or latest',
    )
    .option("--until-slot <slot>", "the last slot to include, instead of --until", slotOf)
    .option("--data-dir <dir>", "read the log from this member's data directory instead of a log archive")
    .addOption(identityOption())
    .addHelpText("after", HELP);
  return command.action(async () => {
    const [from, to, ...more] = command.args;
    if (!from || !to || more.length > 0)
      throw new UsageError(
        "snapshot rewind requires two arguments: the backup location, and a name for the new file. Put quotes around a time with a space",
      );
    const flags = command.opts<RewindFlags>();
    const moment = momentOf(flags);
    await mended(to, () =>
      rewind(sourceOf(checkedPlace(from), flags.dataDir, readingOf(command)), moment, to),
    );
  });
}

function slotOf(text: string): number {
  if (!("fault" in parseInteger(text, 0))) return integerFlag("--until-slot")(text);
  throw new UsageError(
    `--until-slot needs a slot number from synod snapshot history, not ${JSON.stringify(text)}`,
  );
}

function momentOf({ until, untilSlot }: RewindFlags): Moment {
  if (until !== undefined && untilSlot === undefined) return momentFlag(until, "--until");
  if (until === undefined && untilSlot !== undefined) return { kind: "slot", slot: untilSlot };
  throw new UsageError("specify either --until or --until-slot, as in --until 10m or --until latest");
}

export function momentFlag(text: string, flag: string): ReturnType<typeof parseMoment> {
  try {
    return parseMoment(text, flag, Date.now());
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
  }
}

async function rewind(source: Source, moment: Moment, to: string): Promise<void> {
  const line = new StageLine(process.stderr);
  const ofDirectory = source.dataDir === undefined ? undefined : await productOfLog(source.dataDir);
  const rewound = await rewindTo({
    source,
    moment,
    to,
    async formOf(backup) {
      if (backup !== null) return withBackupAt(backup, source.reading, productOfBackup);
      assert(ofDirectory !== undefined, "only the log of a data directory needs no backup");
      return ofDirectory;
    },
    timeOf: (command) => ofDirectory?.timeOf(command),
    dataDirOption: "--data-dir",
    onProgress: (stage, share) =>
      line.show({ text: STAGES[stage], ...(stage === "replaying" && { percent: Math.floor(100 * share) }) }),
  }).finally(() => line.end());
  console.log(`Snapshot saved at ${to}, with the state at ${pointText(rewound)}`);
  if (rewound.backup !== null) console.log(`It was made from ${rewound.backup}`);
  const revision = await revisionAt(to, source.reading);
  if (revision !== null) console.log(await serverAdvice(source, rewound, revision, to));
}

async function serverAdvice(source: Source, rewound: Rewound, revision: number, to: string): Promise<string> {
  const bump = await safeBump(source, rewound, revision);
  return (
    `It is at revision ${revision}. Leases, users and roles are rewound too: revoked ones return, and later ones are gone.\n` +
    "To start a new cluster above every revision that clients have seen, run this for each member, with its name and peers:\n" +
    `  synod snapshot restore ${shellWord(to)} --bump-revision ${bump} --mark-compacted`
  );
}
