// The requests that Kubernetes makes of its store, as steps that each client implements. Keys and values are random.
import type { Row, Sizes } from "../suite.js";

export const PREFIX = "/registry/pods/";
export const VALUE_BYTES = 3000;
export const WRITERS = 128;
export const PAGE_SIZE = 500;

/** Writes change each object once, if its revision is as expected. Reads are repeated for `Sizes.seconds`. */
export const STEPS = [
  { name: "create", title: `create (compare and put), ${WRITERS} in flight`, unit: "objects" },
  { name: "update", title: "update, with a watch that has `prev_kv`", unit: "objects" },
  { name: "list-pages", title: `list in pages of ${PAGE_SIZE}`, unit: "objects" },
  { name: "list-whole", title: "whole list", unit: "objects" },
  { name: "keys-only", title: "list of keys only", unit: "keys" },
  { name: "count", title: "count", unit: "counts" },
  { name: "watch-history", title: "watch from an old revision, with `prev_kv`", unit: "events" },
  {
    name: "beside-lists",
    title: "p99 of one writer beside lists and a compaction",
    unit: null,
    shows: "p99",
  },
] as const satisfies readonly Row[];

export type Step = (typeof STEPS)[number]["name"];

export interface StepOutcome {
  readonly units: number;
  readonly seconds: number;
  /** The milliseconds that each write took. */
  readonly times?: readonly number[];
}

/** A client with one connection to one member. A step rejects if a call fails, or if objects are missing. */
export interface ObjectLoad {
  /** The processes that it has started. */
  readonly pids: readonly number[];
  run(step: Step): Promise<StepOutcome>;
  close(): unknown;
}

export type StartLoad = (endpoint: string, sizes: Sizes) => Promise<ObjectLoad>;
