// Two servers and a small third machine behind a thin link, with the settings of the guide.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { dirname } from "node:path";
import { test } from "node:test";
import { blocksOf } from "../support/document-examples.js";
import { HOSTS, type Hosts, Port, withHosts } from "./hosts.js";
import { NOBODY } from "./lone.js";

const GUIDE = "docs/volume/guide.md";
const SERVERS = [1, 2];
const THIRD = 3;
/** More than the log keeps for a machine that is down. */
const LARGE_MIB = 130;

/** `PUT /NAME/MIB` stores a file, which it never syncs. Every answer has its process id and the files' sizes. */
const APPLICATION = `const fs = require("fs"), { randomBytes } = require("crypto");
require("http").createServer(async ({ method, url }, response) => {
  const [, name, mib] = url.split("/");
  if (method === "PUT") await fs.promises.writeFile(name, Array.from({ length: mib }, () => randomBytes(1 << 20)));
  const files = Object.fromEntries(fs.readdirSync(".").map((file) => [file, fs.statSync(file).size / 2 ** 20]));
  response.end(JSON.stringify({ pid: process.pid, files }));
}).listen(${Port.command}, "127.0.0.1");`;

/** The source is an argument, because the command's user cannot read the files of a test. */
const DEPLOYMENT = { script: `exec ${JSON.stringify(process.execPath)} -e '${APPLICATION}'` };

interface Answer {
  readonly pid: number;
  readonly files: Readonly<Record<string, number>>;
}

async function ask(hosts: Hosts, host: number, method = "GET", path = ""): Promise<Answer> {
  const url = `http://${hosts.address(host)}:${Port.forwarded}/${path}`;
  const response = await fetch(url, { method, headers: { connection: "close" } }).catch((cause: unknown) => {
    throw new Error(hosts.logs, { cause });
  });
  return response.json() as Promise<Answer>;
}

/** The `run.env` of that section, with the addresses of these hosts. */
function variablesOf(hosts: Hosts, heading: string): Record<string, string> {
  const block = blocksOf(GUIDE, "sh", `## ${heading}`).find((one) => one.includes("/etc/synod/run.env"))!;
  const own = block
    .replace(/\b10\.0\.0\.([123])\b/g, (_, n) => hosts.address(Number(n)))
    .replace(`127.0.0.1:${Port.admin}`, `0.0.0.0:${Port.admin}`);
  return Object.fromEntries(
    Array.from(own.matchAll(/^(SYNOD_\w+)=(.*)$/gm), ([, name, value]) => [name, value]),
  );
}

function startServer(hosts: Hosts, host: number): void {
  const { SYNOD_COMMAND_ENV: _, ...variables } = variablesOf(hosts, "Move it in");
  const places = {
    SYNOD_VOLUME: hosts.volume,
    SYNOD_CHDIR: dirname(hosts.volume),
    SYNOD_USER: String(NOBODY),
  };
  hosts.startWith(host, { ...variables, ...places }, hosts.command);
}

function startThird(hosts: Hosts): void {
  // The unit's command stays as it is, although it is not installed there.
  hosts.startWith(THIRD, variablesOf(hosts, "Two servers and a small third machine"), [
    "/not-installed/npm",
    "start",
  ]);
}

test("the guide's two servers and small third machine outlive the loss of either server", () =>
  withHosts(DEPLOYMENT, async (hosts) => {
    execFileSync("nsenter", hosts.on(THIRD, "mount", "--bind", "/dev/null", "/dev/fuse"));
    hosts.limitRate(THIRD, "10mbit");
    for (const host of SERVERS) startServer(hosts, host);
    startThird(hosts);
    await hosts.untilSound();
    const first = await hosts.owner(SERVERS);
    const second = SERVERS.find((host) => host !== first)!;
    await ask(hosts, first, "PUT", "early/1");
    await hosts.until(async () => (await hosts.admin(first, "status")).stdout.includes("Set never to own"));
    const { stdout: status } = await hosts.admin(first, "status");
    assert.match(status, /Set never to own the volume: replica \d+ \(h3\)\./);
    assert.doesNotMatch(status, /could not take over|Unfit/);
    assert.match((await hosts.admin(first, "switchover", "h3")).stderr, /runs with --never-own/);

    // The owner dies while the third machine copies what it has missed, which takes minutes at this rate.
    assert.equal(await hosts.supervisor(THIRD).stop("SIGTERM"), 0, hosts.logs);
    await ask(hosts, first, "PUT", `large/${LARGE_MIB}`);
    startThird(hosts);
    await hosts.until(async () => JSON.parse((await hosts.get(THIRD, "/status")) ?? "{}").leader > 0);
    await hosts.supervisor(first).stop("SIGKILL");
    await hosts.owner([second]);
    assert.doesNotMatch(hosts.supervisor(THIRD).output, /ready to keep a copy/);

    // Only the third machine takes this write to the server that returns.
    hosts.limitRate(THIRD, "1gbit");
    await hosts.supervisor(THIRD).line(/ready to keep a copy/);
    hosts.limitRate(THIRD, "10mbit");
    await ask(hosts, second, "PUT", "late/2");
    await hosts.supervisor(second).stop("SIGKILL");
    startServer(hosts, first);
    await hosts.owner([first]);
    assert.deepEqual((await ask(hosts, first)).files, { early: 1, large: LARGE_MIB, late: 2 });
    assert.doesNotMatch(hosts.supervisor(THIRD).output, /owns the volume|firewall/);
  }));

test("M10: an upload to an owner behind a thin link keeps its command", () =>
  withHosts(DEPLOYMENT, async (hosts) => {
    for (const host of HOSTS) hosts.start(host);
    await hosts.untilSound();
    hosts.limitRate(THIRD, "3mbit");
    await hosts.switchOver(THIRD);
    const { pid } = await ask(hosts, THIRD);
    assert.deepEqual(await ask(hosts, THIRD, "PUT", "upload/4"), { pid, files: { upload: 4 } });
  }));
