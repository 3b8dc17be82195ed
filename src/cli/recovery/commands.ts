// The commands `restore` and `salvage`, which `synod sql` and `synod volume` both have. Each is loaded when it runs.
import { Command } from "commander";
import { givenSettings } from "../daemon/replica/settings.js";
import { identityOption, SOURCE_HELP } from "../stored/backup-source.js";

interface Restorable {
  /** Describes the argument. */
  readonly backup: string;
  /** The default. */
  readonly dataDir: string;
  /** Whether anything else is refused. `synod sql restore` has always taken both. */
  readonly isOfVolume?: true;
}

export function restoreCommand({ backup, dataDir, isOfVolume }: Restorable): Command {
  const command = new Command("restore")
    .description("Creates the data directory of a new cluster's first replica, which the others then join")
    .argument("<backup>", backup)
    .option("--data-dir <dir>", `a new data directory (default: ${dataDir})`)
    .addOption(identityOption())
    .addHelpText("after", SOURCE_HELP);
  return command.action(async (source: string) => {
    const { restore } = await import("./restore.js");
    await restore(
      command,
      source,
      givenSettings(command).get("data-dir")?.text || dataDir,
      isOfVolume === true,
    );
  });
}

/** `what` is what it recovers. */
export function salvageCommand(what: string): Command {
  return new Command("salvage")
    .description(`Recovers ${what} that no replica can rebuild`)
    .argument("<data-dir>", "the data directory of a stopped replica; it is not modified")
    .argument("<file>", "a name for the new SQLite file")
    .action(async (dataDir: string, file: string) => {
      const { runSalvage } = await import("./salvage.js");
      await runSalvage(dataDir, file);
    });
}
