// Steps for the comparison of watches with etcd: handwritten cases, then random steps from a seed. Revisions are
// relative to that of the store when the step was created.
import type { Random } from "../../src/base/random.js";
import {
  bytes,
  compact,
  del,
  deleteRequest,
  put,
  putRequest,
  txn,
} from "../../src/server/kv/requests/requests-for-tests.js";
import type { RequestOp, WatchCreateRequest, WatchRequest } from "../../src/transport/proto/gen/rpc.js";
import type { Operation } from "../etcd-answers/operations.js";

export type Step =
  /** Commands sent one after the other, without waiting for their events. */
  | { readonly commands: readonly Operation[] }
  | { readonly request: Partial<WatchRequest> }
  /** The client ends the stream with all its watches, and opens another one. */
  | { readonly restart: true };

const KEYS = ["a", "aa", "ab", "b", "b\0", "c", "\xff"];
const ENDS = ["", "", "\0", "b", "b\x01", "c"];
const VALUES = ["", "x", "y", "\xff"];

function pick<T>(random: Random, from: readonly T[]): T {
  return from[random.below(from.length)]!;
}

function chance(random: Random, oneIn: number): boolean {
  return random.below(oneIn) === 0;
}

function somePut(random: Random) {
  const lease = chance(random, 3) ? BigInt(1 + random.below(3)) : 0n;
  return putRequest(pick(random, KEYS), pick(random, VALUES), { lease });
}

function someChange(random: Random): RequestOp {
  if (chance(random, 3)) return { requestDeleteRange: deleteRequest(pick(random, KEYS), pick(random, ENDS)) };
  return { requestPut: somePut(random) };
}

function someCommand(random: Random, revision: number): Operation {
  const kind = random.below(20);
  const ID = BigInt(1 + random.below(3));
  if (kind < 8) return { kind: "put", request: somePut(random) };
  if (kind < 11) return del(pick(random, KEYS), pick(random, ENDS));
  if (kind < 15)
    return txn(
      [],
      Array.from({ length: 1 + random.below(3) }, () => someChange(random)),
    );
  if (kind < 17) return { kind: "leaseGrant", request: { ID, TTL: 1_000 } };
  if (kind < 19) return { kind: "leaseRevoke", request: { ID } };
  return compact(revision - random.below(8));
}

function someWatch(random: Random, revision: number): Partial<WatchCreateRequest> {
  const start = random.below(8);
  return {
    key: bytes(chance(random, 8) ? "" : pick(random, KEYS)),
    rangeEnd: bytes(pick(random, ENDS)),
    startRevision:
      start < 3 ? 0 : start < 7 ? Math.max(1, revision + 1 - random.below(12)) : revision + random.below(6),
    filters: chance(random, 4) ? [pick(random, [0, 1] as const)] : [],
    prevKv: chance(random, 2),
    watchId: chance(random, 3) ? BigInt(random.below(7) - 1) : 0n,
    fragment: chance(random, 4),
  };
}

export function someStep(random: Random, revision: number): Step {
  const kind = random.below(40);
  if (kind < 17) return { commands: [someCommand(random, revision)] };
  if (kind < 23) {
    const commands = Array.from({ length: 2 + random.below(3) }, () => someCommand(random, revision));
    // Whether a watch sees what another command compacts right after it would be a matter of luck.
    return { commands: commands.filter(({ kind }) => kind !== "compact") };
  }
  if (kind < 32) return create(someWatch(random, revision));
  if (kind < 36) return cancel(random.below(7) - 1);
  if (kind < 39) return PROGRESS;
  return RESTART;
}

const PROGRESS: Step = { request: { progressRequest: {} } };
const RESTART: Step = { restart: true };

function create({ key = bytes("a"), ...more }: Partial<WatchCreateRequest>): Step {
  const request = {
    rangeEnd: bytes(""),
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0n,
    fragment: false,
  };
  return { request: { createRequest: { key, ...request, ...more } } };
}

