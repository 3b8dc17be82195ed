// The sizes at which the store cuts its work into slices, chunks and pieces. No answer depends on them, and a store or
// snapshot written with one set is read with any other. The searches draw tiny ones, to put a boundary everywhere.

const DEFAULTS = {
  /** What the commands of a slot may spend between two pauses, in the unit of `Budget`: about 5 ms. */
  commandBudget: 50_000,
  /** The same for new reads, for long ones and for watches, in each turn of the event loop: about 1 ms. */
  readBudget: 10_000,
  /** A read that needs more, about a hundred records, counts as long. */
  shortReadBudget: 2_000,
  /** A piece of a list ends with the key that makes it this long. It then still fits into one socket write. */
  listPieceBytes: 224 << 10,
  /** The first piece without values is longer, because measuring the rest takes as long as encoding it. */
  listFirstKeysBytes: 2 << 20,
  /** A list up to this length is joined and sent at once. */
  joinedListBytes: 16 << 10,
  /** A watch's slice of the history ends with the revision in which its events reach this size. */
  eventBytes: 1 << 20,
  /** Records read in order between two pauses: about 2 ms. */
  sliceRecords: 400,
  /** Any slice of records also ends once it has this many bytes. */
  sliceBytes: 1 << 20,
  /** Work between two pauses, about 2 ms: changes listed for a hash or snapshot, and `Budget` to count live bytes. */
  keptChanges: 64_000,
  liveBytesBudget: 20_000,
  /** Hashed or encoded between two pauses: about 1 ms. Users and roles count as sessions. */
  sliceLeases: 4_000,
  sliceSessions: 1_000,
  /** Leases that one command ends or checkpoints, so that executing it takes a few milliseconds at most. */
  commandLeases: 1_000,
  /** Leases that a new leader looks at between two pauses. */
  visitedLeases: 10_000,
  /** A step of the scrub also ends after this many records, in case the clock stands still. */
  scrubRecords: 1_000,

  /** A checkpoint is due when a restart would read this many records, and a quarter as many as there are keys. */
  checkpointRecords: 200_000,
  /** It is also due when about this many tombstones wait for one. */
  checkpointTombstones: 50_000,
  /** A commit adds at least `checkpointKeys` to it, and more if it has many records. */
  checkpointKeys: 4_000,
  checkpointKeysPerRecord: 8,
  /** Keys in a chunk of the index, in a checkpoint and in a snapshot: about 2 ms of work. */
  checkpointChunkKeys: 1_000,
  snapshotChunkKeys: 4_000,
  /** A chunk also takes no more keys once it has this many bytes. */
  indexChunkBytes: 256 << 10,
  /** Changes of the index encoded between two pauses: less than 1 ms, or about 3 ms before the JIT has compiled it. */
  encodedChanges: 16_000,
  /** Changes decoded between two pauses: about 2 ms. */
  decodedChanges: 32_000,
  /** A chunk of a journal, or a snapshot's frame of sessions or users, ends at this length: about 1 ms of work. */
  journalChunkBytes: 64 << 10,
  /** A journal is not written again before this much of it is outdated. */
  journalOutdatedBytes: 64 << 10,
  /** Records indexed between two pauses at a start, about 4 ms, and keys indexed from a snapshot. */
  loadedRecords: 500,
  receivedKeys: 1_000,
  /** Records copied into a snapshot between two pauses: about 2 ms. */
  snapshotRecords: 4_000,
  /** A longer chunk of the index, which has a key with very many changes, takes several frames of a snapshot. */
  indexFrameBytes: 1 << 20,

  /** Keys that the compactor visits, and changes that it drops, between two pauses: about 0.2 ms. */
  prunedKeys: 100,
  prunedChanges: 1_000,
  /** So many revisions are collected and then removed in order, because neighbours share the pages of the store. */
  roundRemovals: 100_000,
  /** They are ordered in groups of so many main revisions, and a batch ends with the group that fills it. */
  removalGroup: 32,
  removalBatch: 1_000,
  /** Revisions that wait for a checkpoint, looked at between two pauses. */
  deferredRevisions: 10_000,

  /** Records in a pack. A read searches its table row by row. */
  packRecords: 32,
  /** Entries given to lmdb between two pauses, about 2 ms: by a commit, and by all else that writes or removes. */
  appendedEntries: 500,
  sliceEntries: 1_000,
  /** Written at once when a snapshot is installed or the file is copied. A larger sync would delay those of the log. */
  batchBytes: 4 << 20,
  /** Records that are sorted at once to remove them, so that each of their packs is written only once. */
  sortedRemovals: 4_096,
  /** Keys that are read after one search, in the hope that the next records to remove are among them. */
  searchedKeys: 32,
};

export type StoreSizes = Readonly<typeof DEFAULTS>;
export const STORE_SIZES: StoreSizes = DEFAULTS;
