// `snapshot copy-back`: its flags and its help. The work is loaded only when it runs.
import { Command, Option } from "commander";
import { UsageError } from "../failures.js";
import { integerFlag } from "../format/go-numbers.js";
import { identityOption, SOURCE_HELP } from "../stored/backup-source.js";

const HELP = `
Prints a plan, and makes changes only with --apply. It never deletes data, and a second run changes nothing, except
through triggers that --triggers allows to fire.

A row or key that differs from the backup is a conflict, since its id may have been reused: it is listed and left alone,
and the rest is copied. Conflicts do not change the exit status. The command cannot distinguish accidental deletes
and updates from intentional ones, so review the plan. It begins with what could harm, and its first line says if the
backup is of another cluster.

For a database, give --to and --table, and the token in SYNOD_TOKEN or --token-file. The backup can also be an SQLite
file. A dropped table is recreated. Rows that ON DELETE CASCADE removed from other tables are restored too, but
--overwrite replaces only rows that --table and --where select. A row is withheld if its parent differs or stays
missing. If a table's ids were never reused, list it in --trust-ids: a row that differs then counts as a parent, and its
deleted children are restored only if you select them.

Rows are matched by their primary key, or else by unique columns that are NOT NULL, or else by all their values.
Columns are matched by name. The rows are compared in temporary tables on the database's disk, without the write lock.
One transaction then checks them again and writes them, while other writers wait; a table without a key is scanned
in full. Those writers fail after 15 seconds by default, so split hundreds of thousands of rows with --where.

Triggers do not fire, except for their statements that maintain a full-text index. An external-content index without
such triggers is rebuilt. If an index cannot be kept intact, nothing is written.

If a constraint added since the backup rejects a row, nothing is written. The only virtual tables that can be
copied are FTS5 tables that store their text. A row must fit in half of the port's maximum request size.

For the etcd server, give --prefix and the usual client flags. The backup can also be an etcd snapshot. Keys
get new revisions, in several transactions, and only if nobody has written them since the comparison. A key with a
lease, in the backup or in the cluster, is never written.
${SOURCE_HELP}`;

export function copyBackCommand(): Command {
  const forRows = (flags: string, text: string): Option =>
    new Option(flags, text).conflicts(["prefix", "allKeys"]);
  const command = new Command("copy-back")
    .description("Copies missing rows or keys from a backup into a running cluster")
    .usage("<backup> (--to <url> --table <name> | --prefix <prefix>) [options]")
    .argument("[backup]")
    .allowExcessArguments()
    .option("--apply", "apply the plan")
    .option("--overwrite", "also replace rows or keys that differ")
    .option("--list <count>", "how many rows or keys of each kind to list", countFlag("--list", 0), 5)
    .addOption(forRows("--to <url>", "URL of the database").argParser(once("--to")))
    .addOption(forRows("--table <name>", "table to copy; can be repeated").argParser(repeated))
    .addOption(
      forRows(
        "--where <condition>",
        "SQL that selects rows of each --table, as they are in the backup",
      ).argParser(once("--where")),
    )
    .addOption(
      forRows("--trust-ids <table>", "table whose ids were never reused; can be repeated").argParser(
        repeated,
      ),
    )
    .addOption(forRows("--triggers", "let triggers fire, whatever they change or delete"))
    .addOption(forRows("--token-file <file>", "file with the database's token"))
    .option("--prefix <prefix>", "copy the keys with this prefix", once("--prefix"))
    .addOption(new Option("--all-keys", "copy keys with any prefix").conflicts("prefix"))
    .option(
      "--max-txn-ops <count>",
      "maximum number of keys per transaction",
      countFlag("--max-txn-ops", 1),
      128,
    )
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
