// What a replica is started with, after the program's thread has checked the options.
import type { MessagePort } from "node:worker_threads";
import type { CheckedReplica } from "../../library/for-products/replicas.js";
import type { StoreOption } from "../../library/for-products/threads.js";
import type { Timeouts } from "../../sql/writers/writer-queue.js";
import type { SharedBudget } from "../engine/memory-budget.js";
import type { EngineSettings } from "../engine/settings.js";
import type { WasmModule } from "../engine/wasm.js";
import type { ClockReading } from "./calls.js";

export const IN_MEMORY = ":memory:";
/** That of a replica which was opened without the options of a cluster. */
export const NO_ADDRESS = "127.0.0.1:0";
export const HOW_TO_GROW =
  "open it with id: 1 and only its own address in members, call addMember({ address }) for each new replica, and start the new replica with the join and address options";

/** The options of the database that are not those of a replica, with their defaults filled in. */
export interface SqlOptions extends Timeouts {
  readonly statementTimeoutMs: number;
  readonly maxAgeMs: number;
  readonly slowStatementMs: number;
  readonly engine: EngineSettings;
}

/** It can be sent to a thread, unless `replica` has a `network`. */
export interface Setup {
  readonly replica: Omit<
    CheckedReplica<never, never, never, never>,
    "own" | "machine" | "logger" | "metrics"
  >;
  readonly sql: SqlOptions;
  /** It has no port, and can never get another member. */
  readonly isLone: boolean;
  /** The program is closing a database that still has the directory. */
  readonly followsOwnReplica?: boolean;
  readonly hasLogger: boolean;
  /** The options whose `credentials` the program has. */
  readonly lent: readonly StoreOption[];
  readonly clock: ClockReading;
  /** Those of `SharedState`. */
  readonly words: Int32Array;
  readonly budget: SharedBudget;
  readonly module: WasmModule;
  /** The path of a module whose `crc32` is faster than that of zlib. The program's thread has loaded it already. */
  readonly checksumModule?: string | undefined;
}

/** The `workerData` of a replica's thread, with what it does not inherit from the program's. */
export interface ThreadData {
  readonly source: string;
  readonly leftovers: MessagePort;
  readonly dnsOrder: "ipv4first" | "ipv6first" | "verbatim";
  readonly isClusterWorker: boolean;
}

/** The thread gets one such message for each replica that it is to run. */
export interface StartMessage {
  readonly setup: Setup;
  readonly port: MessagePort;
}
