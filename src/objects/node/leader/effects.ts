// Runs the effects that are due, and records how they have ended. Each effect of each type has a lane of its own, so a
// service that hangs delays no other.
import { type PlatformSignal, untilCanceled } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import { TimeIsUp } from "../../../base/wait.js";
import { failsUnlessBusy } from "../../../library/for-products/replicas.js";
import { keyIn, shardOf, typeIn } from "../../machine/ids.js";
import type { EffectContext } from "../../machine/json-object.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Effect } from "../../store/records.js";
import type { Cluster } from "../backend.js";
import { EffectCalls, type RefusedCall } from "../effect-calls.js";
import type { Group } from "../group.js";
import { type EffectObjects, effectObjects } from "../handles.js";
import type { DueWork } from "./due-work.js";
import { effectsWithSuspicion } from "./suspicion.js";

const EFFECT_TIMEOUT_MS = 60_000;

export function effectWork(group: Group, cluster: Cluster, term: PlatformSignal): DueWork {
  const { replica, objects, runner } = group;
  const runEffect = effectsWithSuspicion(group, cluster, term);
  const keepRefusal = async (call: RefusedCall): Promise<boolean> =>
    (await cluster.perform(shardOf(call.id, cluster.shards), { kind: "keepRefusal", call })) === true;
  const attemptAndRecord = async (id: string): Promise<void> => {
    // The program does not run within the scan of the table.
    await Promise.resolve();
    const effect = replica.withState(() => objects.store.effect(id));
    if (effect === null || term.aborted) return;
    const calls = new EffectCalls(cluster, id, keepRefusal);
    const callable = effectObjects(objects.types, cluster, calls);
    const failure = await attempt(group, id, effect, callable, calls, term);
    const refused = calls.end(failure);
    // The next leader tries again at once.
    if (failure !== null && term.aborted) return;
    if (failure !== null) {
      group.report(failure);
      await forgetRefusals(group, cluster, refused);
    }
    const ending =
      failure === null
        ? ({ kind: "effectDone", id } as const)
        : ({
            kind: "effectFailed",
            failed: { id, time: replica.wallNow() },
            error: messageOf(failure.cause),
          } as const);
    await runner.perform(ending);
  };
  return {
    table: "effects",
    laneOf(store, id) {
      const effect = store.effect(id);
      return effect === null ? "" : `${typeIn(effect.object)} ${effect.name}`;
    },
    run: (id) => runEffect(id, () => attemptAndRecord(id)),
  };
}

/** If this fails, the next attempt gets the same refusals, and so they are forgotten after that one. */
async function forgetRefusals(
  { replica }: Group,
  cluster: Cluster,
  calls: readonly RefusedCall[],
): Promise<void> {
  await failsUnlessBusy(replica, "forget the refusals of an effect", () =>
    Promise.all(
      calls.map((call) => cluster.perform(shardOf(call.id, cluster.shards), { kind: "forgetRefusal", call })),
    ),
  );
}

/** Resolves with null if it has succeeded. */
async function attempt(
  { replica: { clock }, objects: { types } }: Group,
  id: string,
  { object, name, argument }: Effect,
  objects: EffectObjects,
  calls: EffectCalls,
  term: PlatformSignal,
): Promise<ObjectFailed | null> {
  const controller = new AbortController();
  const { signal } = controller;
  const onEndOfTerm = (): void => controller.abort(term.reason);
  const timer = clock.at(clock.now() + EFFECT_TIMEOUT_MS, () =>
    controller.abort(new TimeIsUp("it took longer than a minute")),
  );
  term.addEventListener("abort", onEndOfTerm);
  try {
    const run = types.get(typeIn(object))?.effects[name];
    if (run === undefined)
      throw new Error("the leader's program does not have it: put it back, or cancel the effect");
    const context: EffectContext = { key: keyIn(object), id, signal, objects };
    await untilCanceled(
      calls.follow(() => run(argument, context)),
      signal,
    );
    return null;
  } catch (error) {
    return new ObjectFailed("EFFECT_FAILED", object, `the effect ${name}`, error);
  } finally {
    clock.cancel(timer);
    term.removeEventListener("abort", onEndOfTerm);
  }
}
