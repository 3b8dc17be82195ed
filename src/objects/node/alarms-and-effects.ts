// What the leader does on its own: it proposes the alarms that are due, and runs the effects of commands.

import { setMaxListeners } from "node:events";
import { type PlatformSignal, untilCanceled } from "../../base/cancel.js";
import { TimeIsUp } from "../../base/wait.js";
import { lead } from "../../library/api/lead.js";
import { waitUntil } from "../../library/api/waiting.js";
import { CommandRefused } from "../../library/replica/calls/errors.js";
import { keyIn, typeIn } from "../machine/ids.js";
import type { EffectContext } from "../machine/json-object.js";
import { ObjectFailed } from "../machine/object-failed.js";
import type { DueAlarm } from "../machine/operations.js";
import type { Effect } from "../store/records.js";
import { workOff } from "./due-work.js";
import type { Group } from "./group.js";

/** How long a new program waits after its start to come into force. In a rolling upgrade, it waits in vain. */
const ALARMS_WAIT_MS = 5000;
const EFFECT_TIMEOUT_MS = 60_000;
const REMOVED = "the program no longer has it: put it back, or an empty function of that name";

/** Runs them whenever this node leads the group. */
export function leadAlarmsAndEffects(group: Group): void {
  const { replica, objects } = group;
  const hasJoined = (): boolean =>
    replica.isReadable && replica.isTimeReady && replica.leader !== 0 && objects.catalog.generation > 0;
  const mayBegin = waitUntil(replica, hasJoined).then(() => group.untilOwnInForce(ALARMS_WAIT_MS));
  lead(replica, async ({ signal }) => {
    await untilCanceled(mayBegin, signal);
    setMaxListeners(0, signal);
    await Promise.all([
      workOff(group, "objects", (id) => runAlarm(group, id), signal),
      workOff(group, "effects", (id) => runEffect(group, id, signal), signal),
    ]);
  });
}

/** If an earlier leader has proposed it too, the second command finds nothing due. */
async function runAlarm(group: Group, id: string): Promise<void> {
  let due: DueAlarm = { id, time: group.replica.wallNow() };
  try {
    if (!group.objects.isOwnInForce) {
      const command = await group.read<string | undefined>({ firstAlarm: id }, { local: true });
      if (command === undefined) return;
      due = { ...due, only: command };
      checkRunnable(group, id, command);
    }
    await group.proposeMigrating(id, { kind: "alarm", due });
  } catch (error) {
    if (error instanceof CommandRefused && error.cause instanceof ObjectFailed) group.report(error.cause);
    // Only this node has seen the failure, such as that of a migration.
    else if (error instanceof ObjectFailed) await group.propose({ kind: "postpone", due });
    else throw error;
  }
}

/** A command that is in force, but not in this program, would stop this node and all like it. */
function checkRunnable(group: Group, id: string, command: string): void {
  if (group.objects.types.get(typeIn(id))?.commands.get(command) !== undefined) return;
  const failure = new ObjectFailed("ALARM_FAILED", id, `the alarm ${command}`, new Error(REMOVED));
  group.report(failure);
  throw failure;
}

async function runEffect(group: Group, id: string, term: PlatformSignal): Promise<void> {
  const { replica, objects } = group;
  const { clock } = replica;
  const effect = await group.read<Effect | null>({ effect: id }, { local: true });
  if (effect === null || term.aborted) return;
  const { object, name, argument } = effect;
  const attempt = new AbortController();
  const { signal } = attempt;
  const onEndOfTerm = (): void => attempt.abort(term.reason);
  const timer = clock.at(clock.now() + EFFECT_TIMEOUT_MS, () =>
    attempt.abort(new TimeIsUp("it took longer than a minute")),
  );
  term.addEventListener("abort", onEndOfTerm);
  let hasFailed = false;
  try {
    const run = objects.types.get(typeIn(object))?.effects[name];
    if (run === undefined) throw new Error(REMOVED);
    const context: EffectContext = { key: keyIn(object), id, signal };
    await untilCanceled(Promise.resolve(run(argument, context)), signal);
  } catch (error) {
    // The next leader tries again at once.
    if (term.aborted) return;
    hasFailed = true;
    group.report(new ObjectFailed("EFFECT_FAILED", object, `the effect ${name}`, error));
  } finally {
    clock.cancel(timer);
    term.removeEventListener("abort", onEndOfTerm);
  }
  if (hasFailed) await group.propose({ kind: "effectFailed", failed: { id, time: replica.wallNow() } });
  else await group.propose({ kind: "effectDone", id });
}
