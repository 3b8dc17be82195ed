// `snapshot copy-back`: its flags and its help. The work is loaded only when it runs.
import { Command, Option } from "commander";
import { integerFlag } from "../client/request-commands.js";
import { UsageError } from "../failures.js";
import { identityOption, SOURCE_HELP } from "../snapshot/backup-source.js";

const HELP = `
It prints a plan, and changes something only with --apply. Unless --triggers lets a trigger do so, it never deletes,
and a second run changes nothing.

A row or key that differs from the backup is a conflict, since its id may have been reused: it is listed and left alone,
and the rest is copied. Conflicts do not change the exit status. The mistake cannot be told from later deletes and
updates that were meant, so read the plan.

For a database, give --to and --table, and the token in SYNOD_TOKEN or --token-file. The backup can also be an SQLite
file. A dropped table is created again. Rows of other tables that ON DELETE CASCADE took along come back too, but
--overwrite replaces only rows that --table and --where select. A row is withheld if its parent differs or stays
missing. If no id of a table was reused, name it in --trust-ids: a row that differs then counts as a parent, and its
deleted children come back only if you select them.

Rows are matched by their primary key, or else by unique columns that are NOT NULL, or else by all their values.
Columns are matched by name. The rows are compared in temporary tables on the database's disk, without the write lock.
One transaction then checks them again and writes them, while other writers wait; it reads all of a table that has no
key. Those writers fail after 15 seconds by default, so split hundreds of thousands of rows with --where.

If a constraint that is newer than the backup refuses a row, nothing is written. Of virtual tables, only those of
FTS5 that store their text can be copied. A row must fit in half of the port's largest request.

For the etcd server, give --prefix and the usual flags of a client. The backup can also be a snapshot of etcd. Keys
get new revisions, in several transactions, and only if nobody has written them since the comparison. A key with a
lease, in the backup or in the cluster, is never written.
${SOURCE_HELP}`;

export function copyBackCommand(): Command {
  const forRows = (flags: string, text: string): Option =>
    new Option(flags, text).conflicts(["prefix", "allKeys"]);
  const command = new Command("copy-back")
    .description("Copies the rows or keys that a running cluster lacks from a backup")
    .usage("<backup> (--to <url> --table <name> | --prefix <prefix>) [options]")
    .argument("[backup]")
    .allowExcessArguments()
    .option("--apply", "carry the plan out")
    .option("--overwrite", "also replace rows or keys that differ")
    .option("--list <count>", "how many rows or keys of each kind to list", countFlag("--list", 0), 5)
    .addOption(forRows("--to <url>", "URL of the database").argParser(once("--to")))
    .addOption(forRows("--table <name>", "table to copy; repeat it for several").argParser(repeated))
    .addOption(
      forRows(
        "--where <condition>",
        "SQL that selects rows of each --table, as they are in the backup",
      ).argParser(once("--where")),
    )
    .addOption(
      forRows("--trust-ids <table>", "table in which no id was reused; repeat it for several").argParser(
        repeated,
      ),
    )
    .addOption(forRows("--triggers", "let triggers fire, whatever they change or delete"))
    .addOption(forRows("--token-file <file>", "file with the database's token"))
    .option("--prefix <prefix>", "copy the keys that begin with this", once("--prefix"))
    .addOption(new Option("--all-keys", "copy keys with any prefix").conflicts("prefix"))
    .option("--max-txn-ops <count>", "most keys in one transaction", countFlag("--max-txn-ops", 1), 128)
    .addOption(identityOption())
    .addHelpText("after", HELP);
  return command.action(async () => {
    const [backup, ...more] = command.args;
    if (!backup || more.length > 0)
      throw new UsageError(
        "snapshot copy-back requires one argument, the backup. " +
          "Repeat --table for each table, and put quotes around a condition",
      );
    if (command.getOptionValue("prefix") === "")
      throw new UsageError("--prefix is empty. If you mean every key, use --all-keys instead");
    const { runCopyBack } = await import("./run-copy-back.js");
    await runCopyBack(command, backup);
  });
}

function repeated(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, text];
}

/** If the last one won, as is usual, the command would write what the first was meant to rule out. */
function once(flag: string): (text: string, earlier: string | undefined) => string {
  return (text, earlier) => {
    if (earlier !== undefined) throw new UsageError(`${flag} can be given only once`);
    return text;
  };
}

function countFlag(flag: string, min: number): (text: string) => number {
  return (text) => {
    const count = integerFlag(flag)(text);
    if (count < min) throw new UsageError(`${flag} is ${count}; use a number from ${min}`);
    return count;
  };
}
