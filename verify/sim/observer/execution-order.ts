// Finds the operation behind each executed command. The check of a history then knows the order of all writes.
import type { Executed, HistoryOperation, Outcome } from "../history/operation.js";
import type { ExecutedCommand } from "./watched-machine.js";

/** An operation as it is recorded: its end is filled in later, or never. */
export interface Recorded extends HistoryOperation {
  return: number;
  outcome: Outcome;
  /** The `payloadKey` of its command; "" for a query. */
  readonly payload: string;
}

/** Every executed command was sent by a client, so each has an operation. */
export function executionOrderOf(
  history: readonly Recorded[],
  executed: readonly ExecutedCommand[],
): Executed[] {
  const open = new Map<string, number[]>();
  for (const [index, { payload }] of history.entries()) {
    if (payload === "") continue;
    const alike = open.get(payload) ?? [];
    open.set(payload, alike);
    alike.push(index);
  }
  const inOrder = [...executed].sort((a, b) => a.slot - b.slot || a.at - b.at);
  return inOrder.map((command) => {
    const operation = take(history, open.get(command.payload) ?? [], command);
    if (operation === null) throw new Error(`nobody asked for what was executed in slot ${command.slot}`);
    return { request: history[operation]!.request, operation };
  });
}

/** Deletions of one key have equal bytes: take the one that got this result, else one with an unknown outcome. */
function take(history: readonly Recorded[], alike: number[], command: ExecutedCommand): number | null {
  const told = alike.findIndex((index) => {
    const { outcome, call } = history[index]!;
    if (outcome.kind !== "ok" || outcome.revision !== command.revision || call > command.time) return false;
    return outcome.response.kind !== "delete" || outcome.response.deleted === command.deleted;
  });
  const untold = (kind: "unknown" | "failed") =>
    alike.findIndex((index) => {
      const { outcome, call } = history[index]!;
      return outcome.kind === kind && call <= command.time;
    });
  // A failed one only if nothing else explains the command: that is a violation.
  const at = [told, untold("unknown"), untold("failed")].find((found) => found >= 0);
  return at === undefined ? null : alike.splice(at, 1)[0]!;
}
