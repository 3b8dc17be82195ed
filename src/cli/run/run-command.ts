// `synod run`: its flags and its help. The supervisor is loaded only when it runs.
import { Command, Option } from "commander";
import { givenSettings, optionOf } from "../daemon/replica/settings.js";
import { RUN_SETTINGS } from "./settings.js";

const HELP = `
Each machine runs the same line. One of them mounts the volume and runs the command; the others pass their clients on
to it, and take over when it fails. An answer leaves a forwarded port only when the command's changes so far are on a
majority of the disks. Without --discover there is one replica, which exits with the command's status.

It needs Linux with FUSE. Every option can also be set with an environment variable (SYNOD_DATA_DIR for --data-dir).
SIGTERM and SIGINT end the command, and hand the volume over. SIGHUP, SIGUSR1, SIGUSR2 and SIGQUIT are passed on to it.
See docs/volume/quick-start.md in the Synod package.`;

export function runCommand(): Command {
  const command = new Command("run")
    .usage("--volume <dir> [options] [-- command [argument...]]")
    .argument("[command...]", "the program and its arguments, without a shell")
    .addHelpText("after", HELP);
  for (const one of RUN_SETTINGS) {
    // A value would swallow the first word of a command that is given without "--".
    const option = one.isSwitch ? new Option(`--${one.name}`, one.description).preset("true") : optionOf(one);
    if (one.name === "forward")
      option.argParser<string>((text, earlier) => (earlier ? `${earlier},${text}` : text));
    command.addOption(option);
  }
  return command.action(async (words: string[]) => {
    const { runSupervisor } = await import("./run-supervisor.js");
    await runSupervisor(givenSettings(command), words);
  });
}
