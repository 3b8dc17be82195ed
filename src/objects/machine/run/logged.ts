// Runs an operation of Synod 0.4.0, which logs calls and not outcomes. Such logs are replayed for ever, and written for
// as long as a node runs that release.
import { unreachable } from "../../../base/assert.js";
import { MachineMismatch, StateCorrupt } from "../../../library/machine/machine.js";
import type { LoggedOperation, RoutedCall } from "../operations.js";
import type { Packed } from "../outcomes.js";
import { postpone, runAlarm } from "./alarms.js";
import { AS_THEY_ARE, runCall, runRouted } from "./calls.js";
import { deleteEffect, retryEffect } from "./effects.js";
import { takeMigrated } from "./migrations.js";
import type { Run } from "./run.js";

/** Returns what the proposer gets. If it throws a refusal, the draft may have changes all the same. */
export function runLogged(run: Run, operation: LoggedOperation): unknown {
  switch (operation.kind) {
    case "call":
      return runCall(run, operation.call, AS_THEY_ARE);
    case "routed":
      return runRouted(run, operation.routed);
    case "batch":
      return runTogether(run, operation.calls);
    case "alarm": {
      const failure = runAlarm(run, operation.due);
      if (failure !== null) throw failure;
      return undefined;
    }
    case "postpone":
      return postpone(run, operation.due);
    case "migrate":
      return takeMigrated(run, operation.migrated);
    case "effectDone":
      return void deleteEffect(run, operation.id);
    case "effectFailed":
      return retryEffect(run, operation.failed, "");
    default:
      return unreachable(operation);
  }
}

/** The calls share the time and one sequence of random numbers. Only Synod 0.4.0 proposes them, and gets the result. */
function runTogether(run: Run, calls: readonly RoutedCall[]): Packed[] {
  return calls.map((call) => {
    try {
      return runRouted(run, call);
    } catch (error) {
      if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
      // It had no effect, and is proposed again by itself.
      return undefined;
    }
  });
}
