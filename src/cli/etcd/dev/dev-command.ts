// `synod dev`, which `npm start` runs: a cluster on this machine with one process per replica.

import { join } from "node:path";
import { Command } from "commander";
import { peekInto } from "../../../library/node/directory/whose-directory.js";
import { foundersOf } from "../../../library/wal/ownership.js";
import { stopAsked } from "../../daemon/signals.js";
import { parseUrl } from "../../daemon/urls.js";
import { CommandFailed } from "../../failures.js";
import { integerFlag } from "../../format/go-numbers.js";
import { hasData } from "../../stored/data-dir-failure.js";
import { checkPort } from "../serve/preflight.js";
import { ChildMember, restartCommand } from "./child-member.js";
import { type DevFlags, type DevMember, planDev } from "./dev-plan.js";
import type { LiveMembers } from "./live-members.js";

/** Members that have not stopped after this time are killed. */
const STOP_MS = 12_000;
const PARENT_CHECK_MS = 500;

const DEV_HELP = `
The first member listens on --client-port and --peer-port; the ports of each further member are --port-step
higher. By default that is 2379, 12379 and 22379 for clients, and 2380, 12380 and 22380 between members, all
on 127.0.0.1. The data is kept for the next run; to start with an empty cluster, use another --data-dir.

Ctrl-C or SIGTERM shuts the cluster down; a second Ctrl-C kills it immediately. A member that crashes is not
restarted, so that you can watch how the others cope; the command that restarts it is printed.`;

interface Flags extends DevFlags {
  readonly logLevel: string;
}

export function devCommand(): Command {
  const command = new Command("dev")
    .usage("[options]")
    .option("--replicas <count>", "number of members", integerFlag("--replicas"), 3)
    .option("--data-dir <dir>", "data directory, with a subdirectory for each member", ".synod")
    .option("--client-port <port>", "client port of the first member", integerFlag("--client-port"), 2379)
    .option("--peer-port <port>", "peer port of the first member", integerFlag("--peer-port"), 2380)
    .option(
      "--port-step <distance>",
      "difference between the ports of one member and the next",
      integerFlag("--port-step"),
      10_000,
    )
    .option("--log-level <level>", "minimum level to log: debug, info, warn or error", "warn")
    .addHelpText("after", DEV_HELP);
  return command.action(async () => {
    const flags = command.opts<Flags>();
    const members = planDev(flags);
    await checkPorts(members);
    await checkData(flags);
    await runCluster(members, flags);
  });
}

async function checkPorts(members: readonly DevMember[]): Promise<void> {
  for (const { clientUrl, peerUrl } of members) {
    await checkPort(parseUrl(clientUrl, "--client-port"), "clients");
    await checkPort(parseUrl(peerUrl, "--peer-port"), "members");
  }
}

/** A replica of a smaller cluster would start alone, and the others would wait for it forever. */
async function checkData({ dataDir, replicas }: DevFlags): Promise<void> {
  if (!(await hasData(dataDir, "replica-1"))) return;
  const genesis = (await peekInto(join(dataDir, "replica-1")))?.genesis;
  const size = genesis ? foundersOf(genesis).length : 0;
  if (size === 0 || size === replicas) return;
  throw new CommandFailed(
    `--data-dir ${dataDir} has the data of a cluster created with ${size}: use --replicas ${size}, or another directory`,
  );
}

async function runCluster(members: readonly DevMember[], flags: Flags): Promise<void> {
  console.log(`starting ${members.length} members, data in ${flags.dataDir}`);
  const children = members.map(
    (member) =>
      new ChildMember(member, flags.logLevel, (line) => {
        if (!line.startsWith("ready: ")) console.error(`${member.name} | ${line}`);
      }),
  );
  const killAll = (): void => {
    for (const child of children) child.kill();
  };
  const stop = Promise.race([stopAsked(killAll), npmEnded()]);
  const allReady = Promise.all(children.map((child) => child.ready));
  const firstEnd = Promise.race(children.map((child) => child.ended));
  const first = await Promise.race([allReady.then(() => null), stop.then(() => null), firstEnd]);
  if (first !== null) {
    await stopAll(children);
    throw new CommandFailed(
      `${first.member.name} failed to start (${first.how}), so the others were stopped`,
    );
  }
  const told = Promise.all(children.map((child) => tellEnd(child, stop)));
  const isReady = await Promise.race([allReady.then(() => true), stop.then(() => false)]);
  if (isReady) {
    console.log(`ready: clients at ${members.map((member) => member.clientUrl).join(", ")}`);
    for (const { member, pid } of children)
      console.log(`  ${member.name} is process ${pid}, at ${member.clientUrl}`);
    await showPage(members);
  }
  const ends = await told;
  if (ends.every((hasEnded) => hasEnded)) throw new CommandFailed("all members have exited");
  await stopAll(children);
}

/** Serves a page that shows the cluster. It is loaded only now, so that the cluster does not start later. */
async function showPage(members: readonly DevMember[]): Promise<void> {
  const { pageWith, servePage } = await import("../../playground/page-server.js");
  let live: Promise<LiveMembers> | null = null;
  const ask = async () => {
    live ??= import("./live-members.js").then(({ LiveMembers }) => new LiveMembers(members));
    return (await live).ask();
  };
  try {
    const { url } = await servePage(0, () => pageWith(null), { "/live": ask });
    console.log(`watch it at ${url}#live`);
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    console.error(`the cluster runs, but there is no page to watch it: ${error.message}`);
  }
}

/** Reports a replica that exits by itself, and resolves with true. Resolves with false when all are asked to stop. */
async function tellEnd(child: ChildMember, stop: Promise<string>): Promise<boolean> {
  const end = await Promise.race([stop, child.ended]);
  if (typeof end === "string") return false;
  const { member, how } = end;
  console.error(`${member.name} exited (${how}); the others keep running. To restart it:`);
  console.error(`  ${restartCommand(member)}`);
  console.error("Run that in another terminal, and stop it there: Ctrl-C here will not reach it.");
  return true;
}

async function stopAll(children: readonly ChildMember[]): Promise<void> {
  for (const child of children) child.stop();
  const killer = setTimeout(() => {
    for (const child of children) child.kill();
  }, STOP_MS);
  await Promise.all(children.map((child) => child.ended));
  clearTimeout(killer);
}

/**
 * Resolves when the npm process that runs this script has exited, because a SIGKILL to npm does not reach this process.
 * Never resolves without npm, or after a SIGHUP, which ends npm even under `nohup`: `stopAsked` handles that signal.
 */
function npmEnded(): Promise<string> {
  const parent = process.ppid;
  return new Promise((resolve) => {
    if (process.env.npm_lifecycle_event === undefined) return;
    let isHungUp = false;
    process.once("SIGHUP", () => {
      isHungUp = true;
    });
    setInterval(() => {
      if (process.ppid === parent) return;
      // If the signal that ended npm was also sent to this process, it is handled first.
      setImmediate(() => {
        if (!isHungUp) resolve("npm has exited");
      });
    }, PARENT_CHECK_MS).unref();
  });
}
