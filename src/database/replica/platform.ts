// What a database replica gets from the machine on which it runs. The search `database` has another implementation.
import type { CancelSignal } from "../../base/cancel.js";
import { type CheckedReplica, NODE_PLATFORM, type Platform } from "../../library/for-products/replicas.js";
import type { ServiceLimits } from "../../sql/hrana/service.js";
import type { Entry } from "../blocks/changes/entry.js";
import { pagesFolder } from "../blocks/files/node-disk.js";
import { IN_MEMORY, type Setup } from "../border/setup.js";
import { partsInMemory } from "./in-memory.js";
import type { PageReplica } from "./pages/machine.js";
import { nodePageMachine } from "./pages/node-machine.js";
import type { Pages } from "./pages/pages.js";
import { watchRoom } from "./room-alarm.js";
import type { Context } from "./sessions/context.js";
import { nodeInspector, nodeThreads } from "./workers/node-threads.js";
import type { ThreadPlatform } from "./workers/port.js";

type CheckedPages = CheckedReplica<Entry, boolean, never, never>;

/** The state machine, and the options that depend on where it keeps its files. */
export type StoredParts = Pick<CheckedPages, "own" | "machine"> &
  Partial<Pick<CheckedPages, "dataDir" | "storage">>;

export interface DatabasePlatform {
  /** The clock, the network and the disk of the log. */
  readonly ofReplica: Platform;
  /** Default: the usual limits of `database.fetch`. */
  readonly limits?: ServiceLimits | undefined;
  /** `closing` ends the check of an import. */
  storedParts(closing: CancelSignal): StoredParts;
  threads(pages: Pages): ThreadPlatform;
  /** Runs until the replica stops. */
  watchRoom(replica: PageReplica, context: Context): Promise<void>;
}

export function nodePlatform({
  replica: { dataDir },
  sql,
  module,
  followsOwnReplica = false,
}: Setup): DatabasePlatform {
  const isInMemory = dataDir === IN_MEMORY;
  return {
    ofReplica: NODE_PLATFORM,
    storedParts: (closing) =>
      isInMemory
        ? partsInMemory(module)
        : {
            own: { waitsForLock: true, followsOwnReplica, checksReplay: true },
            machine: nodePageMachine(nodeInspector(module, closing)),
          },
    threads: (pages) => nodeThreads(module, sql.engine, pages, isInMemory ? null : pagesFolder(dataDir)),
    watchRoom: (replica, context) => watchRoom(replica, context, dataDir),
  };
}
