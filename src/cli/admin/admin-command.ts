// `synod admin URL COMMAND`: operates a cluster through the admin port of one of its replicas.
import { Command, Option } from "commander";
import { UsageError } from "../failures.js";
import { ACTIONS } from "./actions.js";
import { AdminClient, type AdminFlags } from "./admin-client.js";

const HELP = `
Commands, which follow the URL:
${ACTIONS.map(({ name, argument = "", description }) => `  ${`${name} ${argument}`.padEnd(20)}${description}`).join("\n")}

Pass the token in SYNOD_ADMIN_TOKEN or --admin-token-file. With synod sql serve, the clients' SYNOD_TOKEN is enough
for status and, unless it is read-only, for backup.
See docs/library/admin.md in the Synod package.`;

export function adminCommand(): Command {
  return new Command("admin")
    .argument("<url>", "the admin port of a replica, or a port of synod sql serve")
    .argument("<command>", ACTIONS.map(({ name }) => name).join(", "))
    .argument("[argument]", "the ID, FILE or NAME that the command needs")
    .option("--json", "print the status or the activity as JSON")
    .addOption(
      new Option("--admin-token-file <file>", "file with the admin token").env("SYNOD_ADMIN_TOKEN_FILE"),
    )
    .addOption(new Option("--cacert <file>", "trusted CAs for an https:// URL").env("SYNOD_CACERT"))
    .addHelpText("after", HELP)
    .allowExcessArguments()
    .action(async (url: string, name: string, _argument: unknown, flags: AdminFlags, { args }: Command) => {
      const client = new AdminClient(url, flags);
      const action = ACTIONS.find((each) => each.name === name);
      if (action === undefined)
        throw new UsageError(
          `unknown command ${JSON.stringify(name)}: use ${ACTIONS.map((each) => each.name).join(", ")}`,
        );
      const given = args.slice(2);
      if (given.length !== Number(action.argument !== undefined) || given[0] === "")
        throw new UsageError(
          `${name} takes ${action.argument === undefined ? "no argument" : `one ${action.argument}`}`,
        );
      if (flags.json && !action.takesJson) throw new UsageError("--json is only for status and activity");
      await action.run(client, given[0] ?? "", flags);
    });
}
