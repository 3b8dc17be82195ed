// Draws the sizes at which the store and the replica cut up their work, so that a short run has boundaries everywhere.
// Each size is its default, small or tiny on its own: some faults need a short slice within a long chunk.
import type { Random } from "../src/base/random.js";
import { REPLICA_SIZES, type ReplicaSizes } from "../src/library/replica/sizes.js";
import { STORE_SIZES, type StoreSizes } from "../src/server/kv/sizes.js";

/** The lowest value, the highest tiny one, and the highest small one. */
type Span = readonly [least: number, tiny: number, small: number];

const COUNT: Span = [1, 4, 40];
const BYTES: Span = [1, 64, 2_000];
/** A chunk or frame must have room for more than its own head. */
const CHUNK_BYTES: Span = [10, 64, 2_000];
const BUDGET: Span = [1, 40, 400];

const STORE: Record<keyof StoreSizes, Span> = {
  commandBudget: BUDGET,
  readBudget: BUDGET,
  shortReadBudget: BUDGET,
  listPieceBytes: BYTES,
  listFirstKeysBytes: BYTES,
  joinedListBytes: BYTES,
  eventBytes: BYTES,
  sliceRecords: COUNT,
  sliceBytes: BYTES,
  keptChanges: BUDGET,
  liveBytesBudget: BUDGET,
  sliceLeases: COUNT,
  sliceSessions: COUNT,
  commandLeases: COUNT,
  visitedLeases: COUNT,
  scrubRecords: COUNT,
  checkpointRecords: [1, 20, 200],
  checkpointTombstones: COUNT,
  checkpointKeys: COUNT,
  checkpointKeysPerRecord: [0, 0, 2],
  checkpointChunkKeys: COUNT,
  snapshotChunkKeys: COUNT,
  indexChunkBytes: CHUNK_BYTES,
  encodedChanges: COUNT,
  decodedChanges: COUNT,
  journalChunkBytes: CHUNK_BYTES,
  journalOutdatedBytes: BYTES,
  loadedRecords: COUNT,
  receivedKeys: COUNT,
  snapshotRecords: COUNT,
  indexFrameBytes: [4, 64, 2_000],
  prunedKeys: COUNT,
  prunedChanges: COUNT,
  roundRemovals: COUNT,
  removalGroup: [1, 2, 8],
  removalBatch: COUNT,
  deferredRevisions: COUNT,
  packRecords: [1, 3, 8],
  appendedEntries: COUNT,
  sliceEntries: COUNT,
  batchBytes: [1, 600, 8_000],
  sortedRemovals: COUNT,
  searchedKeys: [1, 2, 8],
};

/** Room for what a few clients send at once, because the log shows a value only some time after it is chosen. */
const IN_MEMORY: Span = [4_000, 8_000, 32_000];

/** What takes a round trip is not as tiny, or a replica that is behind could never catch up. */
const REPLICA: Record<Exclude<keyof ReplicaSizes, "maxShareWithReads">, Span> = {
  promiseBytes: BYTES,
  acceptBytes: BYTES,
  forwardBytes: BYTES,
  valueBytes: BYTES,
  valueCommands: COUNT,
  catchUpBytes: [1_000, 2_000, 8_000],
  catchUpEntries: [16, 32, 128],
  recentBytes: IN_MEMORY,
  maxVotes: COUNT,
  maxVoteBytes: BYTES,
  pieceBytes: [2_000, 4_000, 16_000],
  queuedBytes: IN_MEMORY,
  replayBytes: BYTES,
  scrubBytes: BYTES,
};

function draw<Name extends string>(
  random: Random,
  defaults: Readonly<Record<Name, number>>,
  spans: Record<Name, Span>,
): Record<Name, number> {
  const sizes: Record<Name, number> = { ...defaults };
  for (const name of Object.keys(spans) as Name[]) {
    const [least, tiny, small] = spans[name];
    const kind = random.below(5);
    if (kind > 0) sizes[name] = least + random.below((kind > 2 ? small : tiny) - least + 1);
  }
  return sizes;
}

export function drawStoreSizes(random: Random): StoreSizes {
  return draw(random, STORE_SIZES, STORE);
}

export function drawReplicaSizes(random: Random): ReplicaSizes {
  return { ...REPLICA_SIZES, ...draw(random, REPLICA_SIZES, REPLICA) };
}

/**
 * The clients of a search read so often that a leader would seldom send its votes (L7), and few reads would depend on
 * R9. So only the second machine keeps the limit, and the others send their votes beside any number of reads.
 */
export function withMoreEarlyVotes(sizes: ReplicaSizes, machine: number): ReplicaSizes {
  return machine === 2 ? sizes : { ...sizes, maxShareWithReads: Number.POSITIVE_INFINITY };
}

/** For the option `segmentBytes`. Never the default, which would fill a disk in memory with its reserve. */
export function drawSegmentBytes(random: Random): number {
  return 4_096 << random.below(4);
}
