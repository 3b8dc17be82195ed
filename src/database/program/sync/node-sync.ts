// Synchronous connections on Node.js: the program's thread reads blocks as a worker does, and sleeps for the rest.
import { nextTick, queueMicrotask } from "../../../runtime/timers.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { Unreadable } from "../../blocks/blocks.js";
import { MemoryFolder } from "../../blocks/files/memory-folder.js";
import { nodeScratchDisk, pagesFolder } from "../../blocks/files/node-disk.js";
import type { BlockReply, BlockRequest } from "../../blocks/sharing/link.js";
import { WorkerBlocks } from "../../blocks/sharing/worker-blocks.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import { IN_MEMORY, type Setup } from "../../border/setup.js";
import { NODE_HOST } from "../../tasks/node-host.js";
import { readClock } from "../node-program.js";
import type { ProgramSide } from "../program-side.js";
import { CallbackQueue } from "./callback-queue.js";
import { Sleeper, type TakeDelivery } from "./sleeper.js";
import { SyncContext, type SyncHost } from "./sync-context.js";
import { ask } from "./waits.js";

export interface SyncAccess {
  readonly context: SyncContext;
  readonly callbacks: CallbackQueue;
  readonly sleeper: Pick<Sleeper, "run">;
  readonly dataDir: string;
}

const THIS_THREAD: SyncHost["thread"] = { lastReplica: null };

/** The result throws if a connection would wait for its own thread (Y2). */
export function syncAccessOf(
  program: ProgramSide,
  setup: Setup,
  takeDelivery: TakeDelivery | undefined,
): () => SyncAccess {
  let access: SyncAccess | undefined;
  let startNeedsProgram = setup.lent.includes("restore");
  const onStarted = (): void => {
    startNeedsProgram = false;
  };
  program.replica.remote.started().then(onStarted, onStarted);
  return () => {
    if (takeDelivery === undefined)
      throw new TypeError(
        "connectSync cannot be used with the network option, because it would block the thread that the network runs on: use database.fetch or database.sqlite3",
      );
    if (startNeedsProgram)
      throw new TypeError(
        "startup needs the restore.credentials callback, which cannot run during a synchronous call: await database.ready() before connectSync",
      );
    access ??= open(program, setup, takeDelivery);
    return access;
  };
}

function open(
  program: ProgramSide,
  { replica: { dataDir }, sql, module }: Setup,
  takeDelivery: TakeDelivery,
): SyncAccess {
  const { replica } = program;
  const sleeper = new Sleeper(replica, takeDelivery);
  const isOnDisk = dataDir !== IN_MEMORY;
  const askForBlocks = (request: BlockRequest): BlockReply => {
    try {
      return sleeper.run(ask(replica, "readBlocks", request));
    } catch (error) {
      throw error instanceof SqlError ? new Unreadable("released", error.message) : error;
    }
  };
  const blocks = new WorkerBlocks(askForBlocks, isOnDisk);
  void replica.waiters.until(() => replica.isClosing).then(() => blocks.close());
  const context = new SyncContext(program, {
    ...NODE_HOST,
    module,
    settings: sql.engine,
    blocks,
    disk: isOnDisk ? nodeScratchDisk(pagesFolder(dataDir), true) : new MemoryFolder(),
    sizes: PAGE_SIZES,
    options: sql,
    thread: THIS_THREAD,
    // From a microtask, the next tick comes after all other microtasks.
    afterCallback: (task) => queueMicrotask(() => nextTick(task)),
    defer: queueMicrotask,
    soon: (task) => replica.clock.soon(task),
    isDateFaked: () => readClock().fakedWallNow !== null,
  });
  return { context, callbacks: new CallbackQueue(context), sleeper, dataDir };
}
