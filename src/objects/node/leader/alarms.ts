// Runs the alarms that are due. If an earlier leader has run one too, the second attempt finds nothing due.
import { CommandRefused } from "../../../library/replica/calls/errors.js";
import { typeIn } from "../../machine/ids.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { DueAlarm } from "../../machine/operations.js";
import type { Group } from "../group.js";
import type { DueWork } from "./due-work.js";
import { withSuspicion } from "./suspicion.js";

export function alarmWork(group: Group): DueWork {
  const { replica, objects, log } = group;
  const runWork = withSuspicion(group);
  return {
    table: "objects",
    async run(id) {
      const alarm = replica.withState(() => objects.store.get(id)?.alarms[0]);
      if (alarm === undefined) return;
      const due: DueAlarm = { id, time: replica.wallNow() };
      if (log.form === "calls") return logAlarm(group, due, alarm.command);
      await runWork({ kind: "alarm", object: id }, alarm.failures, [{ kind: "alarm", due }]);
    },
  };
}

/** While a member runs Synod 0.4.0. */
async function logAlarm(group: Group, any: DueAlarm, command: string): Promise<void> {
  const { objects, logged } = group;
  const { id } = any;
  // A command that is in force, but not in this program, would stop this node and all like it.
  const due = objects.isOwnInForce ? any : { ...any, only: command };
  if (!objects.isOwnInForce && objects.types.get(typeIn(id))?.commands.get(command) === undefined) {
    const cause = new Error("the program no longer has it: put it back, or an empty function of that name");
    group.report(new ObjectFailed("ALARM_FAILED", id, `the alarm ${command}`, cause));
    await logged.propose({ kind: "postpone", due });
    return;
  }
  try {
    await logged.proposeMigrating(id, { kind: "alarm", due });
  } catch (error) {
    if (error instanceof CommandRefused && error.cause instanceof ObjectFailed) group.report(error.cause);
    // Only this node has seen the failure, such as that of a migration.
    else if (error instanceof ObjectFailed) await logged.propose({ kind: "postpone", due });
    else throw error;
  }
}
