// What the program's thread can ask of the replica's. All of it is plain data. The replica's thread only answers, apart
// from `CallsToProgram`, so a program that is blocked has nothing pile up (B1).
import type { AgentCalls } from "../../library/for-products/admin.js";
import type {
  ControlCalls,
  MetricsText,
  ProgramCalls,
  SentError,
  WithBuffers,
} from "../../library/for-products/threads.js";
import type { CheckedListenOptions } from "../../sql/api/listen-options.js";
import type { Query } from "../../sql/hrana/backend.js";
import type { ServiceLimits } from "../../sql/hrana/service.js";
import type { WrittenMigration } from "../../sql/migrations/migration.js";
import type { Result } from "../../sql/queries/results.js";
import type { SharedFile } from "../blocks/sharing/link.js";
import type { StreamValues } from "../engine/stream-values.js";
import type { SqlCounts } from "../tasks/observations.js";
import type { Handback, Loan } from "./quick-transactions.js";
import type { SentPipeline } from "./sent-pipeline.js";
import type { SyncCalls } from "./sync-calls.js";

/** The Hrana service behind `database.fetch`. The replica's thread numbers the others. */
export const OWN_SERVICE = 0;

export interface ClockReading {
  /** The program's monotonic clock, whose zero may differ from that of the replica's thread. */
  readonly now: number;
  /** The time of day, if the program has replaced `Date`, as tests do. */
  readonly fakedWallNow: number | null;
}

/** What the program's thread needs to read by itself. */
export interface ReadAccess extends SharedFile {
  /** That of `LatestTime`. */
  readonly latestTime: BigInt64Array;
}

export interface Refreshed {
  /** This version and all later ones of the same file are fresh enough for the reads that have asked. */
  readonly version: number;
  readonly access: ReadAccess | null;
}

/** A read that the program's thread has tried in vain. */
export interface QuickAttempt {
  /** As in `Refreshed`. It spares the read a second round trip. */
  readonly version: number;
  /** It would fail in the replica's thread too. */
  readonly needsWorker: boolean;
}

export interface HttpCall {
  readonly service: number;
  readonly method: string;
  readonly path: string;
  readonly body: string;
  /** Its signal was aborted before it was sent. */
  readonly isGone: boolean;
  readonly attempt: QuickAttempt | undefined;
  readonly handback: Handback | undefined;
}

export interface QuickBegin {
  /** It is null if the `BEGIN` has failed. */
  readonly loan: Loan | null;
  readonly access: ReadAccess | null;
}

export interface SentAnswer extends WithBuffers {
  readonly status: number;
  /** It is null for a large answer, whose rows count towards the budget until `releaseAnswer`. */
  readonly body: string | null;
  readonly baton: string | null;
  /** Only if the answer is large, or has an error. */
  readonly pipeline?: SentPipeline;
}

export type ConnectionCall =
  | { readonly kind: "script" | "describe"; readonly sql: string }
  | {
      readonly kind: "execute";
      readonly query: Query;
      /** For how long it has been queued, and whether a read is queued behind it. */
      readonly queued: { readonly ms: number; readonly isReadBehind: boolean };
      readonly attempt: QuickAttempt | undefined;
    };

/** It changes only with a call of the connection, so the program's copy is up to date between calls. */
export interface ConnectionState {
  readonly isAutocommit: boolean;
  /** Its `values` are all that a read needs of it. */
  readonly canReadElsewhere: boolean;
  readonly values: StreamValues;
}

export interface ConnectionAnswer extends WithBuffers {
  readonly outcome: Result | SentError;
  readonly state: ConnectionState;
}

/** The commits that a live query waits for. */
export interface Interest {
  /** The caller has asked to watch these tables or views. Null stands for all. */
  readonly named: readonly string[] | null;
  /**
   * Only commits that may have changed these tables count, or all commits if this is null. It is null unless all of
   * `named` are known to be ordinary tables, because entries name only those reliably.
   */
  readonly tables: readonly string[] | null;
  /** `tables` was worked out for this version of the schema. It is 0 until that has first been done. */
  readonly schema: number;
  /** Only commits after this version count. */
  readonly seen: number;
}

export interface SqlMeasurements {
  readonly counts: SqlCounts;
  /** It is null while the replica has no file to read. */
  readonly fileBytes: number | null;
  readonly archiveAgeMs: number | undefined;
  readonly lockHeldMs: number;
  /** It is null while no backup is scheduled. */
  readonly backups: { readonly lastAt: number; readonly intervalMs: number } | null;
}

export interface CallsToProgram extends ProgramCalls {
  /** For the admin port. */
  scrape(): Promise<MetricsText>;
  /** Rejects unless the program is the supervisor of a volume. */
  answerSupervisor(question: Uint8Array): Uint8Array;
}

/** A call with an `id` can be aborted. */
export interface ReplicaCalls extends ControlCalls, SyncCalls, AgentCalls {
  noteClock(reading: ClockReading): void;
  noteEnvironment(variables: Readonly<Record<string, string | undefined>>): void;
  noteLeaderWork(hasAny: boolean): void;
  setAlarm(alarm: string, isRaised: boolean): void;
  setCanTakeOver(canTakeOver: boolean): void;
  measure(): SqlMeasurements;
  close(): Promise<void>;
  /** That of the state which this replica has applied, or 0 if it has none. It needs no majority. */
  applicationId(): number;
  /** The protocol version that all members know (V7), or 0 without a roster. */
  rosterVersion(): number;
  /** The time since a slow message to or from that member has last made progress. It is infinite if none has. */
  msSinceCarrying(member: number): number;
  /** Resolves with what that member's program answers, or with null if it does not. */
  askSupervisor(member: number, question: Uint8Array): Promise<Uint8Array | null>;

  catchUp(): Promise<void>;
  /** Catches up, unless the replica is fresh enough. Rejects with an `SqlError`. */
  refresh(needsAccess: boolean): Promise<Refreshed>;
  /** Resolves with what to wait for afterwards, or with null once the replica has stopped. */
  nextChange(id: number, interest: Interest): Promise<Interest | null>;

  answer(id: number, call: HttpCall): Promise<SentAnswer>;
  releaseAnswer(id: number): void;
  /** Runs the `BEGIN` of a quick transaction. Whatever the result is, a handback or `dropQuick` must follow. */
  beginQuick(id: number, sql: string, needsAccess: boolean): Promise<QuickBegin>;
  noteQuick(id: number, sql: string): void;
  dropQuick(id: number): void;
  closeStream(service: number, baton: string | null): void;
  listen(options: CheckedListenOptions): Promise<{ readonly service: number; readonly url: string }>;
  /** For a port whose sockets are in the program's thread. */
  openService(
    limits: ServiceLimits,
    url: string | undefined,
    isReadOnly: boolean,
    fingerprint: string,
  ): number;
  closeService(service: number): Promise<void>;

  connect(connection: number, values: StreamValues): void;
  use(connection: number, call: ConnectionCall): Promise<ConnectionAnswer>;
  noteReadBehind(connection: number): void;
  setPatience(connection: number, ms: number): void;
  interrupt(connection: number): void;
  disconnect(connection: number): void;

  /** These two resolve with the number of the next run of the work, which is also that of its service, or with null. */
  beginExclusive(needsConnection: boolean): Promise<number | null>;
  endExclusiveRun(run: number, hasSucceeded: boolean): Promise<number | null>;
  migratorRows(sql: string): Promise<Result["rows"]>;
  applyMigration(migration: WrittenMigration): Promise<void>;
}
