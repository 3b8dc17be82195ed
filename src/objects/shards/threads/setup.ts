// What the threads of a node start with, and what they offer each other. The program's thread starts that of the hub,
// which starts and watches those of the hosts, so that none of them ever waits for the program's event loop.

import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { type MessagePort, parentPort, SHARE_ENV, Worker } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import type { AgentCalls, ProductReport } from "../../../library/for-products/admin.js";
import { NODE_PLATFORM, type OwnOptions } from "../../../library/for-products/replicas.js";
import type {
  ControlCalls,
  ProgramCalls,
  SentError,
  StoreOption,
} from "../../../library/for-products/threads.js";
import type { Assembly } from "../assembly.js";
import { refusingOtherForm } from "../data-form.js";
import { NODE_FOLDERS } from "../host/copy-folders.js";
import type { HostPort, HubPort, RouterPort } from "../mesh/messages.js";
import { loadProgram } from "./program-module.js";

export interface Setup extends Pick<Assembly, "settings" | "replica"> {
  /** Of the module with the objects. */
  readonly path: string;
  readonly cacheSize: number | undefined;
  readonly search: OwnOptions;
}

export interface HubData {
  readonly synodSetup: Setup;
  /** To the router, one for each host. */
  readonly ports: MessagePort[];
  /** For `announceLeftoversTo`. */
  readonly leftovers: MessagePort;
  /** The options whose `credentials` the program has. */
  readonly lent: readonly StoreOption[];
}

export interface HostData {
  readonly synodSetup: Setup;
  /** To the router. */
  readonly port: MessagePort;
  /** Which of the node's hosts it is. */
  readonly index: number;
  /** Shared with its `Watchdog`. */
  readonly notes: Int32Array;
}

/** A host offers the router none. */
export type NoFunctions = Record<never, never>;

export interface ProgramForHub extends ProgramCalls, Pick<Required<RouterPort>, "onView" | "onCarrying"> {
  /** The last host has been stopped. */
  stalled(alarm: string): void;
  describe(): ProductReport;
}

export interface HubForProgram extends ControlCalls, AgentCalls {
  /** Whether a debugger can attach to the process. Only the main thread is told that by Node.js. */
  inspectorChanged(isOpen: boolean): void;
  exit(): void;
}

export type HubForHost = Pick<HubPort, "publish" | "warn"> & { fail(error: SentError): void };
export type HostForHub = Omit<HostPort, "receive"> & { close(): Promise<void>; exit(): void };

export function assemblyOf({ path, cacheSize, search, settings, replica }: Setup): Assembly {
  const own = { ...search, platform: refusingOtherForm(NODE_PLATFORM, NODE_FOLDERS, replica.dataDir, true) };
  return { own, folders: NODE_FOLDERS, settings, replica, program: { ...loadProgram(path), cacheSize } };
}

export function startThread(part: "hub" | "host", workerData: HubData | HostData): Worker {
  const url = new URL(`dist/program/${part}-thread.js`, packageOf(workerData.synodSetup.path));
  // Workers inherit the process's flags, and `--input-type` forbids a file as the entry point.
  const source = encodeURIComponent(`import ${JSON.stringify(url)}`);
  return new Worker(new URL(`data:text/javascript,${source}`), {
    // A copy would miss what the program changes later, such as renewed keys for backups.
    env: SHARE_ENV,
    workerData,
    transferList: "ports" in workerData ? [...workerData.ports, workerData.leftovers] : [workerData.port],
  });
}

/** In a thread that `startThread` has started: the port to the one that did. */
export function portToParent(): MessagePort {
  assert(parentPort !== null, "this module runs only in a worker thread");
  return parentPort;
}

/** This file may be in a bundle or CommonJS, and not know where it is. The module of the objects imports Synod too. */
function packageOf(path: string): URL {
  try {
    return pathToFileURL(createRequire(path).resolve("synod/package.json"));
  } catch (cause) {
    throw new TypeError(`with threads, the package synod must be installed where ${path} can import it`, {
      cause,
    });
  }
}
