// `synod forget-rivals DIR`: ends the alarm about another cluster whose machines will never answer again (G13).
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { Command } from "commander";
import { printableLine } from "../../base/printable.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { RIVALS_NAME, readRivals } from "../../library/replica/discovery/known-rivals.js";
import { named } from "../../library/replica/discovery/trust.js";
import { IDENTITY_NAME } from "../../library/wal/open-log.js";
import { UsageError } from "../failures.js";
import { directoryAt, failureIn, onlyArgument } from "./directory-argument.js";

const HELP = `
With discovery, a member remembers the processes of another cluster that it has found on its list, and keeps an alarm
until each has answered without that cluster's data. Use this only if they are gone for good: a restored member may
then serve, and whatever they had beyond its backup is lost. The member may be running, and notices within seconds.`;

export function forgetRivalsCommand(): Command {
  const command = new Command("forget-rivals")
    .usage("<dir>")
    .argument("[dir]")
    .allowExcessArguments()
    .addHelpText("after", HELP);
  return command.action(async () => {
    const path = directoryAt(onlyArgument(command.args));
    try {
      console.log(printableLine(await forget(path)));
    } catch (error) {
      throw failureIn(path, error);
    }
  });
}

/** It takes no lock, since a running member only replaces that file as a whole. */
async function forget(path: string): Promise<string> {
  const disk = NodeDisk.forReading(path);
  if (!(await disk.list()).includes(IDENTITY_NAME))
    throw new UsageError(`${path} is not a data directory; specify the one that the alarm names`);
  const rivals = await readRivals(disk);
  if (rivals.length === 0) return "This member knows of no other cluster";
  await rm(join(path, RIVALS_NAME), { force: true });
  await disk.syncDirectory();
  return `Forgot ${named(rivals)}. The alarm returns if one of them answers with its data again`;
}
