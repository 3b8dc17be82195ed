// `synod check DIR`: reports everything that is wrong with a data directory, without changing it.
import { existsSync } from "node:fs";
import { Command } from "commander";
import type { Finding } from "../../library/offline/inspection.js";
import { perfCommand } from "../etcd/client/perf-command.js";
import { inspected, onlyArgument } from "./directory-argument.js";

const HELP = `
Prints a line for each problem: the file, the offset and what is wrong. The last line is "ok" or the number of
problems. Exit status: 0 if there are none, 1 if there are some or the directory is in use, 2 if the directory
does not exist. It reads the log, the snapshots, and the store, the database or the copy of each shard. That state
is checked in a temporary copy, which needs as much space in $TMPDIR.`;

export function checkCommand(): Command {
  const command = new Command("check")
    .usage("<dir> | perf [options]")
    .argument("[dir]")
    .allowExcessArguments()
    .addHelpText("after", HELP);
  // `check perf` has always checked a data directory of that name.
  const isDirectory = process.argv.slice(2).join(" ") === "check perf" && existsSync("perf/identity");
  if (!isDirectory) command.addCommand(perfCommand());
  return command.action(async () => {
    const found = await inspected(onlyArgument(command.args), true);
    for (const note of found.notes) console.log(`note: ${lineOf(note)}`);
    for (const finding of found.findings) console.log(lineOf(finding));
    const count = found.findings.length;
    console.log(count === 0 ? "ok" : `${count} ${count === 1 ? "problem" : "problems"}`);
    if (count > 0) process.exitCode = 1;
  });
}

function lineOf({ file, offset, text }: Finding): string {
  return `${file}${offset === null ? "" : `, offset ${offset}`}: ${text}`;
}
