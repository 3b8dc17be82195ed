// A host in another thread, as the hub sees it. One that hangs is not restarted, because the same program would
// hang it again.
import { messageOf } from "../../../base/thrown.js";
import { timesOf } from "../../../library/for-products/replicas.js";
import { decodeError, withError } from "../../../library/for-products/threads.js";
import { clearInterval, setInterval } from "../../../runtime/timers.js";
import { describeId } from "../../machine/ids.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { HostPort, HubPort } from "../mesh/messages.js";
import { type CopyReport, idleReport, type StuckQuery } from "../mesh/reports.js";
import { type HostData, type HostForHub, type HubForHost, startThread } from "./setup.js";
import { ShardPort } from "./shard-port.js";
import { Watchdog } from "./watchdog.js";

const HANG_MS = 5000;

export interface WatchedHost extends HostPort {
  close(): Promise<void>;
}

export interface Supervision {
  /** A breakpoint looks like a function that never returns, so no thread is stopped then. */
  mayBeDebugged(): boolean;
  onStopped(alarm: string): void;
}

export function watchedHost(
  hub: HubPort,
  objects: ObjectTypes,
  data: Omit<HostData, "notes">,
  supervision: Supervision,
): WatchedHost {
  const watchdog = new Watchdog(objects);
  const worker = startThread("host", { ...data, notes: watchdog.notes });
  const copies = new Map<number, CopyReport | null>();
  let stuck: StuckQuery | undefined;
  const publish: HubPort["publish"] = (shard, copy) =>
    hub.publish(shard, copy && stuck ? { ...copy, stuck } : copy);
  const forHost: HubForHost = {
    publish(shard, copy) {
      copies.set(shard, copy);
      publish(shard, copy);
    },
    warn: (fault) => hub.warn(withError(fault, decodeError)),
    fail: (error) => hub.fail(decodeError(error)),
  };
  const port = new ShardPort<HubForHost, HostForHub>(worker, forHost, (to, message) => hub.send(to, message));
  let isExiting = false;
  const giveUp = (text: string, error?: Error): void => {
    isExiting = true;
    port.end(new Error(text));
    for (const [shard, copy] of copies)
      if (copy !== null)
        publish(shard, { ...idleReport(shard, copy.node, copy.id, "failed"), alarms: [text] });
    hub.warn({ text, error });
  };
  const crash = (error: Error): void => {
    giveUp(`a thread has crashed, so the node stops: ${messageOf(error)}`, error);
    hub.fail(error);
  };
  // Routers must hear of a stuck query before they turn to a new leader.
  const lookMs = Math.min(250, timesOf(data.synodSetup.replica).electionMs / 5);
  const looksToHang = Math.ceil(HANG_MS / lookMs);
  const timer = setInterval(() => {
    if (!port.isOpen) return;
    const slow = watchdog.look();
    if ((slow?.kind === "query") !== (stuck !== undefined)) {
      stuck = slow === null ? undefined : { id: slow.id, query: slow.name };
      for (const [shard, copy] of copies) publish(shard, copy);
    }
    if (slow === null || slow.looks < looksToHang) return;
    const hang = `the ${slow.kind} ${slow.name} of ${describeId(slow.id)} has not returned for ${HANG_MS / 1000} s`;
    if (supervision.mayBeDebugged()) {
      if (slow.looks === looksToHang)
        hub.warn({
          text: `${hang}; the inspector is open, so it may be at a breakpoint, and its thread goes on`,
        });
      return;
    }
    const alarm = `${hang}, so its thread was stopped: correct the program, and restart this node`;
    giveUp(alarm);
    supervision.onStopped(alarm);
    void worker.terminate();
  }, lookMs);
  const exited = new Promise((resolve) => worker.on("error", crash).on("exit", resolve)).then((code) => {
    clearInterval(timer);
    if (!isExiting) crash(new Error(`the program has called process.exit(${code}) in a thread`));
  });
  return {
    onView: (view) => port.tell("onView", view),
    receive: (from, message) => port.send(from, message),
    onCarrying: (node) => port.tell("onCarrying", node),
    async close() {
      try {
        await port.ask("close");
      } catch (error) {
        // Otherwise `giveUp` has reported it.
        if (port.isOpen) throw error;
      } finally {
        isExiting = true;
        port.tell("exit");
        await exited;
      }
    },
  };
}
