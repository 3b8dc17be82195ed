// Checks a history by replay. Revisions give the order, a replay on the model gives the answers, and a sweep compares
// the order with real time. This takes O(n log n) if no write of unknown outcome is needed, or if we know where
// they stand. Rule: `linearizable` only for an order that was replayed completely, `violation` only if no order is
// left. Source: Gibbons and Korach, "Testing Shared Memories", 1997: if the order of writes is known, the check is
// easy.
import { findContradiction } from "./contradictions.js";
import { describeOperation, describeRequest, sameRequest } from "./describe.js";
import { GapSearch } from "./gap-search.js";
import type { Executed, HistoryOperation, Result } from "./operation.js";
import { toldOfChange } from "./operation.js";
import { Replay } from "./replay.js";
import { findBreachOfTime, orderByRevision, type RevisionOrder, unknownWrites } from "./revision-order.js";

export interface ReplayOptions {
  /** The commands that took effect, each once, in the order of execution, starting with an empty store. */
  readonly executionOrder?: readonly Executed[];
  /** How many revisions to replay at most while searching for the places of unknown writes. */
  readonly maxReplayed?: number;
}

const MAX_REPLAYED = 1_000_000;

export const violation = (evidence: string): Result => ({ verdict: "violation", evidence });

/** Checks a history that began with an empty store at revision 1, to which no one else wrote. */
export function checkByReplay(operations: readonly HistoryOperation[], options: ReplayOptions = {}): Result {
  if (options.executionOrder !== undefined) return checkByExecutionOrder(operations, options.executionOrder);
  const unknown = unknownWrites(operations);
  let told = 0;
  for (const { outcome } of operations)
    if (outcome.kind === "ok" && toldOfChange(outcome.response)) told += 1;
  const order = orderByRevision(operations, 1 + told + unknown.length, true);
  if (typeof order === "string") return violation(order);
  const breach = findBreachOfTime(operations, order);
  if (breach !== null) return violation(breach);
  const hasGaps = order.highest > 1 + told;
  const contradiction = hasGaps ? findContradiction(operations, order) : null;
  if (contradiction !== null) return violation(contradiction);
  const replay = new Replay(operations, order);
  return new GapSearch(operations, order, replay, unknown).run(options.maxReplayed ?? MAX_REPLAYED);
}

/** An exact check: the execution order has all writes, including those of unknown outcome. */
function checkByExecutionOrder(
  operations: readonly HistoryOperation[],
  executionOrder: readonly Executed[],
): Result {
  const order = orderByRevision(operations, 1 + executionOrder.length, false);
  if (typeof order === "string") return violation(order);
  const wrong =
    replayExecutionOrder(operations, executionOrder, order) ?? findBreachOfTime(operations, order);
  if (wrong !== null) return violation(wrong);
  return { verdict: "linearizable", evidence: `${operations.length} operations, replayed as executed` };
}

/** Fills in `order.writes`. */
function replayExecutionOrder(
  operations: readonly HistoryOperation[],
  executionOrder: readonly Executed[],
  order: RevisionOrder,
): string | null {
  const replay = new Replay(operations, order, executionOrder);
  const executed = new Uint8Array(operations.length);
  let wrong = replay.checkReaders();
  for (const [at, { request, operation }] of executionOrder.entries()) {
    if (wrong !== null) return wrong;
    const before = replay.model.revision;
    if (operation === null) replay.model.apply(request);
    else wrong = executeOnce(operations, replay, executed, executionOrder[at]!, operation);
    if (wrong !== null || replay.model.revision === before) continue;
    order.writes[replay.model.revision] = operation ?? -1;
    wrong = replay.checkReaders();
  }
  if (wrong !== null) return wrong;
  if (order.highest > replay.model.revision) {
    return `revision ${order.highest} was told, but the last one executed is ${replay.model.revision}`;
  }
  for (const [index, operation] of operations.entries()) {
    const { outcome } = operation;
    if (outcome.kind === "ok" && toldOfChange(outcome.response) && executed[index] === 0) {
      return `${describeOperation(operation, index)} was told that it was done, but was never executed`;
    }
  }
  return null;
}

function executeOnce(
  operations: readonly HistoryOperation[],
  replay: Replay,
  executed: Uint8Array,
  { request }: Executed,
  index: number,
): string | null {
  const operation = operations[index];
  if (operation === undefined)
    return `${describeRequest(request)} was executed for operation ${index}, which is not there`;
  const what = describeOperation(operation, index);
  if (executed[index] === 1) return `${what} was executed twice`;
  executed[index] = 1;
  if (!sameRequest(request, operation.request)) {
    return `${what} was executed as ${describeRequest(request)}`;
  }
  return replay.execute(index);
}
