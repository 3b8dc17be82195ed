// Commands, queries and results, as the KV state machine exchanges them with its callers. Requests and responses are
// etcd's messages without their headers, which `etcd/` adds; the revision is passed beside the response.
import type { MigrationStep } from "../../../transport/proto/gen/migration.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { Caller } from "./accounts.js";
import type { SessionRefusal, SessionUse, SessionWrite } from "./client-sessions.js";
import type { ByteCount, LimitsChange } from "./cluster-limits.js";
import type { GrantedLease, LeaseCheckpoint } from "./leases.js";

export type KvCommand = (
  | { readonly kind: "put"; readonly request: PutRequest }
  | { readonly kind: "deleteRange"; readonly request: DeleteRangeRequest }
  | { readonly kind: "txn"; readonly request: TxnRequest }
  | { readonly kind: "compact"; readonly request: CompactionRequest }
  /** The id must have been chosen, and the TTL must be at least 1. */
  | { readonly kind: "leaseGrant"; readonly request: LeaseGrantRequest }
  | { readonly kind: "leaseRevoke"; readonly request: LeaseRevokeRequest }
  /** The leader with this ballot starts to keep the time of all leases. */
  | { readonly kind: "leaseTimes"; readonly ballot: number }
  /** According to the leader with this ballot, these leases have expired. Each ends in a revision of its own. */
  | {
      readonly kind: "leaseExpiry";
      readonly ballot: number;
      readonly leases: readonly GrantedLease[];
      /** All end in one revision, as before protocol version 5. */
      readonly inOneRevision?: boolean;
    }
  /** The time that these leases have left. Has no effect after one with a higher number. Since protocol version 5. */
  | {
      readonly kind: "leaseCheckpoint";
      readonly ballot: number;
      readonly number: number;
      readonly leases: readonly LeaseCheckpoint[];
    }
  /** Opens a session with this id, or the next one that is free. */
  | { readonly kind: "sessionOpen"; readonly id: number }
  /** Has no second effect when it is repeated, but the same result. */
  | { readonly kind: "sessionWrite"; readonly write: SessionWrite; readonly command: ClientCommand }
  /** A leader has seen these sessions unused for a long time. */
  | { readonly kind: "sessionExpiry"; readonly sessions: readonly SessionUse[] }
  /** Since protocol version 5. */
  | { readonly kind: "limits"; readonly change: LimitsChange }
  /** Changes users or roles. Since protocol version 5. */
  | { readonly kind: "accounts"; readonly order: AccountOrder }
  /** Copies a part of another cluster's data. Since protocol version 5. */
  | { readonly kind: "migration"; readonly step: MigrationStep }
) &
  Asked & {
    /** The bytes that `request` or `step` was decoded from, if any, so that it need not be encoded again. */
    readonly encoded?: Uint8Array;
  };

interface Asked {
  /** Only while authentication is on. */
  readonly caller?: Caller | undefined;
}

/** Their places in this list are their numbers in the log. */
export const ACCOUNT_ACTIONS = [
  "enable",
  "disable",
  "userAdd",
  "userDelete",
  "userChangePassword",
  "userResetPassword",
  "userGrantRole",
  "userRevokeRole",
  "roleAdd",
  "roleDelete",
  "roleGrantPermission",
  "roleRevokePermission",
] as const;

/** Each action uses only some of the fields. They are as in `User`, `AuthSettings` and `Role`. */
export interface AccountOrder {
  readonly action: (typeof ACCOUNT_ACTIONS)[number];
  readonly user: string;
  readonly role: string;
  readonly hash: string;
  readonly noPassword: boolean;
  readonly secret: Uint8Array;
  readonly permission: Permission;
}

/** Why a caller may not make a request. */
export type Denial = "userEmpty" | "invalidToken" | "permissionDenied";

type AccountRefusal =
  | "rootUserMissing"
  | "rootRoleMissing"
  | "userExists"
  | "userNotFound"
  | "roleEmpty"
  | "roleExists"
  | "roleNotFound"
  | "roleNotGranted"
  | "permissionNotGranted"
  | "invalidAuthManagement";

/** The commands that clients send; the leader proposes the others. */
export type ClientCommand = Extract<KvCommand, { readonly request: unknown }>;

/** Why a request was refused. `etcd/calls/errors.ts` turns this into etcd's error codes and texts. */
export type KvRefusal =
  | "emptyKey"
  | "keyNotFound"
  | "valueProvided"
  | "leaseProvided"
  | "leaseNotFound"
  | "leaseExists"
  | "leaseTtlTooLarge"
  | "tooManyOps"
  | "duplicateKey"
  | "compacted"
  | "futureRevision"
  | "invalidSortOption"
  | "malformed"
  | "noSpace"
  | "corrupt"
  | "tooManyAlarms"
  | "tooManyLeases"
  | "migrating"
  | "notEmpty"
  | "stepOutOfTurn"
  | "brokenHistory"
  | Denial
  | AccountRefusal
  | SessionRefusal;

