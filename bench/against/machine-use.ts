// Measures who uses the machine's processors: the measured members, this program with its load, or others.
import { readFile } from "node:fs/promises";

/** Linux reports the CPU time of programs in hundredths of a second, whatever the kernel uses internally. */
const TICKS_PER_SECOND = 100;

/** All of these are in seconds. */
export interface MachineUse {
  readonly members: number;
  /** This process, the programs that it has started and that have ended, and those that make the load. */
  readonly load: number;
  /** Everything that ran on the machine. */
  readonly all: number;
  /** What the processors could have done: their number times the time that has passed. */
  readonly capacity: number;
}

export async function readMachineUse(
  members: readonly number[],
  load: readonly number[],
): Promise<MachineUse> {
  const self = await readStat("self");
  return {
    members: await readSeconds(members),
    load: ownSeconds(self) + childSeconds(self) + (await readSeconds(load)),
    ...machineSeconds(await readFile("/proc/stat", "latin1")),
  };
}

/** The CPU time of the thread that a process began with, in seconds. In Node.js, it runs the event loop. */
export async function readMainThread(pid: number): Promise<number> {
  return ownSeconds(await readStat(`${pid}/task/${pid}`));
}

async function readSeconds(pids: readonly number[]): Promise<number> {
  const stats = await Promise.all(pids.map((pid) => readStat(String(pid))));
  return stats.reduce((sum, stat) => sum + ownSeconds(stat), 0);
}

/** The share of the machine that neither the members nor their load used between the two readings. */
export function shareOfOthers(before: MachineUse, after: MachineUse): number {
  const own = after.members - before.members + after.load - before.load;
  return Math.max(0, after.all - before.all - own) / (after.capacity - before.capacity);
}

/** The fields of /proc/PID/stat after the name, which may contain anything. */
async function readStat(folder: string): Promise<number[]> {
  const text = await readFile(`/proc/${folder}/stat`, "latin1");
  return text
    .slice(text.lastIndexOf(")") + 2)
    .split(" ")
    .map(Number);
}

const ownSeconds = (stat: readonly number[]): number => (stat[11]! + stat[12]!) / TICKS_PER_SECOND;
const childSeconds = (stat: readonly number[]): number => (stat[13]! + stat[14]!) / TICKS_PER_SECOND;

/** Reads /proc/stat. Interrupts are not counted, because most of them belong to the sockets that are measured. */
export function machineSeconds(text: string): Pick<MachineUse, "all" | "capacity"> {
  const times = text
    .slice(0, text.indexOf("\n"))
    .trim()
    .split(/\s+/)
    .slice(1, 9)
    .map((ticks) => Number(ticks) / TICKS_PER_SECOND);
  const [user = 0, nice = 0, system = 0, , , , , stolen = 0] = times;
  return { all: user + nice + system + stolen, capacity: times.reduce((a, b) => a + b, 0) };
}
