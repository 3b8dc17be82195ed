// Collects the parts of a transaction. The result types of `Txn` exist only at compile time.
import type { CallOptions } from "../api/call-options.js";
import { InvalidArgument } from "../api/errors.js";
import type { Comparison, Operations, Txn, TxnResult } from "../api/txn.js";
import type { Step, TxnSteps } from "./steps.js";

type Commit = (steps: TxnSteps, options: CallOptions) => Promise<TxnResult<Operations, Operations>>;

const KINDS: readonly unknown[] = ["get", "list", "put", "delete", "txn"] satisfies Step["kind"][];

class TxnBuilder {
  readonly steps: TxnSteps;
  /** `commit` adds a condition, so this transaction cannot be part of another one. */
  readonly isGuarded: boolean;
  readonly #commit: Commit;

  constructor(steps: TxnSteps, commit: Commit, isGuarded: boolean) {
    this.steps = steps;
    this.isGuarded = isGuarded;
    this.#commit = commit;
  }

  if(...comparisons: Comparison[]): TxnBuilder {
    if (comparisons.some((each) => each?.target === undefined)) {
      throw new InvalidArgument('make conditions with `compare`, such as compare(key).value("=", value)');
    }
    return this.#with({ comparisons: [...this.steps.comparisons, ...comparisons] });
  }

  do(...operations: Operations): TxnBuilder {
    return this.#with({ success: [...this.steps.success, ...stepsIn(operations)] });
  }

  else(...operations: Operations): TxnBuilder {
    return this.#with({ failure: [...this.steps.failure, ...stepsIn(operations)] });
  }

  #with(more: Partial<TxnSteps>): TxnBuilder {
    return new TxnBuilder({ ...this.steps, ...more }, this.#commit, this.isGuarded);
  }

  async commit(options: CallOptions = {}): Promise<TxnResult<Operations, Operations>> {
    return this.#commit(this.steps, options);
  }
}

function stepsIn(operations: Operations): readonly Step[] {
  if (operations.every((each) => KINDS.includes(each?.kind))) return operations as readonly Step[];
  throw new InvalidArgument("make operations with `op`, such as op.put(key, value)");
}

/** Returns an empty transaction. `commit` executes it. */
export function beginTxn(commit: Commit, isGuarded = false): Txn {
  const none: TxnSteps = { comparisons: [], success: [], failure: [] };
  return new TxnBuilder(none, commit, isGuarded) as unknown as Txn;
}

/** The parts of a transaction that is to become part of another one. */
export function stepsOf(txn: unknown): TxnSteps {
  if (txn instanceof TxnBuilder && !txn.isGuarded) return txn.steps;
  throw new InvalidArgument("op.txn takes a transaction made by client.txn(), without commit()");
}
