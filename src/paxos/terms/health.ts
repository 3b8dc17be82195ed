// What replicas tell each other about their health. Safety does not depend on any of it (E9 to E11).
import type { ReplicaId, Slot } from "./ballot.js";

/**
 * Why a replica that has not died cannot do its part. With the first seven, its votes cannot be relied on. With the
 * others it still votes, but it could not take over the work of a leader.
 */
export type Ailment =
  /** The leader has no connection to it. */
  | "unreachable"
  /** It is connected, but has not answered the leader for some election timeouts. */
  | "silent"
  | "fullDisk"
  /** Its disk hangs, or is too slow to save a promise within an election. */
  | "slowDisk"
  /** Its process cannot open files. */
  | "noDescriptors"
  /** Its log has lost its tail, so its promises do not count yet (A8). */
  | "damagedLog"
  /** It lacks earlier values, and has no room for more votes until it has fetched them (P9). */
  | "tooManyVotes"
  /** Its state is wrong, or is being rebuilt. */
  | "badState"
  /** It executes chosen commands so late that its calls time out. */
  | "farBehind"
  /** The product says that it could not take over, such as a machine that cannot own a volume. */
  | "unfit";

/** In the order of their numbers in messages, so new ones go last. */
export const AILMENTS: readonly Ailment[] = [
  "unreachable",
  "silent",
  "fullDisk",
  "slowDisk",
  "noDescriptors",
  "damagedLog",
  "badState",
  "farBehind",
  "unfit",
  "tooManyVotes",
];

/** Whether a quorum can rely on the votes of a replica with this ailment, or with none. */
export function canVoteWith(ailment: Ailment | null): boolean {
  return ailment === null || ailment === "badState" || ailment === "farBehind" || ailment === "unfit";
}

/** What a replica knows about itself. */
export interface OwnHealth {
  /** Its worst ailment; null if it has none. */
  readonly ailment: Ailment | null;
  /** Whether it has much to execute, so that as a new leader it would do nothing else for a while. */
  readonly hasBacklog: boolean;
  /** The slot of the snapshot that it is fetching or installing; missing if there is none (L6). */
  readonly copiedSlot?: Slot;
}

/** What a follower tells the leader. */
export interface HealthReport extends OwnHealth {
  /** How many of the voters that it is connected to it could lose, and still reach a quorum. */
  readonly spareLinks: number;
}

export interface AilingVoter {
  readonly id: ReplicaId;
  readonly ailment: Ailment;
}

/** Replica `id` needs the log after a slot. The earlier slots are on its disk, or in the snapshot that it copies. */
export interface LogPosition {
  readonly id: ReplicaId;
  readonly neededAfter: Slot;
  readonly isCopying: boolean;
}

/** What the leader concludes from the reports, and tells all replicas. */
export interface HealthSurvey {
  /** How many more voters may fail, whichever they are, without stopping the cluster. */
  readonly toleratedFailures: number;
  readonly ailing: readonly AilingVoter[];
  /** Only in heartbeats: the followers with a state that are connected to the leader (L6). */
  readonly positions?: readonly LogPosition[];
}
