// `npm run bench -- volume`: a program under three supervisors of `synod run`, beside the same one on the local disk.
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { freePorts } from "../../test/support/free-port.js";
import { type Running, start, startSynod } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { wholeNumber } from "../arguments.js";
import { amount, duration, markdownTable, ratio } from "../markdown.js";
import { median, medianRound } from "../median.js";

const APPLICATION = fileURLToPath(new URL("application.js", import.meta.url));
const IDS = [1, 2, 3];
const TOKEN = "a".repeat(32);
const ROUNDS = 3;
const MEASURE_MS = 3000;
const LARGE_MEBIBYTES = 64;
const FILES_PER_FOLDER = 1000;
const agent = new Agent({ keepAlive: true });

class Supervisors {
  readonly #folder = scratchFolder();
  readonly #base: number;
  readonly running = new Map<number, Running>();

  constructor(base: number) {
    this.#base = base;
  }

  forwarded(id: number): number {
    return this.#base + 10 + id;
  }

  admin(id: number, path: string, method = "GET"): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#base + 20 + id}${path}`, {
      method,
      headers: { authorization: `Bearer ${TOKEN}` },
    });
  }

  start(id: number): void {
    const base = this.#base;
    const volume = join(this.#folder, `volume${id}`);
    const env = {
      SYNOD_PEER_SECRET: TOKEN,
      SYNOD_ADMIN_TOKEN: TOKEN,
      SYNOD_CLUSTER_SIZE: "3",
      SYNOD_DISCOVER: IDS.map((each) => `127.0.0.1:${base + each}`).join(),
      SYNOD_LISTEN_PEER_URLS: `https://127.0.0.1:${base + id}`,
      SYNOD_LISTEN_ADMIN_URLS: `http://127.0.0.1:${base + 20 + id}`,
      SYNOD_FORWARD: `127.0.0.1:${this.forwarded(id)}=127.0.0.1:${base}`,
    };
    const flags = ["--name", `r${id}`, "--volume", volume, "--data-dir", join(this.#folder, `data${id}`)];
    const command = [process.execPath, APPLICATION, volume, String(base), String(id), "NORMAL"];
    this.running.set(id, startSynod(["run", ...flags, "--", ...command], { env }));
  }

  /** Resolves with the owner, once all are ready. */
  async settle(): Promise<number> {
    for (const id of IDS)
      await until(() =>
        this.admin(id, "/readyz").then(
          ({ ok }) => ok,
          () => false,
        ),
      );
    return Number(await ask(this.forwarded(1), "/insert"));
  }
}

function ask(port: number, path: string): Promise<string> {
  return new Promise((resolve, reject) =>
    get({ host: "127.0.0.1", port, path, agent }, (response) => resolve(text(response))).on("error", reject),
  );
}

async function rate(port: number, path: string, callers: number, ms = MEASURE_MS): Promise<number> {
  const since = performance.now();
  let done = 0;
  const call = async (): Promise<void> => {
    for (; performance.now() < since + ms; done += 1) await ask(port, path);
  };
  await Promise.all(Array.from({ length: callers }, call));
  return (done * 1000) / (performance.now() - since);
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  await work();
  return (performance.now() - since) / 1000;
}

/** On the local disk, the program has to sync each commit to lose nothing. */
async function printRates(supervisors: Supervisors, plainPort: number): Promise<void> {
  const plain = start(process.execPath, [APPLICATION, scratchFolder(), String(plainPort), "plain", "FULL"]);
  const port = supervisors.forwarded(await supervisors.settle());
  for (const each of [port, plainPort]) await rate(each, "/insert", 10, 8000);
  const works: Readonly<Record<string, (port: number) => Promise<number>>> = {
    "requests with five reads, 30 callers": (at) => rate(at, "/read", 30),
    "inserts, 1 caller": (at) => rate(at, "/insert", 1),
    "inserts, 30 callers": (at) => rate(at, "/insert", 30),
    "MiB of a large file": async (at) => LARGE_MEBIBYTES / (await seconds(() => ask(at, "/large"))),
  };
  const rows: string[][] = [];
  for (const [name, measure] of Object.entries(works)) {
    const rounds: { readonly local: number; readonly own: number }[] = [];
    for (let i = 0; i < ROUNDS; i += 1)
      rounds.push({ local: await measure(plainPort), own: await measure(port) });
    const { local, own } = medianRound(rounds, (round) => round.own / round.local);
    rows.push([name, `${amount(own)}/s`, `${amount(local)}/s`, ratio(own / local)]);
  }
  await plain.stop();
  console.log(markdownTable(["work", "volume", "local disk", "ratio"], rows).join("\n"));
}

/** Both end when the command is started, without the time that it takes to listen. */
async function printHandovers(supervisors: Supervisors): Promise<void> {
  const starts = (): number =>
    [...supervisors.running.values()]
      .flatMap(({ lines }) => lines)
      .filter((line) => line.includes("the command has started")).length;
  const failovers: number[] = [];
  const switchovers: number[] = [];
  for (let i = 0; i < ROUNDS; i += 1) {
    const next = ((await supervisors.settle()) % IDS.length) + 1;
    const startsBefore = starts();
    const switched = supervisors.admin(next, `/switchover?member=r${next}`, "POST");
    switchovers.push(await seconds(() => until(() => starts() > startsBefore)));
    await switched;
    // The former owner lets the others go first for a while.
    await sleep(6000);
    const owner = await supervisors.settle();
    const before = starts();
    supervisors.running.get(owner)!.process.kill("SIGKILL");
    failovers.push(await seconds(() => until(() => starts() > before)));
    supervisors.start(owner);
  }
  await supervisors.settle();
  console.log(
    `failover after kill -9: ${duration(median(failovers))}; switchover: ${duration(median(switchovers))}`,
  );
}

/** One supervisor mounts an imported volume, and its command reads every file. */
async function printSize(files: number, megabytes: number): Promise<void> {
  const source = scratchFolder();
  const folder = scratchFolder();
  const bytes = randomBytes(Math.ceil((megabytes * 1e6) / files));
  for (let i = 0; i < files; i += 1) {
    const parent = join(source, String(Math.floor(i / FILES_PER_FOLDER)));
    if (i % FILES_PER_FOLDER === 0) mkdirSync(parent);
    writeFileSync(join(parent, String(i)), bytes);
  }
  const flags = ["--data-dir", join(folder, "data")];
  const importing = await seconds(() => startSynod(["volume", "import", source, ...flags]).succeeded());
  const script = 'ls "$0" >/dev/null; echo mounted; tar -c -C "$0" . | wc -c; echo read; exec sleep 600';
  const volume = join(folder, "volume");
  const supervisor = startSynod(["run", ...flags, "--volume", volume, "--", "sh", "-c", script, volume]);
  const starting = await seconds(() => supervisor.line(/ready to run/));
  const mounting = await seconds(() => supervisor.line("mounted"));
  const reading = await seconds(() =>
    until(
      () => supervisor.lines.includes("read"),
      () => supervisor.output,
      { timeoutMs: 3_600_000, everyMs: 100 },
    ),
  );
  const peakKibibytes = Number(
    /^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${supervisor.pid}/status`, "latin1"))![1],
  );
  await supervisor.stop("SIGTERM");
  console.log(
    `${amount(megabytes)} MB in ${amount(files)} files: import ${duration(importing)}, the replica's start ${duration(starting)}, mount ${duration(mounting)}, ` +
      `reading all ${duration(reading)}, peak memory ${amount((peakKibibytes * 1024) / 1e6, "MB")}`,
  );
}

/** Returns the exit code. */
export async function benchVolume(args: readonly string[]): Promise<number> {
  const option = (standard: string) => ({ type: "string", default: standard }) as const;
  const { values } = parseArgs({
    args: [...args],
    options: { part: option(""), files: option("200000"), megabytes: option("5000") },
  });
  if (!["", "rates", "failover", "size"].includes(values.part))
    throw new Error(`--part ${values.part}: there are rates, failover and size`);
  const runs = (part: string): boolean => values.part === "" || values.part === part;
  if (runs("rates") || runs("failover")) {
    const base = await freePorts([0, 4, ...IDS.flatMap((id) => [id, 10 + id, 20 + id])]);
    const supervisors = new Supervisors(base);
    for (const id of IDS) supervisors.start(id);
    try {
      if (runs("rates")) await printRates(supervisors, base + 4);
      if (runs("failover")) await printHandovers(supervisors);
    } finally {
      await Promise.all([...supervisors.running.values()].map((running) => running.stop("SIGTERM")));
    }
  }
  if (runs("size"))
    await printSize(wholeNumber("files", values.files, 1), wholeNumber("megabytes", values.megabytes, 1));
  return 0;
}
