// The CPU time of three idle supervisors, with their keeper and their command, beside three idle SQL servers.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../test/support/free-port.js";
import { type Running, startSynod } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { amount, ratio } from "../markdown.js";
import { IDS, type Supervisors, TOKEN } from "./supervisors.js";

/** V8 tidies its heaps for a while after the start. */
const SETTLE_MS = 25_000;
const MEASURE_MS = 30_000;
const TICK_MS = 10;

/** With that of all descendants. */
function cpuMsOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ")[1]!.split(" ");
  const ticks = fields.slice(11, 15).reduce((sum, each) => sum + Number(each), 0);
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1").match(/\d+/g) ?? [],
  );
  return children.reduce((sum, child) => sum + cpuMsOf(Number(child)), ticks * TICK_MS);
}

export async function printIdle(supervisors: Supervisors): Promise<void> {
  const base = await freePorts(IDS.flatMap((id) => [id, 10 + id]));
  const folder = scratchFolder();
  const servers = IDS.map((id) => {
    const env = {
      SYNOD_PEER_SECRET: TOKEN,
      SYNOD_TOKEN: TOKEN,
      SYNOD_CLUSTER_SIZE: "3",
      SYNOD_DISCOVER: IDS.map((each) => `127.0.0.1:${base + each}`).join(),
      SYNOD_LISTEN_PEER_URLS: `https://127.0.0.1:${base + id}`,
      SYNOD_LISTEN_CLIENT_URLS: `http://127.0.0.1:${base + 10 + id}`,
    };
    return startSynod(["sql", "serve", "--name", `s${id}`, "--data-dir", join(folder, String(id))], { env });
  });
  await Promise.all([supervisors.settle(), ...servers.map((server) => server.line(/ready to serve/))]);
  const sumOf = (all: Iterable<Running>): number => [...all].reduce((sum, { pid }) => sum + cpuMsOf(pid), 0);
  const read = (): number[] => [sumOf(supervisors.running.values()), sumOf(servers)];
  await sleep(SETTLE_MS);
  const before = read();
  await sleep(MEASURE_MS);
  const [own, plain] = read().map((ms, i) => ((ms - before[i]!) * 1000) / MEASURE_MS);
  await Promise.all(servers.map((server) => server.stop("SIGTERM")));
  console.log(
    `idle, in ms of CPU a second: supervisors ${amount(own!)}, SQL servers ${amount(plain!)}, ratio ${ratio(own! / plain!)}`,
  );
}
