// Runs the alarms that are due. If an earlier leader has run one too, the second attempt finds nothing due.
import type { DueAlarm } from "../../machine/operations.js";
import type { Group } from "../group.js";
import type { DueWork } from "./due-work.js";
import { withSuspicion } from "./suspicion.js";

export function alarmWork(group: Group): DueWork {
  const { replica, objects } = group;
  const runWork = withSuspicion(group);
  return {
    table: "objects",
    async run(id) {
      const alarm = replica.withState(() => objects.store.get(id)?.alarms[0]);
      if (alarm === undefined) return;
      const due: DueAlarm = { id, time: replica.wallNow() };
      await runWork({ kind: "alarm", object: id }, alarm.failures, [{ kind: "alarm", due }]);
    },
  };
}
