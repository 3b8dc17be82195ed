// Reads keys in steps. Rule: an answer shows a single revision, whatever is executed between two steps, so compactions
// must not free that revision meanwhile. If a snapshot replaces the state, the read starts again on the new state.
import { assert } from "../../../base/assert.js";
import type { TxnRequest } from "../../../transport/proto/gen/rpc.js";
import type { Compactor } from "../persistence/compactor.js";
import { EncodedRange } from "../reads/encoded-range.js";
import { RangeRead } from "../reads/range.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { Steps } from "../reads/steps.js";
import type { KvAnswer, KvQuery, KvRefusal } from "../state/commands.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { executeTxn } from "./txn.js";

export interface PresentState {
  readonly store: MvccStore;
  readonly compactor: Compactor;
}

type KeyQuery = Extract<KvQuery, { kind: "range" | "encodedRange" }>;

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

function answerOf(read: RangeRead | EncodedRange, revision: number): KvAnswer {
  if (read instanceof EncodedRange) return { kind: "encodedRange", revision, parts: read.parts };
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

function begin(store: MvccStore, query: KeyQuery): RangeRead | EncodedRange | KvRefusal {
  const refusal = store.refusesRead(query.request.revision);
  if (refusal !== null) return refusal;
  const read = new RangeRead(store, query.request);
  return query.kind === "range" ? read : new EncodedRange(read);
}

/** Executes a read-only transaction. Which revisions it reads is known only after its comparisons. */
export function* readTxn(now: () => PresentState, request: TxnRequest, budget: Budget): Steps<KvAnswer> {
  const { store, compactor } = now();
  const { revision, compactRevision } = store;
  const steps = executeTxn(store, request, false, budget);
  compactor.pin(compactRevision);
  try {
    for (;;) {
      const { done, value } = steps.next();
      if (typeof value === "string") return { kind: "refused", revision, refusal: value };
      if (done === true) return { kind: "txn", revision, response: value };
      yield;
      if (now().store !== store) return yield* readTxn(now, request, budget);
    }
  } finally {
    compactor.unpin(compactRevision);
  }
}
