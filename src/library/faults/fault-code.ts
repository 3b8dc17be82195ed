// The codes of the faults that concern particular replicas.

/** What kind of problem a `fault` event reports. Later releases may add codes. */
export type FaultCode =
  /** This replica has refused another one, or was refused by it. */
  | "REFUSED"
  /** A connection cannot be made, is not encrypted, has stalled, or has carried invalid bytes. */
  | "BAD_CONNECTION"
  /** A replica has lost its data directory, has that of another cluster, or runs twice from copies of one. */
  | "WRONG_DIRECTORY"
  /** Replicas are missing that the first start, a quorum, a change of the members or the next failure needs. */
  | "MEMBERS_MISSING"
  /** The state of this replica differs from that of the replicas named. */
  | "DIVERGED"
  /** The states of the replicas differ, and no majority agrees on one. */
  | "DIVIDED"
  /** This replica and those named have chosen different commands, as after going back to copies of their disks. */
  | "FORKED"
  /** After a crash, this program has executed the log differently than the one before it. */
  | "REPLAY_DIFFERS"
  /** The clock of the replica named is far from the others. */
  | "CLOCK"
  /** The time that commands get is far ahead of the clocks. */
  | "TIME_AHEAD"
  /** The event loop that this replica shares with the program was blocked for long enough to cost an election. */
  | "EVENT_LOOP_BLOCKED"
  /** The replicas execute commands with different software, such as two versions of SQLite. */
  | "ENGINES_DIFFER"
  /** Log records or a snapshot from another replica are damaged. */
  | "DAMAGED"
  /** This replica has stopped by itself; `crashed` has the error. */
  | "STOPPED";
