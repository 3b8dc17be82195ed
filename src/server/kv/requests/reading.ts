// Reads keys in steps. Rule: an answer shows a single revision, whatever is executed between two steps, so compactions
// must not free that revision meanwhile. If a snapshot replaces the state, the read starts again on the new state.
import { assert } from "../../../base/assert.js";
import type { Compactor } from "../persistence/compactor.js";
import { EncodedRange } from "../reads/encoded-range.js";
import { RangeRead } from "../reads/range.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { KvAnswer, KvQuery, KvRefusal } from "../state/commands.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { TxnRead } from "./txn.js";

export interface PresentState {
  readonly store: MvccStore;
  readonly compactor: Compactor;
}

type KeyQuery = Extract<KvQuery, { kind: "range" | "encodedRange" | "txn" }>;

/** Yields whenever the budget is spent. */
export function* readInSteps(
  now: () => PresentState,
  query: KeyQuery,
  budget: Budget,
): Generator<undefined, KvAnswer> {
  const { store, compactor } = now();
  const { revision } = store;
  const read = begin(store, query);
  if (typeof read === "string") return { kind: "refused", revision, refusal: read };
  if (!read.step(budget)) {
    compactor.pin(read.revision);
    try {
      do {
        yield;
        if (now().store !== store) return yield* readInSteps(now, query, budget);
      } while (!read.step(budget));
    } finally {
      compactor.unpin(read.revision);
    }
  }
  return answerOf(read, revision);
}

function answerOf(read: RangeRead | EncodedRange | TxnRead, revision: number): KvAnswer {
  if (read instanceof EncodedRange) return { kind: "encodedRange", revision, parts: read.parts };
  if (read instanceof TxnRead) return { kind: "txn", revision, response: read.response };
  return { kind: "range", revision, response: read.finish() };
}

/** For reads that fit into a single step anyway. */
export function readAtOnce(store: MvccStore, query: KeyQuery): KvAnswer {
  const { revision } = store;
  const read = begin(store, query);
  if (typeof read === "string") return { kind: "refused", revision, refusal: read };
  const isDone = read.step({ left: Number.POSITIVE_INFINITY });
  assert(isDone, "a read with an unlimited budget does not pause");
  return answerOf(read, revision);
}

function begin(store: MvccStore, query: KeyQuery): RangeRead | EncodedRange | TxnRead | KvRefusal {
  if (query.kind === "txn") {
    const read = new TxnRead(store, query.request);
    return read.refusal ?? read;
  }
  const refusal = store.refusesRead(query.request.revision);
  if (refusal !== null) return refusal;
  const read = new RangeRead(store, query.request);
  return query.kind === "range" ? read : new EncodedRange(read);
}
