// The sizes at which the core splits its messages and values, and its other limits. Replicas need not agree on them.

const DEFAULTS = {
  /** Bytes of values in one part of a promise, and in one `accept`; bytes of commands in one `forward`. */
  promiseBytes: 1 << 20,
  acceptBytes: 4 << 20,
  forwardBytes: 1 << 20,
  /**
   * Commands are combined into values up to this size; a longer one gets a value to itself. Larger values would gain
   * nothing, because all values of a turn are written together anyway.
   */
  valueBytes: 256 << 10,
  valueCommands: 4096,
  /** One answer to a replica that catches up, except for a single larger value. */
  catchUpBytes: 1 << 20,
  catchUpEntries: 4096,
  /** Bytes of chosen values kept in memory for other replicas. Older values are read from the log on disk. */
  recentBytes: 2 << 20,
  /** The votes that a replica keeps in memory while it lacks earlier values. At these limits, it declines. */
  maxVotes: 500_000,
  maxVoteBytes: 256 << 20,
  /**
   * The leader sends no votes to followers while reads come during a larger share of their writes (L7). If reads come
   * at random, a vote then delays more than one of them on average.
   */
  maxShareWithReads: 0.75,
};

export type CoreSizes = Readonly<typeof DEFAULTS>;
export const CORE_SIZES: CoreSizes = DEFAULTS;
