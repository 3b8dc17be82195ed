// The rows that the chart shows. They include those that etcd wins.
import { amount } from "../markdown.js";
import type { Result, Run } from "./results.js";

export interface Headline {
  /** At most 45 characters fit. */
  readonly label: string;
  readonly table: string;
  readonly row: string;
}

export interface Group {
  readonly title: string;
  readonly better: "higher" | "lower";
  readonly headlines: readonly Headline[];
}

const OBJECTS = "20,000 objects of 3 KB, through etcd's Go client";
const SMALL = "Values of 256 bytes";
const QUIET = "A quiet cluster";
const APISERVER = "kube-apiserver over TLS, 5,000 ConfigMaps of 3 KB";
const MILLION = "1,000,000 keys with values of 256 bytes";

export const GROUPS: readonly Group[] = [
  {
    title: "Throughput",
    better: "higher",
    headlines: [
      { label: "create 3 KB objects", table: OBJECTS, row: "create" },
      { label: "update them, with a watch", table: OBJECTS, row: "update" },
      { label: "list them in one call", table: OBJECTS, row: "list-whole" },
      { label: "small puts, 1,000 in flight", table: SMALL, row: "put" },
    ],
  },
  {
    title: "Time",
    better: "lower",
    headlines: [
      { label: "kube-apiserver: failover stall", table: APISERVER, row: "failover" },
      { label: "kube-apiserver: startup", table: APISERVER, row: "start" },
      { label: "catch up on a million keys", table: MILLION, row: "bring back one that missed all" },
      { label: "CPU per second, at 20 puts/s", table: QUIET, row: "few-puts" },
    ],
  },
  {
    title: "Memory per member",
    better: "lower",
    headlines: [
      { label: "a million keys, no page cache", table: MILLION, row: "memory steady, anonymous" },
      { label: "after small puts, resident", table: SMALL, row: "put, resident memory" },
    ],
  },
];

export const HEADLINES: readonly Headline[] = GROUPS.flatMap(({ headlines }) => headlines);

/** Throws an `Error` if the run lacks it. */
export function resultOf({ results }: Run, { table, row }: Headline): Result {
  const result = results.find((each) => each.table === table && each.row === row);
  if (result === undefined) throw new Error(`the results have no row "${row}" in a table "${table}"`);
  return result;
}

/** A figure as docs/performance.md writes it. */
export function shown(value: number, unit: string): string {
  if (unit === "/s") return `${amount(Math.round(value))}/s`;
  if (unit !== "s") return amount(Math.round(value), unit);
  return value >= 1 ? `${value.toFixed(1)} s` : amount(Math.round(value * 1000), "ms");
}
