// `synod playground`: serves the page on which Paxos can be tried out, or saves it as a file.
import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { isatty } from "node:tty";
import { Command } from "commander";
import { readRun } from "../../base/run-file.js";
import { stopAsked } from "../daemon/signals.js";
import { CommandFailed, UsageError } from "../failures.js";
import { integerFlag } from "../format/go-numbers.js";
import { pageWith, servePage } from "./page-server.js";

const MAX_PORT = 65_535;
const STDOUT = 1;

const PLAYGROUND_HELP = `
Five replicas of Synod's protocol run in the page itself, not on servers. The exported file shows the same page
without this command: open it in a browser, or put it on any web server.`;

interface Flags {
  readonly port: number;
  readonly open: boolean;
  readonly export?: string;
  readonly run?: string;
}

export function playgroundCommand(): Command {
  const command = new Command("playground")
    .usage("[options]")
    .option("--port <port>", "port of the page on this machine", integerFlag("--port"), 4100)
    .option("--no-open", "only print the address, and do not open a browser")
    .option("--export <file>", "save the page as one file that needs no server, and exit")
    .option("--run <file>", "show a failing run of your state machine: its test prints this option")
    .addHelpText("after", PLAYGROUND_HELP);
  return command.action(async () => {
    const { port, open, export: file, run } = command.opts<Flags>();
    const recorded = run === undefined ? null : readRecorded(run);
    if (file !== undefined) {
      savePage(file, await pageWith(recorded));
      return;
    }
    if (port < 0 || port > MAX_PORT)
      throw new UsageError(`--port ${port}: a port must be from 0 to ${MAX_PORT}`);
    const stop = stopAsked();
    const server = await servePage(port, () => pageWith(recorded));
    console.log(`the playground is at ${server.url} (Ctrl-C stops it)`);
    if (open && isatty(STDOUT)) openBrowser(server.url);
    await stop;
    server.close();
  });
}

/** The text of a file that `simulate` has saved. */
function readRecorded(file: string): string {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CommandFailed(`--run ${file}: cannot read this file (${code})`);
  }
  if (readRun(text) !== null) return text;
  throw new CommandFailed(
    `--run ${file}: this is not a run that \`simulate\` of synod/testing has saved, or another release has saved it`,
  );
}

function savePage(file: string, page: string): void {
  try {
    writeFileSync(file, page);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CommandFailed(`--export ${file}: cannot write this file (${code})`);
  }
  console.log(`saved ${file}: open it in a browser`);
}

/** Does nothing if there is no browser: the address is also printed. */
function openBrowser(url: string): void {
  const hasScreen = process.env.DISPLAY !== undefined || process.env.WAYLAND_DISPLAY !== undefined;
  const openers: Partial<Record<NodeJS.Platform, readonly string[]>> = {
    darwin: ["open"],
    win32: ["cmd", "/c", "start"],
    ...(hasScreen ? { linux: ["xdg-open"] } : {}),
  };
  const [program, ...args] = openers[process.platform] ?? [];
  if (program === undefined) return;
  const child = spawn(program, [...args, url], { stdio: "ignore", detached: true });
  child.on("error", () => console.error(`cannot start a browser with ${program}: open ${url} yourself`));
  child.unref();
}
