// Works off the rows of a table as they become due, while this node leads. Rule: only a few are in flight, so that any
// backlog weighs on the cluster like one more client.
import type { PlatformSignal } from "../../base/cancel.js";
import { messageOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";
import { isBusy, NoSpace } from "../../library/replica/calls/errors.js";
import { Waiters } from "../../library/replica/calls/waiters.js";
import type { Queue } from "../machine/object-machine.js";
import { type DueRow, NEVER } from "../store/table.js";
import type { Group } from "./group.js";

const MOST_IN_FLIGHT = 64;
/** Large objects take longer to execute. */
const MOST_BYTES_IN_FLIGHT = 1 << 20;
/** The time of day can jump, which no timer notices. */
const LONGEST_WAIT_MS = 1000;
const RETRY_MS = 500;

/** Resolves when `signal` is aborted. When `run` resolves, its row must be deleted or have another time. */
export async function workOff(
  group: Group,
  queue: Queue,
  run: (id: string) => Promise<void>,
  signal: PlatformSignal,
): Promise<void> {
  const { replica, objects } = group;
  const { clock } = replica;
  const waiters = new Waiters(clock);
  const stopObserving = replica.waiters.observe(() => waiters.wake());
  const inFlight = new Set<string>();
  let bytesInFlight = 0;
  let hasOneEnded = false;

  const backOff = async (error: unknown): Promise<void> => {
    if (signal.aborted) return;
    if (!isBusy(error) && !(error instanceof NoSpace))
      replica.report(`cannot run alarms or effects: ${messageOf(error)}`, error);
    await sleep(clock, RETRY_MS, signal);
  };

  const start = async (id: string, bytes: number): Promise<void> => {
    inFlight.add(id);
    bytesInFlight += bytes;
    await run(id).catch(backOff);
    inFlight.delete(id);
    bytesInFlight -= bytes;
    hasOneEnded = true;
    waiters.wake();
  };

  /** Returns when the next row is due; 0 if one is due already, but there is no room for it. */
  const startDue = async (): Promise<number> => {
    hasOneEnded = false;
    const rows = await group.read<DueRow[]>(
      { upcoming: { queue, limit: MOST_IN_FLIGHT + 1 } },
      { local: true },
    );
    for (const { id, due, bytes } of rows) {
      if (inFlight.has(id)) continue;
      if (due > replica.wallNow()) return due;
      if (inFlight.size >= MOST_IN_FLIGHT || bytesInFlight >= MOST_BYTES_IN_FLIGHT) return 0;
      void start(id, bytes);
    }
    return NEVER;
  };

  while (!signal.aborted) {
    try {
      const due = await startDue();
      const isTimed = due !== 0 && due !== NEVER;
      const hasNews = (): boolean =>
        hasOneEnded ||
        (isTimed && due <= replica.wallNow()) ||
        (objects.openStore?.database[queue].newlyDue ?? NEVER) < due;
      const ms = isTimed ? Math.min(due - replica.wallNow(), LONGEST_WAIT_MS) : NEVER;
      await waiters.until(hasNews, { at: clock.now() + Math.max(ms, 1), signal });
    } catch (error) {
      await backOff(error);
    }
  }
  stopObserving();
}
