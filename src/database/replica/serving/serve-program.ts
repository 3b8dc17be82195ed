// The replica's side of the border: it answers the calls of the program's thread. It takes time only from the replica,
// so simulators run it as it is.

import { assert } from "../../../base/assert.js";
import { inTime } from "../../../base/wait.js";
import { type Administered, withAdminPort } from "../../../library/for-products/admin.js";
import { nullIfBusy, Unavailable } from "../../../library/for-products/errors.js";
import { type EmbeddedParts, embed } from "../../../library/for-products/replicas.js";
import {
  type ChannelEnd,
  type CheckedAdmin,
  ControlServer,
  ThreadPort,
  type Updates,
} from "../../../library/for-products/threads.js";
import { queueMicrotask } from "../../../runtime/timers.js";
import type { ServiceLimits } from "../../../sql/hrana/service.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import { applicationIdIn } from "../../blocks/blocks.js";
import type { CallsToProgram, ReadAccess, Refreshed, ReplicaCalls } from "../../border/calls.js";
import type { SharedState } from "../../border/shared-state.js";
import { type PageReplica, storeOf } from "../pages/machine.js";
import type { Context } from "../sessions/context.js";
import { nextChange } from "../sessions/next-change.js";
import { prismaMigrator } from "../sessions/prisma-migrator.js";
import type { Sessions } from "../sessions/sessions.js";
import { administeredDatabase } from "./administration.js";
import { ExclusiveRuns } from "./exclusive-runs.js";
import type { ProgramClock } from "./program-clock.js";
import { ProgramWatchdog } from "./program-watchdog.js";
import { Publisher } from "./publisher.js";
import { RunningCalls } from "./running-calls.js";
import { ServedConnection } from "./served-connection.js";
import { Services } from "./services.js";
import { SyncServer } from "./sync-server.js";

/** Once the replica is closed, statements fail at once. The outcome of a call that still takes longer is unknown. */
const LAST_ANSWERS_MS = 1000;

export interface ServedParts extends EmbeddedParts {
  readonly replica: PageReplica;
  readonly sessions: Sessions;
  readonly shared: SharedState;
  readonly programClock: ProgramClock;
  readonly updates: Updates;
  readonly admin: CheckedAdmin | null;
  /** For `database.fetch`. Tests have lower ones. */
  readonly limits?: ServiceLimits | undefined;
  readonly onEnvironment?: ReplicaCalls["noteEnvironment"] | undefined;
  onClosing?(): void;
}

type PortToProgram = ThreadPort<ReplicaCalls, CallsToProgram>;

export interface Served {
  readonly program: PortToProgram;
  readonly administered: Administered;
}

