// Starts a database replica in the current Node.js thread, and serves the program over a channel.
import { NodeClock } from "../../library/for-products/files.js";
import { NODE_PLATFORM, startReplica } from "../../library/for-products/replicas.js";
import { type ChannelEnd, Updates, withProviders } from "../../library/for-products/threads.js";
import { pagesFolder } from "../blocks/files/node-disk.js";
import { IN_MEMORY, type Setup } from "../border/setup.js";
import { SharedState } from "../border/shared-state.js";
import { MemoryBudget } from "../engine/memory-budget.js";
import { slowLogOf } from "../tasks/observations.js";
import { partsInMemory } from "./in-memory.js";
import { NO_NETWORK, platformCheckingMembers } from "./lone-replica.js";
import { nodePageMachine } from "./pages/node-machine.js";
import { Pages } from "./pages/pages.js";
import { watchRoom } from "./room-alarm.js";
import { ProgramClock } from "./serving/program-clock.js";
import { type Served, type ServedParts, serveProgram } from "./serving/serve-program.js";
import { Sessions } from "./sessions/sessions.js";
import { nodeInspector, nodeThreads } from "./workers/node-threads.js";

/** `ownThread` is null if the program runs in this thread too. */
export function runReplica(
  setup: Setup,
  end: ChannelEnd,
  ownThread: Pick<ServedParts, "onEnvironment"> | null,
): Served["administered"] {
  const { replica: checked, sql, isLone, module } = setup;
  const isInMemory = checked.dataDir === IN_MEMORY;
  const programClock = new ProgramClock(NODE_PLATFORM.clock, setup.clock);
  const clock = Object.assign(new NodeClock(), ownThread && { wallNow: () => programClock.wallNow() });
  const updates = new Updates(clock);
  const logger = setup.hasLogger ? updates.logger : undefined;
  const closing = new AbortController();
  const stores = withProviders(
    { backups: checked.backupPlan, restore: checked.restore },
    setup.lent,
    (option) => () => {
      // B1: each retry would leave another request in the program's queue.
      if (sessions.context.isProgramHung) throw new Error("the program's event loop is blocked");
      return program.ask("credentials", option);
    },
  );
  const { own, ...files } = isInMemory
    ? partsInMemory(module)
    : {
        own: { waitsForLock: true, checksReplay: true },
        machine: nodePageMachine(nodeInspector(module, closing.signal)),
      };
  const started = startReplica({
    ...checked,
    ...files,
    ...(isLone && { network: NO_NETWORK, tcp: null }),
    own: {
      ...own,
      reportsBlockedLoop: checked.network !== null,
      platform: { ...platformCheckingMembers(setup), clock },
      warn: (text) => updates.warn(text),
    },
    backupPlan: stores.backups,
    restore: stores.restore,
    logger,
    metrics: undefined,
  });
  const { replica } = started;
  const pages = new Pages(replica);
  const workers = nodeThreads(module, pages, isInMemory ? null : pagesFolder(checked.dataDir));
  const sessions: Sessions = new Sessions(replica, pages, workers, {
    ...sql,
    // No other replica can commit anything that this one would miss.
    ...(isLone && { maxAgeMs: Number.POSITIVE_INFINITY }),
    memory: new MemoryBudget(setup.budget.totalBytes, setup.budget),
  });
  if (logger)
    sessions.context.observations.slowLog = slowLogOf(sql, (fields, text) =>
      logger.warn({ replica: replica.options.id, ...fields }, text),
    );
  if (!isLone)
    watchRoom(replica, sessions.context, checked.dataDir).catch((error: unknown) =>
      replica.report("free disk space is no longer being monitored", error),
    );
  const onClosing = (): void =>
    closing.abort(new Error("the database was closed before the file had been checked"));
  const shared = new SharedState(setup.words);
  const { program, administered }: Served = serveProgram(
    { ...started, ...ownThread, sessions, shared, programClock, updates, onClosing, admin: checked.admin },
    end,
  );
  return administered;
}
