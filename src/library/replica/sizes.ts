// The sizes at which a replica cuts its work into parts and pieces. Only the searches set others, mostly tiny ones.
import { CORE_SIZES } from "../../paxos/terms/sizes.js";

const DEFAULTS = {
  ...CORE_SIZES,
  /** Longest piece of a snapshot. Commands and heartbeats get through between pieces. */
  pieceBytes: 256 << 10,
  /** Chosen values that wait in memory to be executed. The rest is read back from the log, `replayBytes` at a time. */
  queuedBytes: 64 << 20,
  replayBytes: 1 << 20,
  /** Bytes of the log that one slice of the scrub checks. */
  scrubBytes: 256 << 10,
};

export type ReplicaSizes = Readonly<typeof DEFAULTS>;
export const REPLICA_SIZES: ReplicaSizes = DEFAULTS;