export function serveProgram(parts: ServedParts, end: ChannelEnd): Served {
  const { replica, sessions, shared, programClock, updates } = parts;
  const { context } = sessions;
  const embedded = embed(replica, parts);
  const status: typeof embedded.status = () => {
    const found = embedded.status();
    return { ...found, alarms: [...found.alarms, ...context.alarms, ...(storeOf(replica)?.alarms ?? [])] };
  };
  const administered = administeredDatabase(
    { ...embedded, status },
    { ...parts, context, scrapeProgram: () => port.ask("scrape") },
  );
  const controlled = withAdminPort(parts.admin, administered);
  const control = new ControlServer(controlled, updates, replica.clock);
  const publisher = new Publisher({ replica, context, shared, programClock, updates });
  const watchdog = new ProgramWatchdog(replica, context, shared);
  const services = new Services(sessions, shared, parts.limits);
  const exclusive = new ExclusiveRuns(sessions, services);
  const sync = new SyncServer(sessions, shared);
  const migrator = prismaMigrator(sessions);
  const connections = new Map<number, ServedConnection>();
  const served = (id: number): ServedConnection => {
    const found = connections.get(id);
    assert(found !== undefined, "the program uses only open connections");
    return found;
  };
  const running = new RunningCalls();
  // The program may be blocked, and clients should find another replica.
  void replica.crashed.then(() => services.closeListeners());
  // B2: after a failure, a program looks at the status for the reason.
  context.onFailure = () => updates.invalidate();

  const close = async (): Promise<void> => {
    parts.onClosing?.();
    sessions.writers.releaseLock();
    // Calls may be queued behind their transactions, and the program will not end them any more.
    for (const connection of connections.values()) connection.close();
    exclusive.close();
    sync.close();
    try {
      await Promise.all([context.threads.close(), controlled.close(), services.closeListeners()]);
    } finally {
      await inTime(replica.clock, LAST_ANSWERS_MS, running.untilNone());
      services.releaseAnswers();
    }
  };

  const calls: ReplicaCalls = {
    ...control.calls,
    ...sync.calls,
    ...administered.agent,
    applicationId: () => applicationIdOf(context),
    rosterVersion: () => replica.roster?.version ?? 0,
    msSinceCarrying: (member) => replica.clock.now() - replica.carriedAt(member),
    async askSupervisor(member, question) {
      const { id, connected } = replica.status();
      if (member !== id && !connected.includes(member)) return null;
      return replica.askMember(member, SqlTopic.supervisor, question).catch(nullIfBusy);
    },
    commit: (id, sealed) => running.add(sync.calls.commit(id, sealed)),
    commitPiece: (id, piece) => running.add(sync.calls.commitPiece(id, piece)),
    connect: (id, values) => void connections.set(id, new ServedConnection(sessions.connect(values))),
    use: (id, call) => running.add(served(id).use(call)),
    noteReadBehind(id) {
      served(id).isReadBehind = true;
    },
    setPatience: (id, ms) => served(id).connection.setPatience(ms),
    interrupt: (id) => served(id).connection.interrupt(),
    disconnect(id) {
      served(id).close();
      connections.delete(id);
    },
    noteClock: (reading) => programClock.note(reading),
    noteEnvironment: (variables) => parts.onEnvironment?.(variables),
    noteLeaderWork(hasAny) {
      watchdog.hasLeaderWork = hasAny;
    },
    setAlarm(alarm, isRaised) {
      if (isRaised) context.raiseAlarm(alarm);
      else context.alarms.delete(alarm);
    },
    setCanTakeOver(canTakeOver) {
      replica.canTakeOver = canTakeOver;
    },
    measure() {
      updates.invalidate();
      const fileBytes = context.hasState ? context.pages.current.size : null;
      const intervalMs = parts.backups?.intervalMs?.();
      return {
        counts: context.observations.counts,
        fileBytes,
        archiveAgeMs: parts.backups?.archiveAgeMs?.(),
        lockHeldMs: context.gate.heldMs ?? 0,
        backups: intervalMs === undefined ? null : { intervalMs, lastAt: parts.backups?.lastAt?.() ?? 0 },
      };
    },
    close: () => control.withReadings(close).finally(() => control.stop()),
    catchUp: () =>
      context.catchUp().catch((error: unknown) => {
        context.onFailure();
        throw error;
      }),
    refresh: (needsAccess) => refresh(context, needsAccess),
    nextChange: (id, interest) => control.withSignal(id, (signal) => nextChange(context, interest, signal)),
    answer: (id, call) =>
      running.add(control.withSignal(id, (gone) => services.answer(id, call, gone), call.isGone)),
    releaseAnswer: (id) => services.releaseAnswer(id),
    async beginQuick(id, sql, needsAccess) {
      const loan = await running.add(control.withSignal(id, (gone) => services.lent.begin(id, sql, gone)));
      return { loan, access: needsAccess && loan !== null && context.hasState ? accessOf(context) : null };
    },
    noteQuick: (id, sql) => services.lent.noteStatement(id, sql),
    dropQuick: (id) => services.lent.drop(id),
    closeStream: (service, baton) => services.closeStream(service, baton),
    listen: (options) => services.listen(options),
    openService: (limits, url, isReadOnly, fingerprint) =>
      services.openForPort(limits, url, isReadOnly, fingerprint),
    closeService: (service) => services.close(service),
    beginExclusive: (needsConnection) => control.withReadings(() => exclusive.begin(needsConnection)),
    endExclusiveRun: (run, hasSucceeded) => control.withReadings(() => exclusive.end(run, hasSucceeded)),
    migratorRows: migrator.rowsOf,
    applyMigration: (migration) => running.add(migrator.apply(migration)),
  };
  const port: PortToProgram = new ThreadPort(end, calls, {
    defer: queueMicrotask,
    beforeDelivery(hasAnswer) {
      publisher.publish();
      if (hasAnswer) updates.sendIfDue();
    },
    afterDelivery: () => shared.ring(),
  });
  replica.answerQuestions(async (question) => {
    // B1: each question would leave another request in the program's queue.
    if (context.isProgramHung) throw new Unavailable("the program's event loop is blocked");
    return port.ask("answerSupervisor", question);
  }, SqlTopic.supervisor);
  control.start(port);
  return { program: port, administered };
}

function applicationIdOf({ pages, hasState, replica }: Context): number {
  if (!hasState || pages.current.size === 0) return 0;
  const snapshot = pages.pin();
  try {
    return applicationIdIn(pages.readBlock(snapshot, 0));
  } catch (error) {
    // Damage stops the replica, and that is the failure to report.
    if (replica.isOpen) throw error;
    return 0;
  } finally {
    pages.release(snapshot);
  }
}

function accessOf({ pages }: Context): ReadAccess {
  return { ...pages.share(), latestTime: pages.latestTime.shared };
}

async function refresh(context: Context, needsAccess: boolean): Promise<Refreshed> {
  const { pages } = context;
  try {
    if (!context.isFresh) await context.catchUp();
    const { version } = pages.current;
    return { version, access: needsAccess ? accessOf(context) : null };
  } catch (thrown) {
    const error = sqlErrorOf(thrown);
    context.noteFailure(error);
    throw error;
  }
}
