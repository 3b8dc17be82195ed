// `npm run bench -- --part embedded`: commands per second of a counter that a program replicates in three processes, at
// the leader, fsync on. Beside it the bare limit: three processes that only batch, sync and acknowledge.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../test/support/free-port.js";
import { median } from "../median.js";

/** What a member is asked to do, and its answer. */
export interface EmbeddedLoad {
  /** Commands in flight at a time. */
  readonly outstanding: number;
  readonly seconds: number;
  /** Length of a text in each command; 0: none. */
  readonly bytes: number;
}

export interface EmbeddedRate {
  readonly perSecond: number;
  /** Microseconds of CPU that the leader took for each command. */
  readonly cpuMicros: number;
}

const IDS = [1, 2, 3];
const RUNS = 3;
const COUNTS = [1, 100, 1000];
const LARGE = [10_000, 100_000, 400_000];
/** Bytes in flight when large commands are measured. */
const LARGE_IN_FLIGHT = 4_000_000;

export async function benchEmbedded(seconds: number): Promise<void> {
  const replicas = await Trio.start("./replica.js");
  const rates = new Map<number, EmbeddedRate>();
  try {
    await replicas.rate({ outstanding: 1000, seconds, bytes: 0 }); // Warms up the compilers.
    for (const outstanding of COUNTS) {
      rates.set(outstanding, await replicas.median({ outstanding, seconds, bytes: 0 }));
    }
    for (const bytes of LARGE) {
      const outstanding = Math.ceil(LARGE_IN_FLIGHT / bytes);
      const { perSecond } = await replicas.median({ outstanding, seconds, bytes });
      console.log(`embedded, commands of ${bytes / 1000} KB: ${((perSecond * bytes) / 1e6).toFixed(0)} MB/s`);
    }
  } finally {
    await replicas.close();
  }
  const bare = await Trio.start("./bare-member.js");
  try {
    for (const outstanding of COUNTS) {
      const limit = await bare.median({ outstanding, seconds, bytes: 0 });
      console.log(
        `embedded, ${outstanding} outstanding: ${describe(rates.get(outstanding)!)}; bare limit: ${describe(limit)}`,
      );
    }
  } finally {
    await bare.close();
  }
}

function describe({ perSecond, cpuMicros }: EmbeddedRate): string {
  return `${Math.round(perSecond)} commands/s, ${cpuMicros.toFixed(1)} us of CPU each`;
}

/** Three processes of a kind. The first to say that it leads gets the load. */
class Trio {
  readonly #folder: string;
  readonly #members: readonly ChildProcess[];
  #leader: ChildProcess | null = null;

  private constructor(folder: string, members: readonly ChildProcess[]) {
    this.#folder = folder;
    this.#members = members;
  }

  static async start(script: string): Promise<Trio> {
    const folder = await mkdtemp(join(tmpdir(), "synod-bench-"));
    const base = await freePorts(IDS);
    const program = new URL(script, import.meta.url);
    const members = IDS.map((id) => fork(program, [String(id), String(base), join(folder, String(id))]));
    const trio = new Trio(folder, members);
    // They do not outlive this process, whatever ends it.
    process.once("exit", () => trio.#kill());
    try {
      trio.#leader = await Promise.race(members.map(leading));
    } catch (error) {
      await trio.close();
      throw error;
    }
    return trio;
  }

  async rate(load: EmbeddedLoad): Promise<EmbeddedRate> {
    const answer = once(this.#leader!, "message");
    this.#leader!.send(load);
    const [rate] = (await answer) as [EmbeddedRate];
    return rate;
  }

  async median(load: EmbeddedLoad): Promise<EmbeddedRate> {
    const rates: EmbeddedRate[] = [];
    for (let run = 0; run < RUNS; run += 1) rates.push(await this.rate(load));
    return {
      perSecond: median(rates.map(({ perSecond }) => perSecond)),
      cpuMicros: median(rates.map(({ cpuMicros }) => cpuMicros)),
    };
  }

  #kill(): void {
    for (const member of this.#members) member.kill("SIGKILL");
  }

  async close(): Promise<void> {
    const running = this.#members.filter(
      ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
    );
    const ended = running.map((member) => once(member, "exit"));
    this.#kill();
    await Promise.all(ended);
    await rm(this.#folder, { recursive: true, force: true });
  }
}

/** Resolves when the member leads. Rejects if it ends. */
async function leading(member: ChildProcess): Promise<ChildProcess> {
  const ended = once(member, "exit").then(([code]) => {
    throw new Error(`a member of the benchmark ended with status ${String(code)}`);
  });
  ended.catch(() => {});
  await Promise.race([once(member, "message"), ended]);
  return member;
}
