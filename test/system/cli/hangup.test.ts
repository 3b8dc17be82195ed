// When a terminal closes (SIGHUP), everything that runs in it stops, except what was detached from it.

import assert from "node:assert/strict";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";
import { allGone, processesWith, type Running, start, startSynod } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

let dataDir = "";
let port = 0;

beforeEach(async () => {
  dataDir = scratchFolder();
  port = await freePorts([0, 1, 2, 3, 4, 5]);
});

afterEach(async () => {
  for (const { pid } of processesWith(dataDir)) process.kill(pid, "SIGKILL");
  await allGone(dataDir);
});

const SERVE = (): string[] => {
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${port + 1}`;
  const urls = ["--listen-client-urls", client, "--listen-peer-urls", peer];
  return [process.execPath, PROGRAM, "serve", "--data-dir", join(dataDir, "alone"), ...urls];
};
const DEV = (): string[] => {
  const ports = ["--client-port", `${port}`, "--peer-port", `${port + 1}`, "--port-step", "2"];
  return ["npm", "start", "--silent", "--", "--data-dir", dataDir, ...ports];
};

/** Runs a command in its own terminal, which closes when the returned process ends. */
function inTerminal(command: readonly string[]): Running {
  return start("script", ["--quiet", "--command", command.join(" "), "/dev/null"]);
}

for (const [name, command] of [["synod serve", SERVE] as const, ["npm start", DEV] as const]) {
  test(`${name} ends with the terminal in whose foreground it runs`, { timeout: 60_000 }, async () => {
    const terminal = inTerminal(command());
    await terminal.line("ready");
    terminal.process.kill("SIGKILL");
    await allGone(dataDir);
  });

  test(`${name} with nohup survives a hangup, and SIGTERM still stops it`, { timeout: 60_000 }, async () => {
    const [program, ...args] = ["nohup", ...command()];
    const running = start(program!, args);
    await running.line("ready");
    const servers = processesWith(dataDir).filter(({ command: line }) => line.includes("synod.js"));
    // Like a shell that loses its terminal: the signal goes to everything it has started, including npm.
    for (const { pid } of processesWith(dataDir)) process.kill(pid, "SIGHUP");
    const client = startSynod([`--endpoints=127.0.0.1:${port}`, "put", "a", "b"]);
    await client.succeeded();
    // Longer than `synod dev` needs to notice that npm is gone.
    await sleep(1500);
    const left = processesWith(dataDir).map(({ pid }) => pid);
    assert.deepEqual(
      servers.filter(({ pid }) => !left.includes(pid)),
      [],
    );
    const [first] = servers.filter(({ command: line }) => / (?:dev|serve) /.test(line));
    process.kill(first!.pid, "SIGTERM");
    await allGone(dataDir);
  });
}
