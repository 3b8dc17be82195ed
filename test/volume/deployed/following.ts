// What the tests share that follow the volume's guide on `Machines`: its commands, an application, and a client.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { blocksOf } from "../../support/document-examples.js";
import { HOSTS } from "../hosts.js";
import type { Machines } from "./machines.js";

export const GUIDE = "docs/volume/guide.md";
export const [INSTALL = ""] = blocksOf("docs/install.md", "sh", "## The release archive");
export const APP_UID = 990;
const TOKEN = "a".repeat(32);
export const OTHER_TOKEN = "b".repeat(32);

/**
 * It keeps each upload as a file, which it never syncs. With the file `slow`, it takes a while to stop. While it runs,
 * it adds a number of its own to the file that `HEARTBEATS` names.
 */
export const applicationOf = (release: number): string => `
const fs = require("fs"), { DATA: data = "/srv/app/data", ADDRESS = "127.0.0.1", HEARTBEATS } = process.env;
fs.mkdirSync(data + "/uploads", { recursive: true });
require("http").createServer(({ method, url }, response) => {
  if (method === "PUT") fs.writeFileSync(data + "/uploads" + url, url);
  if (method === "DELETE") fs.rmSync(data + "/uploads" + url);
  response.end(JSON.stringify({ release: ${release}, uploads: fs.readdirSync(data + "/uploads").sort() }));
}).listen(3000, ADDRESS);
const own = Math.random() + "\\n", beat = () => fs.appendFileSync(HEARTBEATS, own);
if (HEARTBEATS) beat(), setInterval(beat, 50);
process.on("SIGTERM", () =>
  setTimeout(() => (fs.writeFileSync(data + "/stopped", ""), process.exit(0)), fs.existsSync(data + "/slow") ? 8000 : 0));`;

/** The lines of a script that write this file. */
export const writing = (path: string, text: string): string => `cat >${path} <<'END'\n${text}\nEND\n`;

export const otherThan = (host: number): number => (host % HOSTS.length) + 1;

/** The blocks of commands under this heading. */
export function guide(heading: string): string[] {
  return blocksOf(GUIDE, "sh", `## ${heading}`).map((block) =>
    block
      .replace("the secret", "s".repeat(32))
      .replace("the token", TOKEN)
      .replace("another secret", "t".repeat(32))
      .replace("another token", OTHER_TOKEN)
      .replaceAll("s3://bucket/app/", "/mnt/backups"),
  );
}

/** Follows the step that starts the units. Resolves with what the first machine prints. */
export async function startAll(machines: Machines): Promise<string> {
  const [, , starting] = guide("Move it in");
  const untilReady =
    'timeout 120 grep -q "ready to run the command" < <(journalctl -u synod-run -f --no-tail)';
  await machines.onAll(`echo "export SYNOD_ADMIN_TOKEN=${TOKEN}" >>.profile`);
  const [status] = await machines.onAll(starting!.replace(/^journalctl .*/m, untilReady));
  return status!;
}

/** Each step needs those before it, so the first failure ends the test. */
export function stepsOf(t: TestContext): (name: string, work: () => Promise<void>) => Promise<void> {
  return async (name, work) => {
    let isDone = false;
    await t.test(name, async () => {
      await work();
      isDone = true;
    });
    assert.ok(isDone, `it has got no further than this step: ${name}`);
  };
}

interface Answer {
  readonly release: number;
  readonly uploads: readonly string[];
}

/** Null unless the application answers. */
export async function ask(
  { hosts }: Machines,
  host: number,
  method = "GET",
  path = "",
  port = 8080,
): Promise<Answer | null> {
  const url = `http://${hosts.address(host)}:${port}/${path}`;
  return fetch(url, { method, headers: { connection: "close" }, signal: AbortSignal.timeout(20_000) })
    .then((response) => response.json() as Promise<Answer>)
    .catch(() => null);
}

/** What the application has confirmed. */
export class Uploads {
  readonly #machines: Machines;
  readonly names: string[];

  constructor(machines: Machines, names: string[]) {
    this.#machines = machines;
    this.names = names;
  }

  /** It also checks that all earlier ones are still there. */
  async add(host: number, name: string): Promise<void> {
    this.names.push(name);
    const answer = await this.#machines.until(() => ask(this.#machines, host, "PUT", name));
    assert.deepEqual(answer.uploads, this.names.sort());
  }
}

/** Resolves with the owner, once all three are ready and the application answers. */
export async function settle(machines: Machines): Promise<number> {
  for (const host of HOSTS)
    await machines.until(
      async () => (await machines.attempt(host, "curl -sf http://127.0.0.1:9100/readyz")).status === 0,
    );
  // `/readyz` does not wait for the command, and a process that has just begun has no heartbeat or signal handler yet.
  await machines.until(() => ask(machines, 1));
  return machines.until(async () => {
    for (const host of HOSTS)
      if ((await machines.attempt(host, `pgrep -u ${APP_UID} -f app.js`)).status === 0) return host;
    return null;
  });
}
