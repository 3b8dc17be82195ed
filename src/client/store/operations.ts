// The functions that make the conditions and operations of transactions.
import type { Bytes, Keys, KeyValue } from "../api/keys.js";
import type { Lease } from "../api/lease.js";
import type {
  DeleteOptions,
  DeleteResult,
  GetOptions,
  List,
  ListOptions,
  PutOptions,
  PutResult,
} from "../api/store.js";
import type { Comparison, Operation, Operations, Relation, Txn, TxnResult } from "../api/txn.js";
import type { Step } from "./steps.js";
import { stepsOf } from "./txn-builder.js";

/** What a key can be compared by. With a range, every key in it must fulfil the condition. */
export interface Comparable {
  /** The key exists. */
  exists(): Comparison;
  /** The key does not exist. With a range: there is no key in it. */
  missing(): Comparison;
  /** False if the key does not exist. */
  value(relation: Relation, value: Bytes): Comparison;
  /** The number of puts since the key was created; 0 if it does not exist. */
  version(relation: Relation, version: number): Comparison;
  /** The revision at which the key was created; 0 if it does not exist. */
  createRevision(relation: Relation, revision: number): Comparison;
  /** The revision of the last change; 0 if the key does not exist. */
  modRevision(relation: Relation, revision: number): Comparison;
  /** The lease that the key belongs to; 0n for none. */
  lease(relation: Relation, lease: Lease | bigint): Comparison;
}

/** Begins a condition, such as `compare("a").value("=", "1")`. */
export function compare(keys: Keys): Comparable {
  return {
    exists: () => ({ keys, target: "version", relation: ">", operand: 0 }),
    missing: () => ({ keys, target: "version", relation: "=", operand: 0 }),
    value: (relation, operand) => ({ keys, target: "value", relation, operand }),
    version: (relation, operand) => ({ keys, target: "version", relation, operand }),
    createRevision: (relation, operand) => ({ keys, target: "createRevision", relation, operand }),
    modRevision: (relation, operand) => ({ keys, target: "modRevision", relation, operand }),
    lease: (relation, lease) => {
      return { keys, target: "lease", relation, operand: typeof lease === "bigint" ? lease : lease.id };
    },
  };
}

/** The operations of transactions. They take the same arguments as the methods of the client. */
export const op = {
  /** Reads one key; null if it does not exist. */
  get(key: Bytes, options: GetOptions = {}): Operation<KeyValue | null> {
    return made({ kind: "get", key, options });
  },
  /** Reads a range of keys. */
  list(keys: Keys, options: ListOptions = {}): Operation<List> {
    return made({ kind: "list", keys, options });
  },
  /** Stores a value. A transaction can put each key only once. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Operation<PutResult> {
    return made({ kind: "put", key, value, options });
  },
  /** Deletes a key or a range of keys. */
  delete(keys: Keys, options: DeleteOptions = {}): Operation<DeleteResult> {
    return made({ kind: "delete", keys, options });
  },
  /** A transaction within the transaction, made by `client.txn()` without `commit`. */
  txn<Success extends Operations, Failure extends Operations>(
    txn: Txn<Success, Failure>,
  ): Operation<TxnResult<Success, Failure>> {
    return made({ kind: "txn", steps: stepsOf(txn) });
  },
};

function made(step: Step): Operation<never> {
  return step;
}