function cancel(watchId: number): Step {
  return { request: { cancelRequest: { watchId: BigInt(watchId) } } };
}

function run(...commands: Operation[]): Step {
  return { commands };
}

const ALL = { key: bytes(""), rangeEnd: bytes("\0") };
const LARGE = "v".repeat(400_000);
const LARGE_TXN = txn(
  [],
  ["a", "b", "c"].map((key) => ({ requestPut: putRequest(key, LARGE) })),
);

/** For an empty store. */
export const watchCorners: readonly Step[] = [
  PROGRESS,
  cancel(0),
  create({ startRevision: 1 }),
  create({ startRevision: 2, prevKv: true }),
  create({ startRevision: 4, prevKv: true }),
  PROGRESS,
  run(put("a", "1")),
  run(put("a", "2")),
  PROGRESS,
  run(put("a", "3")),
  PROGRESS,
  run(del("a")),
  run(del("a")),
  run(put("b", "1")),
  PROGRESS,
  // Ids.
  create({ watchId: 2n }),
  create({ watchId: 3n }),
  create({}),
  create({}),
  cancel(0),
  cancel(0),
  create({}),
  create({ watchId: 1n }),
  cancel(-1),
  create({ watchId: -7n }),
  run(put("a", "4")),
  cancel(-7),
  RESTART,
  // Ranges.
  create({ key: bytes("b"), rangeEnd: bytes("a") }),
  create({ key: bytes("b"), rangeEnd: bytes("b") }),
  create({ key: bytes("") }),
  create({ key: bytes(""), rangeEnd: bytes("b") }),
  create({ key: bytes("b"), rangeEnd: bytes("\0") }),
  run(put("\0", "1")),
  run(put("a", "5")),
  run(put("b", "5")),
  run(txn([], [{ requestPut: putRequest("c", "1") }, { requestDeleteRange: deleteRequest("\0", "c") }])),
  RESTART,
  // Filters.
  create({ ...ALL, filters: [0] }),
  create({ ...ALL, filters: [1], prevKv: true }),
  create({ ...ALL, filters: [0, 1] }),
  create({ ...ALL, filters: [1, 1, 7] as never }),
  run(put("a", "6")),
  run(put("a", "7"), del("a"), put("a", "8")),
  // A key that is deleted and created in one revision.
  run(txn([], [{ requestDeleteRange: deleteRequest("a") }, { requestPut: putRequest("a", "9") }])),
  run(del("\0", "\0")),
  create({ ...ALL, filters: [0], startRevision: 2, prevKv: true }),
  PROGRESS,
  RESTART,
  // Compactions.
  create({ startRevision: -1 }),
  create({ ...ALL, startRevision: 100, watchId: 5n }),
  run(compact(8)),
  create({ ...ALL, startRevision: 7, prevKv: true }),
  create({ ...ALL, startRevision: 8, prevKv: true }),
  create({ ...ALL, startRevision: 9, prevKv: true }),
  create({ ...ALL, startRevision: 1, watchId: 4n }),
  create({ watchId: 4n }),
  cancel(4),
  cancel(4),
  create({ watchId: 4n }),
  cancel(0),
  PROGRESS,
  RESTART,
  // Leases.
  create({ ...ALL, prevKv: true }),
  run({ kind: "leaseGrant", request: { ID: 1n, TTL: 1_000 } }),
  run(put("l2", "1", { lease: 1n }), put("l1", "1", { lease: 1n }), put("l3", "1", { lease: 1n })),
  run(put("l3", "2")),
  run({ kind: "leaseRevoke", request: { ID: 1n } }),
  RESTART,
  // Fragments: with the values before, the second event is too large for one response.
  create({ ...ALL, watchId: 1n, prevKv: true }),
  create({ ...ALL, watchId: 2n, prevKv: true, fragment: true }),
  run(LARGE_TXN),
  run(LARGE_TXN),
  create({ ...ALL, watchId: 3n, startRevision: 21, fragment: true }),
  run(del("a", "d")),
  RESTART,
];
