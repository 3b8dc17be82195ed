// The arguments of `npm run bench -- store`. Rule: invalid ones are reported before anything is started.
import { existsSync, statfsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { wholeNumber } from "../arguments.js";

const OPTIONS = {
  keys: { type: "string", default: "1000000" },
  "value-bytes": { type: "string", default: "256" },
  folder: { type: "string" },
  seconds: { type: "string", default: "20" },
  rate: { type: "string", default: "1000" },
  rounds: { type: "string", default: "3" },
  minutes: { type: "string", default: "30" },
  etcd: { type: "boolean", default: false },
} as const;
/** tmpfs and ramfs. Syncs cost nothing there, and files take up memory. */
const IN_MEMORY = [0x01021994, 0x858458f6];

/** The measurement of one system with one number of keys. */
export interface StoreRun {
  readonly keys: number;
  readonly valueBytes: number;
  /** A folder on a disk. Each run creates its own folder in it and removes it afterwards. */
  readonly folder: string;
  /** The length of each phase of puts. */
  readonly seconds: number;
  /** Puts per second in the phases with a fixed rate. */
  readonly rate: number;
  /** Snapshots at that rate. If they are short, one garbage collection can decide the result of a single round. */
  readonly rounds: number;
  /** It is aborted after this time. */
  readonly minutes: number;
}

export interface StorePlan extends Omit<StoreRun, "keys"> {
  /** Numbers of keys, in ascending order. */
  readonly sizes: readonly number[];
  readonly withEtcd: boolean;
}

/** Throws an `Error` if the arguments are not valid. */
export function readStorePlan(args: string[]): StorePlan {
  const { values } = parseArgs({ args, options: OPTIONS });
  const number = (name: "seconds" | "rate" | "minutes", least: number): number => {
    const value = Number(values[name]);
    if (Number.isFinite(value) && value >= least) return value;
    throw new Error(`--${name} ${values[name]} is not a number from ${least}`);
  };
  if (values.folder === undefined) throw new Error("--folder DIR is missing: give a folder on a disk");
  const folder = resolve(values.folder);
  if (!existsSync(folder)) throw new Error(`${folder} does not exist: give a folder on a disk with --folder`);
  if (IN_MEMORY.includes(statfsSync(folder).type)) {
    throw new Error(`${folder} is a file system in memory: give a folder on a disk with --folder`);
  }
  return {
    sizes: values.keys
      .split(",")
      .map((keys) => wholeNumber("keys", keys, 100))
      .sort((a, b) => a - b),
    valueBytes: wholeNumber("value-bytes", values["value-bytes"], 1),
    folder,
    seconds: number("seconds", 1),
    rate: number("rate", 1),
    rounds: wholeNumber("rounds", values.rounds, 1),
    minutes: number("minutes", 1),
    withEtcd: values.etcd,
  };
}
