// `npm run bench -- volume`: a program under three supervisors of `synod run`, beside GlusterFS and the local disk.
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { freePorts } from "../../test/support/free-port.js";
import { startSynod } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { wholeNumber } from "../arguments.js";
import { amount, duration } from "../markdown.js";
import { median } from "../median.js";
import { printIdle } from "./idle.js";
import { printRates } from "./rates.js";
import { IDS, PORTS, Supervisors, seconds } from "./supervisors.js";

const ROUNDS = 3;
const FILES_PER_FOLDER = 1000;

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
  if (!["", "idle", "rates", "failover", "size"].includes(values.part))
    throw new Error(`--part ${values.part}: there are idle, rates, failover and size`);
  const runs = (part: string): boolean => values.part === "" || values.part === part;
  if (["idle", "rates", "failover"].some(runs)) {
    const supervisors = new Supervisors(await freePorts(PORTS));
    for (const id of IDS) supervisors.start(id);
    try {
      if (runs("idle")) await printIdle(supervisors);
      if (runs("rates")) await printRates(supervisors);
      if (runs("failover")) await printHandovers(supervisors);
    } finally {
      await Promise.all([...supervisors.running.values()].map((running) => running.stop("SIGTERM")));
    }
  }
  if (runs("size"))
    await printSize(wholeNumber("files", values.files, 1), wholeNumber("megabytes", values.megabytes, 1));
  return 0;
}
