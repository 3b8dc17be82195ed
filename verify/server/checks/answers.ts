// Compares what a client was told with the truth. A read has all that was confirmed before it began, and shows exactly
// the keys of its revision.
import { latin1OfBytes } from "../../../src/base/latin1.js";
import type { KeyValue } from "../../../src/transport/proto/gen/kv.js";
import {
  type RangeRequest,
  type RangeResponse,
  RangeRequest_SortOrder as SortOrder,
} from "../../../src/transport/proto/gen/rpc.js";
import { InvariantBroken } from "../../sim/observer/ghost.js";
import type { KeyChange } from "../../sim/observer/key-history.js";
import type { Floor, Truth } from "./truth.js";

export function demand(isTrue: boolean, violation: () => string): void {
  if (!isTrue) throw new InvariantBroken(violation());
}

/** `what` is for the evidence. */
export function checkRevision(truth: Truth, what: string, revision: number, least: number): void {
  demand(
    revision >= least,
    () => `linearizable: ${what} has revision ${revision}, after ${least} was confirmed`,
  );
  demand(
    revision <= truth.history.revision,
    () => `linearizable: ${what} has the future revision ${revision}`,
  );
}

export function checkKeys(
  what: string,
  told: readonly KeyValue[],
  expected: readonly KeyChange[],
  keysOnly = false,
): void {
  const got = told.map(({ key, value, createRevision, modRevision, version }) =>
    [latin1OfBytes(key), createRevision, modRevision, version, latin1OfBytes(value)].join(),
  );
  const wanted = expected.map(({ key, value, createRevision, revision, version }) =>
    [key, createRevision, revision, version, keysOnly ? "" : value].join(),
  );
  for (let i = 0; i < Math.max(got.length, wanted.length); i += 1)
    demand(
      got[i] === wanted[i],
      () => `rightKeys: ${what} has ${got[i] ?? "nothing"} instead of ${wanted[i] ?? "nothing"}`,
    );
}

/** The first key of the request's range, and the first one beyond it. */
export function spanOf({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">): [string, string] {
  const start = latin1OfBytes(key);
  return [start, rangeEnd.length === 0 ? `${start}\0` : latin1OfBytes(rangeEnd)];
}

export function checkRange(
  truth: Truth,
  request: RangeRequest,
  response: RangeResponse,
  revision: number,
  floor: Floor,
): void {
  const span = spanOf(request);
  const what = `a read from ${span[0]} at revision ${request.revision || revision}`;
  checkRevision(truth, what, revision, request.serializable ? 1 : floor.revision);
  const all = truth.keysAt(request.revision || revision, ...span);
  if (request.sortOrder === SortOrder.DESCEND) all.reverse();
  const expected = all.slice(0, request.limit || all.length);
  checkKeys(what, response.kvs, expected, request.keysOnly);
  demand(
    response.count === all.length && response.more === expected.length < all.length,
    () => `rightKeys: ${what} counts ${response.count} of ${all.length} keys, with more=${response.more}`,
  );
}
