// Executes a history on the model, revision by revision, and compares each answer with the recorded one. Rule: an
// operation passes only if its complete answer, revision included, is the one that the model gives at that point.
import { describeOperation, describeRequest, describeResponse, sameResponse } from "./describe.js";
import { KeyTable } from "./key-table.js";
import type { Executed, HistoryOperation, Request } from "./operation.js";
import type { RevisionOrder } from "./revision-order.js";
import { StoreModel } from "./store-model.js";

export class Replay {
  readonly model: StoreModel;
  readonly table: KeyTable;
  /** The operation that was executed last: if there is an error, it concerns this one. */
  last = -1;
  readonly #operations: readonly HistoryOperation[];
  readonly #order: RevisionOrder;

  constructor(
    operations: readonly HistoryOperation[],
    order: RevisionOrder,
    executed: readonly Executed[] = [],
  ) {
    const requests = function* (): Generator<Request> {
      for (const { request } of operations) yield request;
      for (const { request } of executed) yield request;
    };
    this.table = new KeyTable(requests());
    this.model = new StoreModel(this.table);
    this.#operations = operations;
    this.#order = order;
  }

  /**
   * Executes an operation at the current revision. Returns what is wrong with its answer, or null. Operations of
   * unknown outcome have no answer.
   */
  execute(index: number): string | null {
    this.last = index;
    const operation = this.#operations[index]!;
    const { request, outcome } = operation;
    const response = this.model.apply(request);
    if (outcome.kind === "unknown") return null;
    if (outcome.kind === "failed") return `${describeOperation(operation, index)} failed, but was executed`;
    if (!sameResponse(response, outcome.response)) {
      const what = describeOperation(operation, index);
      const right = describeResponse(response);
      return `${what} was told ${describeResponse(outcome.response)} at revision ${outcome.revision}; right is ${right}`;
    }
    if (outcome.revision !== this.model.revision) {
      const what = describeOperation(operation, index);
      return `${what} was told revision ${outcome.revision}; right is ${this.model.revision}`;
    }
    return null;
  }

  /** Executes the write at `revision`; returns null, or what is wrong. */
  write(index: number, revision: number): string | null {
    const wrong = this.execute(index);
    if (wrong !== null || this.model.revision === revision) return wrong;
    const { request } = this.#operations[index]!;
    return `${describeRequest(request)} would not have changed anything at revision ${revision}`;
  }

  /**
   * Checks all operations that changed nothing and were answered at the current revision; returns null, or what is
   * wrong.
   */
  checkReaders(): string | null {
    const { readers, readersFrom } = this.#order;
    const end = readersFrom[this.model.revision + 1] ?? 0;
    for (let at = readersFrom[this.model.revision] ?? 0; at < end; at += 1) {
      const wrong = this.execute(readers[at]!);
      if (wrong !== null) return wrong;
    }
    return null;
  }
}