/** `revision` is the store's revision after the command. */
export type KvResult =
  | { readonly kind: "put"; readonly revision: number; readonly response: PutResponse }
  | { readonly kind: "deleteRange"; readonly revision: number; readonly response: DeleteRangeResponse }
  | { readonly kind: "txn"; readonly revision: number; readonly response: TxnResponse }
  | { readonly kind: "compact"; readonly revision: number; readonly response: CompactionResponse }
  | { readonly kind: "leaseGrant"; readonly revision: number; readonly response: LeaseGrantResponse }
  | { readonly kind: "leaseRevoke"; readonly revision: number; readonly response: LeaseRevokeResponse }
  | {
      readonly kind: "leaseTimes" | "leaseCheckpoint" | "limits" | "accounts" | "migration";
      readonly revision: number;
    }
  /** `ended`: how many of the leases existed and are gone now. */
  | { readonly kind: "leaseExpiry"; readonly revision: number; readonly ended: number }
  | { readonly kind: "sessionOpen"; readonly revision: number; readonly id: number }
  /** `closed`: how many of the sessions were still unused. */
  | { readonly kind: "sessionExpiry"; readonly revision: number; readonly closed: number }
  | { readonly kind: "refused"; readonly revision: number; readonly refusal: KvRefusal };

/** A `txn` query contains only ranges and comparisons. */
export type KvQuery = (
  | { readonly kind: "range"; readonly request: RangeRequest }
  /** Like `range`, but the answer is already encoded and ready to send. */
  | { readonly kind: "encodedRange"; readonly request: RangeRequest }
  /** The next piece of a `RangeList`. */
  | { readonly kind: "list"; readonly list: { readonly request: RangeRequest } }
  | { readonly kind: "txn"; readonly request: TxnRequest }
  /** A lease, with its keys if `keys` is set. `toRenew`: the caller must be allowed to renew it. */
  | { readonly kind: "lease"; readonly id: bigint; readonly keys: boolean; readonly toRenew?: boolean }
  | { readonly kind: "leases" }
  | { readonly kind: "sessions" }
  | { readonly kind: "revision" }
  | { readonly kind: "status" }
  | { readonly kind: "liveBytes" }
  | { readonly kind: "hash" }
  /** A checksum of the keys and their history up to this revision; 0 stands for the newest one. */
  | { readonly kind: "historyHash"; readonly upTo: number }
) &
  Asked;

export type KvAnswer =
  | { readonly kind: "range"; readonly revision: number; readonly response: RangeResponse }
  /** An encoded `RangeResponse` in parts, without the header, which must be sent before them. */
  | { readonly kind: "encodedRange"; readonly revision: number; readonly parts: readonly Uint8Array[] }
  | { readonly kind: "list"; readonly revision: number; readonly piece: Uint8Array }
  | { readonly kind: "txn"; readonly revision: number; readonly response: TxnResponse }
  | { readonly kind: "revision"; readonly revision: number }
  | {
      readonly kind: "lease";
      readonly revision: number;
      /** Null: there is no such lease. */
      readonly lease: { readonly ttl: number; readonly keys: readonly Uint8Array[] } | null;
    }
  /** In the order in which they were granted. */
  | { readonly kind: "leases"; readonly revision: number; readonly ids: readonly bigint[] }
  /** In the order in which they were last used. */
  | { readonly kind: "sessions"; readonly revision: number; readonly sessions: readonly SessionUse[] }
  | {
      readonly kind: "status";
      readonly revision: number;
      readonly compactRevision: number;
      readonly keys: number;
      /** Size of the store in bytes: in total, and in use. */
      readonly size: number;
      readonly sizeInUse: number;
    }
  | { readonly kind: "liveBytes"; readonly revision: number; readonly count: ByteCount }
  /** A hash of the whole logical state, equal on replicas that have executed the same commands. */
  | { readonly kind: "hash"; readonly revision: number; readonly hash: string }
  /** Equal on replicas that have the same keys and history, for the same `compactRevision` and `hashRevision`. */
  | {
      readonly kind: "historyHash";
      readonly revision: number;
      /** 32 bits. */
      readonly hash: number;
      readonly compactRevision: number;
      readonly hashRevision: number;
    }
  | { readonly kind: "refused"; readonly revision: number; readonly refusal: KvRefusal };
