// What the audit log says about a call: every denial, and every change of users, roles, members, limits and alarms.
// Only the fields listed here are copied from a request, so that no password, hash or value can get there.
import type { GrpcError } from "../../../transport/grpc/codes.js";
import * as auth from "../../../transport/proto/gen/auth.js";
import { LeaderLeaseRequest, LeaderPriorityRequest } from "../../../transport/proto/gen/leader.js";
import { LimitsChangeRequest } from "../../../transport/proto/gen/limits.js";
import { Permission_Type } from "../../../transport/proto/gen/permission.js";
import { QuorumsChangeRequest } from "../../../transport/proto/gen/quorums.js";
import * as rpc from "../../../transport/proto/gen/rpc.js";
import type { Caller } from "../../kv/state/accounts.js";
import { alarmName } from "../calls/alarms.js";
import { isDenial } from "../calls/errors.js";
import { BadMessage, decode, type MessageCodec } from "../calls/messages.js";
import type { MethodPath } from "../calls/rules.js";

export interface AuditEntry {
  /** A change that has failed with a timeout may still have taken effect. */
  readonly outcome: "changed" | "failed" | "denied";
  /** The name of the method. */
  readonly call: string;
  /** Empty if the caller is not known. */
  readonly user: string;
  readonly address: string;
  readonly request?: object | undefined;
  readonly error?: string | undefined;
}

/** Strangers choose some of the texts. */
const MAX_TEXT = 256;

const cut = (text: string): string => text.slice(0, MAX_TEXT);
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(0, MAX_TEXT)).toString();
const keys = ({ key, rangeEnd }: { key: Uint8Array; rangeEnd?: Uint8Array }): object => ({
  key: textOf(key),
  rangeEnd: rangeEnd?.length ? textOf(rangeEnd) : undefined,
});
const user = ({ name }: { name: string }): object => ({ user: cut(name) });
const member = ({ ID }: { ID: bigint }): object => ({ member: ID.toString(16) });
const urls = ({ peerURLs }: { peerURLs: string[] }): object => ({ peerURLs: cut(peerURLs.join(",")) });

/** Null if this request changes nothing. */
type Summary = (request: Uint8Array) => object | undefined | null;

function of<T>(codec: MessageCodec<T>, summary: (request: T) => object | null): Summary {
  return (request) => summary(decode(codec, request));
}

const CHANGES: Partial<Record<MethodPath, Summary>> = {
  "/etcdserverpb.Auth/AuthEnable": () => undefined,
  "/etcdserverpb.Auth/AuthDisable": () => undefined,
  "/etcdserverpb.Auth/UserAdd": of(auth.AuthUserAddRequest, user),
  "/etcdserverpb.Auth/UserDelete": of(auth.AuthUserDeleteRequest, user),
  "/etcdserverpb.Auth/UserChangePassword": of(auth.AuthUserChangePasswordRequest, user),
  "/etcdserverpb.Auth/UserGrantRole": of(auth.AuthUserGrantRoleRequest, (asked) => ({
    user: cut(asked.user),
    role: cut(asked.role),
  })),
  "/etcdserverpb.Auth/UserRevokeRole": of(auth.AuthUserRevokeRoleRequest, (asked) => ({
    ...user(asked),
    role: cut(asked.role),
  })),
  "/etcdserverpb.Auth/RoleAdd": of(auth.AuthRoleAddRequest, ({ name }) => ({ role: cut(name) })),
  "/etcdserverpb.Auth/RoleDelete": of(auth.AuthRoleDeleteRequest, ({ role }) => ({ role: cut(role) })),
  "/etcdserverpb.Auth/RoleGrantPermission": of(auth.AuthRoleGrantPermissionRequest, ({ name, perm }) => ({
    role: cut(name),
    permission: Object.entries(Permission_Type).find(([, type]) => type === perm?.permType)?.[0],
    ...(perm && keys(perm)),
  })),
  "/etcdserverpb.Auth/RoleRevokePermission": of(auth.AuthRoleRevokePermissionRequest, (asked) => ({
    role: cut(asked.role),
    ...keys(asked),
  })),
  "/etcdserverpb.Cluster/MemberAdd": of(rpc.MemberAddRequest, (asked) => ({
    ...urls(asked),
    replaces: asked.replaces ? asked.replaces.toString(16) : undefined,
  })),
  "/etcdserverpb.Cluster/MemberRemove": of(rpc.MemberRemoveRequest, member),
  "/etcdserverpb.Cluster/MemberUpdate": of(rpc.MemberUpdateRequest, (asked) => ({
    ...member(asked),
    ...urls(asked),
  })),
  "/etcdserverpb.Cluster/MemberPromote": of(rpc.MemberPromoteRequest, member),
  "/etcdserverpb.Maintenance/Alarm": of(rpc.AlarmRequest, ({ action, memberID, alarm }) => {
    if (action === rpc.AlarmRequest_AlarmAction.GET) return null;
    const raised = action === rpc.AlarmRequest_AlarmAction.ACTIVATE;
    return { ...member({ ID: memberID }), alarm: alarmName(alarm), raised };
  }),
  "/synod.Limits/Change": of(LimitsChangeRequest, ({ name, value }) => ({
    limit: cut(name),
    value: value?.toString(),
  })),
  "/synod.Quorums/Change": of(QuorumsChangeRequest, ({ accept, prepare }) => ({ accept, prepare })),
  "/synod.Leader/ChangeLease": of(LeaderLeaseRequest, ({ ms, drift }) => ({ ms, drift })),
  "/synod.Leader/ChangePriority": of(LeaderPriorityRequest, (asked) => ({
    ...member(asked),
    priority: asked.priority,
  })),
};

const OTHERS: Partial<Record<MethodPath, Summary>> = {
  "/etcdserverpb.Auth/Authenticate": of(auth.AuthenticateRequest, user),
  "/etcdserverpb.KV/Range": of(rpc.RangeRequest, keys),
  "/etcdserverpb.KV/RangeStream": of(rpc.RangeRequest, keys),
  "/etcdserverpb.KV/Put": of(rpc.PutRequest, keys),
  "/etcdserverpb.KV/DeleteRange": of(rpc.DeleteRangeRequest, keys),
  "/etcdserverpb.Watch/Watch": of(rpc.WatchCreateRequest, keys),
};

/** A call that has ended, or a watch that was denied. */
export interface EndedCall {
  readonly path: MethodPath;
  readonly request: Uint8Array;
  readonly caller: Caller | undefined;
  readonly address: string;
  readonly failure: GrpcError | null;
}

/** Null if the call does not belong in the audit log. */
export function auditEntryOf({ path, request, caller, address, failure }: EndedCall): AuditEntry | null {
  const isDenied = failure !== null && isDenial(failure);
  if (!isDenied && CHANGES[path] === undefined) return null;
  const summary = summaryOf(path, request);
  if (!isDenied && summary === null) return null;
  return {
    outcome: isDenied ? "denied" : failure === null ? "changed" : "failed",
    call: path.slice(path.lastIndexOf("/") + 1),
    user: cut(caller?.name ?? ""),
    address,
    request: summary ?? undefined,
    error: failure?.message,
  };
}

function summaryOf(path: MethodPath, request: Uint8Array): ReturnType<Summary> {
  try {
    return (CHANGES[path] ?? OTHERS[path])?.(request);
  } catch (error) {
    if (error instanceof BadMessage) return undefined;
    throw error;
  }
}
