// Both sides of the shipped border around a replica in virtual time.
import type { PageLife } from "../../test/support/page-cluster.js";
import type { Clock } from "../base/clock.js";
import { firstReadings, type Logger } from "../library/for-products/replicas.js";
import { type ChannelEnd, queueChannel, Updates } from "../library/for-products/threads.js";
import { type HranaService, type HttpAnswer, type ServiceLimits, textOf } from "../sql/hrana/service.js";
import type { ClockReading } from "./border/calls.js";
import { SharedState } from "./border/shared-state.js";
import { ProgramSide } from "./program/program-side.js";
import { RemoteReplica } from "./program/remote-replica.js";
import { ProgramClock } from "./replica/serving/program-clock.js";
import { serveProgram } from "./replica/serving/serve-program.js";
import type { Sessions } from "./replica/sessions/sessions.js";
import type { ThreadPlatform } from "./replica/workers/port.js";

export interface SimulatedBorder {
  readonly sessions: Sessions;
  readonly threads: ThreadPlatform;
  readonly limits: ServiceLimits;
  /** That of the program's thread. Default: the replica's. */
  readonly clock?: Clock;
  /** The program's end, and the replica's. Default: a delivery takes a turn. */
  readonly channel?: readonly [ChannelEnd, ChannelEnd];
  readonly logger?: Logger;
  readonly died?: Promise<Error>;
}

export function programOf(life: PageLife, border: SimulatedBorder): ProgramSide {
  const { replica } = life;
  const { sessions, limits, clock = replica.clock } = border;
  const [programEnd, replicaEnd] =
    border.channel ??
    queueChannel(
      (receive) => clock.soon(receive),
      (receive) => replica.clock.soon(receive),
    );
  const shared = new SharedState();
  const readings = firstReadings(replica.options);
  serveProgram(
    {
      replica,
      sessions,
      limits,
      admin: null,
      shared: new SharedState(shared.words),
      programClock: new ProgramClock(replica.clock, readingOf(clock)),
      updates: new Updates(replica.clock),
      measurements: () => readings.measurements,
    },
    replicaEnd,
  );
  return programSideOf(life, { ...border, clock, shared, end: programEnd });
}

export interface ProgramEnd extends Pick<SimulatedBorder, "sessions" | "threads" | "logger" | "died"> {
  readonly clock: Clock;
  readonly shared: SharedState;
  readonly end: ChannelEnd;
}

function readingOf(clock: Clock): ClockReading {
  return { now: clock.now(), fakedWallNow: null };
}

/** For a replica that already serves the other end of the channel. */
export function programSideOf({ replica, machine }: PageLife, border: ProgramEnd): ProgramSide {
  const { sessions, threads, logger, died, clock, shared, end } = border;
  const readings = firstReadings(replica.options);
  const remote = new RemoteReplica(
    { clock, shared, readings, readClock: () => readingOf(clock), logger, providers: new Map() },
    { end, ...(died && { died }) },
  );
  // Otherwise each fault would be a warning of the process.
  remote.remote.listeners.add("fault", () => {});
  return new ProgramSide(remote, {
    memory: sessions.context.memory,
    host: () => threads.inPlaceHost(),
    attach({ path, memory }) {
      const file = replica.isOpen ? machine.durable.state.saved.pages : null;
      return file?.path === path ? { memory, file, close() {} } : null;
    },
  });
}

/** Sends a request, and joins the pieces of a large answer. */
export async function post(
  service: Pick<HranaService, "answer">,
  path: string,
  body: string,
  gone?: AbortSignal,
): Promise<HttpAnswer> {
  const { large, ...answer } = await service.answer("POST", path, body, gone, true);
  if (large === undefined) return answer;
  const whole = textOf(large.pieces);
  large.rows.free();
  return { ...answer, body: whole };
}
