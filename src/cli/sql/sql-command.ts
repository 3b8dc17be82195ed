// `synod sql`: the shell, the server and the restore of a database. Each is loaded only when it runs.
import { Command, Option } from "commander";
import { givenSettings, optionOf } from "../daemon/replica/settings.js";
import { UsageError } from "../failures.js";
import { restoreCommand, salvageCommand } from "../recovery/commands.js";
import { identityOption } from "../stored/backup-source.js";
import { SQL_SETTINGS, STANDARD_DATA_DIR } from "./server/settings.js";
import { DOT_COMMANDS_HELP } from "./shell/dot-commands.js";

const SHELL_HELP = `
Without an SQL argument, the shell runs the script on standard input, or shows a prompt. It stops at the first error,
and rolls back any open transaction. A URL requires a token, in SYNOD_TOKEN or --token-file. Besides SQL, it accepts:

${DOT_COMMANDS_HELP}`;

const SERVE_HELP = `
Clients need one of the tokens in SYNOD_TOKEN or in --token-file. Without --discover, the database has one replica.
Every option can also be set with an environment variable (SYNOD_DATA_DIR for --data-dir). SIGTERM and SIGINT let
open transactions finish, and hand over leadership.
See docs/database/server.md in the Synod package.`;

export function sqlCommand(): Command {
  const command = new Command("sql")
    .usage("[options] <database> [sql]")
    .argument(
      "<database>",
      "the URL of a replica; or a backup, a folder of backups or an SQLite file, opened read-only",
    )
    .argument("[sql]", "statements, or a command such as .tables")
    .addOption(new Option("--json", "print each result as an array of objects").conflicts(["csv", "insert"]))
    .addOption(new Option("--csv", "print rows as CSV, with a header").conflicts("insert"))
    .option("--insert <table>", "print rows as INSERT statements for this table")
    .option("--token-file <file>", "file with the token")
    .addOption(new Option("--cacert <file>", "trusted CAs for an https:// URL").env("SYNOD_CACERT"))
    .addOption(identityOption())
    .addHelpText("after", SHELL_HELP)
    .addCommand(serveCommand())
    .addCommand(
      restoreCommand({ backup: "a backup of a database, or an SQLite file", dataDir: STANDARD_DATA_DIR }),
    )
    .addCommand(salvageCommand("the readable rows of a damaged database"))
    .allowExcessArguments();
  return command.action(async (database: string, sql: string | undefined) => {
    if (command.args.length > 2)
      throw new UsageError("put quotes around the SQL or the command, so that it is one argument");
    const { runShell } = await import("./shell/run-shell.js");
    await runShell(command, database, sql);
  });
}

function serveCommand(): Command {
  const command = new Command("serve")
    .description("Runs one replica of a database, and serves it to libSQL clients")
    .addHelpText("after", SERVE_HELP);
  for (const one of SQL_SETTINGS) command.addOption(optionOf(one));
  return command.action(async () => {
    const { runServer } = await import("./server/run-server.js");
    await runServer(givenSettings(command));
  });
}
