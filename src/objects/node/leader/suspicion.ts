// Takes care with work of which an earlier leader may have died (O5, O12). Every leader takes work in the order of
// its times, and has few in flight, so such work is among the first that the next leader takes.

import type { PlatformSignal } from "../../../base/cancel.js";
import { inTime } from "../../../base/wait.js";
import { failsUnlessBusy } from "../../../library/for-products/replicas.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Verdict } from "../../machine/run/attempts.js";
import type { Task, WorkSource } from "../../machine/tasks.js";
import type { Cluster } from "../backend.js";
import type { Group } from "../group.js";

/** Several times what a leader has in flight. */
const SUSPECTS = 256;
/** An effect that has run for this long has not killed its leader. */
const SURVIVED_MS = 10_000;

/** Performs the tasks of one source, whose first work has failed `failures` times, and reports their failures. */
type RunWork = (source: WorkSource, failures: number, tasks: readonly Task[]) => Promise<void>;

/** For one term of leadership. */
export function withSuspicion(group: Group): RunWork {
  const { runner } = group;
  let started = 0;
  return async (source, failures, tasks) => {
    started += 1;
    const isSuspect = started <= SUSPECTS || failures > 0;
    const verdict = isSuspect
      ? ((await runner.perform({ kind: "beginAttempt", source })) as Verdict)
      : "together";
    if (verdict instanceof ObjectFailed) {
      group.report(verdict);
      return;
    }
    const run = async (task: Task): Promise<void> => {
      const failure = await runner.perform(task, isSuspect, verdict === "alone");
      if (failure instanceof ObjectFailed) group.report(failure);
    };
    await Promise.all([...tasks.map(run), isSuspect && runner.perform({ kind: "endAttempt", source })]);
  };
}

/** Calls `attempt`, unless the effect is paused. */
type RunEffect = (id: string, attempt: () => Promise<void>) => Promise<void>;

/** For one term of leadership. */
export function effectsWithSuspicion(group: Group, cluster: Cluster, term: PlatformSignal): RunEffect {
  const { replica, runner, objects } = group;
  let started = 0;
  return async (id, attempt) => {
    started += 1;
    if (started > SUSPECTS && !replica.withState(() => objects.store.held.paused.has(id))) return attempt();
    const failure = await runner.perform({ kind: "beginEffect", id });
    if (failure instanceof ObjectFailed) {
      group.report(failure);
      return;
    }
    const task = { kind: "effectSurvived", id } as const;
    runner.tasksBeforeClose.add(task);
    const ended = attempt();
    await inTime(replica.clock, SURVIVED_MS, Promise.allSettled([ended]));
    runner.tasksBeforeClose.delete(task);
    // A leader that was only deposed tells its successor.
    await failsUnlessBusy(replica, "note that an effect has done no harm", () =>
      term.aborted && replica.isOpen ? cluster.perform(objects.place.shard, task) : runner.perform(task),
    );
    await ended;
  };
}
