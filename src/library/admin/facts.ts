// What the admin port answers, as JSON. `synod admin` and the status page both show it.
import type { CallTotals } from "../../base/call-times.js";

/** What a member says about itself. It travels between releases, so fields can only be added. */
export interface MemberReport {
  readonly release: string;
  readonly appliedUpTo: number;
  /** How long it takes to execute what it hears to be chosen. It is null until it has first caught up. */
  readonly lagMs: number | null;
  readonly alarms: readonly string[];
  /** The writes that were called on this member since its start. */
  readonly writes: CallTotals;
  /** It is null without scheduled backups, and has no age until one has succeeded. */
  readonly backups: { readonly lastAgeMs: number | null } | null;
}

/** Why a machine cannot own a volume, or cannot serve its clients. Later releases may add kinds. */
export interface Reason {
  readonly kind: string;
  readonly text: string;
}

/** How, when and where the command of a volume has ended. Volumes store it, so its meaning must stay. */
export interface CommandEnd {
  readonly cause:
    | "notStarted"
    /** Nobody has asked it to end, and it has not been ready yet. */
    | "beforeReady"
    | "itself"
    | "operator"
    | "handover"
    | "slowStart"
    | "unhealthy"
    | "besideVolume"
    | "moved"
    /** The time is that at which a successor has found this out. */
    | "ownerLost";
  /** Null if the owner was lost. */
  readonly status: number | null;
  /** Why it could not be started, or why its last check has failed. */
  readonly problem: string | null;
  /** Whether something of it has outlived its kill or its cleanup. */
  readonly isLeftBehind: boolean;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly member: MemberName;
}

/** What the supervisor of a volume says about its command. It travels between releases too. */
export interface CommandReport {
  /** An owner is `starting` while it waits for its predecessor's lease to end, and until its command is ready. */
  readonly state: "standby" | "starting" | "running" | "restarting" | "stopping" | "stopped";
  /** The next two count from when this supervisor has become the owner, and are 0 on a standby. */
  readonly restarts: number;
  /** How many pieces of the command's output have passed the gate, and how long they have waited there in all. */
  readonly gate: { readonly count: number; readonly totalMs: number };
  /** The id of the command's process, while it runs. Release 0.8.0 has none of the fields from here on. */
  readonly pid?: number;
  /** While it runs with a health check: why the last one has failed, or null. */
  readonly health?: { readonly problem: string | null };
  readonly againstOwning?: readonly Reason[];
  readonly againstServing?: readonly Reason[];
  /** Release 0.9.0 has none of the fields from here on. */
  readonly lastEnd?: CommandEnd;
  /** Its machine keeps a copy and votes, but never runs the command. */
  readonly neverOwns?: true;
}

export interface MemberName {
  readonly id: number;
  /** It is empty if the member has none. */
  readonly name: string;
}

export interface MemberOverview extends MemberName {
  readonly address: string;
  readonly role: "leader" | "follower" | "witness" | "learner" | "joining" | "non-voter" | "leaving";
  readonly isConnected: boolean;
  /** Without a report, this is the first release with the protocol that the member speaks, if that is known. */
  readonly release: string | null;
  /** It is null unless the member has answered in time. Releases before 0.7.0 never do. */
  readonly report: MemberReport | null;
  /** Only with `synod run`. It is null unless the member's supervisor has answered in time. */
  readonly command?: CommandReport | null;
}

/** The cluster, as the replica with this `id` sees it. */
export interface Overview {
  readonly id: number;
  readonly clusterId: string;
  /** It is 0 if no leader is known. */
  readonly leader: number;
  readonly toleratedFailures: number;
  /** The voters on which that figure does not count, each with a reason in words. Releases before 0.10.0 lack it. */
  readonly ailingVoters?: readonly { readonly id: number; readonly ailment: string; readonly text: string }[];
  readonly members: readonly MemberOverview[];
  readonly isDatabase: boolean;
}

export interface LockHold {
  readonly replica: MemberName;
  /** For how long its present transaction, or its work in `exclusively`, has kept all other writers out. */
  readonly heldMs: number;
  readonly isExclusive: boolean;
}

/** A transaction, or a statement outside of one. */
export interface Work {
  /** No other work ever has it, on any replica of the cluster. */
  readonly id: string;
  /** How its client is connected. */
  readonly origin: string;
  /** Only for a client of a port, and not before 0.8.0. The fingerprint is the beginning of the token's SHA-256. */
  readonly token?: { readonly fingerprint: string; readonly isReadOnly: boolean };
  readonly state: "waiting" | "running" | "idle";
  readonly isTransaction: boolean;
  readonly hasLock: boolean;
  readonly ageMs: number;
  /** The latest statement, without its values. It is empty if none is known. */
  readonly sql: string;
}

export interface Activity {
  readonly replica: MemberName;
  /** It is null if no replica that answers is writing. */
  readonly writeLock: LockHold | null;
  /** The holder of the lock comes first, and then the oldest. */
  readonly work: readonly Work[];
  /** How much more there is than the list shows. */
  readonly omitted: number;
}

/**
 * - `partlyCommitted`: it is killed, but was a script without a transaction, whose first statements are committed.
 * - `finished`: it has ended by itself first, or is being committed.
 * - `rebuilding`: it is left alone, because it copies rows back into a table that has been dropped.
 */
export type KillOutcome = "killed" | "partlyCommitted" | "finished" | "rebuilding" | "notFound";
