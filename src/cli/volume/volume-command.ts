// `synod volume`: its flags and its help. The work is loaded only when it runs.
import { Command } from "commander";
import { givenSettings } from "../daemon/replica/settings.js";
import { restoreCommand, salvageCommand } from "../recovery/commands.js";
import { STANDARD_DATA_DIR } from "../run/settings.js";

const HELP = `
Stop the program first, and import on one machine only. The directory is only read. Users, groups, modes, times and
links are kept; devices, ACLs and extended attributes are not, and a warning names them. To get files out again, use
synod snapshot extract on a backup.
See docs/volume/guide.md in the Synod package.`;

export function volumeCommand(): Command {
  const command = new Command("import")
    .description(
      "Copies a directory into the data directory of a new cluster's first replica, which the others then join",
    )
    .argument("<directory>", "the files of the program")
    .option("--data-dir <dir>", `a new data directory (default: ${STANDARD_DATA_DIR})`)
    .addHelpText("after", HELP);
  command.action(async (directory: string) => {
    const { importVolume } = await import("./import-volume.js");
    await importVolume(directory, givenSettings(command).get("data-dir")?.text || STANDARD_DATA_DIR);
  });
  return new Command("volume")
    .addCommand(command)
    .addCommand(
      restoreCommand({
        backup: "a backup of a volume, or a salvaged one",
        dataDir: STANDARD_DATA_DIR,
        isOfVolume: true,
      }),
    )
    .addCommand(salvageCommand("the readable files of a damaged volume"));
}
