// Starts a database replica in the current thread, and serves the program over a channel.
import type { Clock } from "../../base/clock.js";
import { startReplica } from "../../library/for-products/replicas.js";
import { type ChannelEnd, Updates, withProviders } from "../../library/for-products/threads.js";
import type { Setup } from "../border/setup.js";
import { SharedState } from "../border/shared-state.js";
import { MemoryBudget } from "../engine/memory-budget.js";
import { slowLogOf } from "../tasks/observations.js";
import { NO_NETWORK, platformCheckingMembers } from "./lone-replica.js";
import type { PageReplica } from "./pages/machine.js";
import { Pages } from "./pages/pages.js";
import { type DatabasePlatform, nodePlatform } from "./platform.js";
import { ProgramClock } from "./serving/program-clock.js";
import { type Served, type ServedParts, serveProgram } from "./serving/serve-program.js";
import { Sessions } from "./sessions/sessions.js";

export interface RunningReplica extends Pick<Served, "administered"> {
  readonly replica: PageReplica;
  readonly sessions: Sessions;
}

/** `ownThread` is null if the program runs in this thread too. */
export function runReplica(
  setup: Setup,
  end: ChannelEnd,
  ownThread: Pick<ServedParts, "onEnvironment"> | null,
  platform: DatabasePlatform = nodePlatform(setup),
): RunningReplica {
  const { replica: checked, sql, isLone } = setup;
  const ownClock = platform.ofReplica.clock;
  const programClock = new ProgramClock(ownClock, setup.clock);
  const clock = ownThread === null ? ownClock : withTimeOfDay(ownClock, programClock);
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
  const { own, ...files } = platform.storedParts(closing.signal);
  const started = startReplica({
    ...checked,
    ...files,
    ...(isLone && { network: NO_NETWORK, tcp: null }),
    own: {
      ...own,
      reportsBlockedLoop: checked.network !== null,
      platform: { ...platformCheckingMembers(platform.ofReplica, setup), clock },
      warn: (text) => updates.warn(text),
    },
    backupPlan: stores.backups,
    restore: stores.restore,
    logger,
    metrics: undefined,
  });
  const { replica } = started;
  const pages = new Pages(replica);
  const sessions: Sessions = new Sessions(replica, pages, platform.threads(pages), {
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
    platform
      .watchRoom(replica, sessions.context)
      .catch((error: unknown) => replica.report("free disk space is no longer being monitored", error));
  const onClosing = (): void =>
    closing.abort(new Error("the database was closed before the file had been checked"));
  const shared = new SharedState(setup.words);
  const { program, administered }: Served = serveProgram(
    {
      ...started,
      ...ownThread,
      sessions,
      shared,
      programClock,
      updates,
      onClosing,
      admin: checked.admin,
      limits: platform.limits,
    },
    end,
  );
  return { administered, replica, sessions };
}

/** A test may fake the time of day in the program's thread, and expects SQL to have the same. */
function withTimeOfDay(own: Clock, program: ProgramClock): Clock {
  return {
    now: () => own.now(),
    wallNow: () => program.wallNow(),
    at: (at, task) => own.at(at, task),
    cancel: (handle) => own.cancel(handle),
    soon: (task) => own.soon(task),
  };
}
