// The parts of a transaction as plain data, before they are sent.
import type { Bytes, Keys } from "../api/keys.js";
import type { DeleteOptions, GetOptions, ListOptions, PutOptions } from "../api/store.js";
import type { Comparison } from "../api/txn.js";

export type Step =
  | { readonly kind: "get"; readonly key: Bytes; readonly options: GetOptions }
  | { readonly kind: "list"; readonly keys: Keys; readonly options: ListOptions }
  | { readonly kind: "put"; readonly key: Bytes; readonly value: Bytes; readonly options: PutOptions }
  | { readonly kind: "delete"; readonly keys: Keys; readonly options: DeleteOptions }
  | { readonly kind: "txn"; readonly steps: TxnSteps };

export interface TxnSteps {
  readonly comparisons: readonly Comparison[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

/** Read-only transactions are safe to execute more than once. */
export function isReadOnly({ success, failure }: TxnSteps): boolean {
  return [...success, ...failure].every(
    (step) => step.kind === "get" || step.kind === "list" || (step.kind === "txn" && isReadOnly(step.steps)),
  );
}
