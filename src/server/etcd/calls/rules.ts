// What the caller of each method needs while authentication is on. A method that is not listed here does not compile.
// Keys and leases are judged by the store when it executes the request (`kv/requests/authorize.ts`), so their methods
// need only a user here, which keeps strangers out of the log.
import { concatBytes } from "../../../base/bytes.js";
import { AuthRoleGetRequest, AuthUserGetRequest } from "../../../transport/proto/gen/auth.js";
import { CampaignRequest, LeaderRequest } from "../../../transport/proto/gen/election.js";
import { LockRequest } from "../../../transport/proto/gen/lock.js";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmRequest } from "../../../transport/proto/gen/rpc.js";
import { ANY_USER, type Need, NOTHING, ROOT_ROLE, toRead } from "../../kv/requests/authorize.js";
import { decode, type MessageCodec } from "./messages.js";

/** A stream ends when its caller no longer meets the needs. */
export interface Rule {
  readonly needs: readonly Need[];
  /** The member catches up first, because nothing judges the call later. Others work without a quorum. */
  readonly catchesUp: boolean;
  /** It is admitted even before the member's first catch-up. */
  readonly isEarly?: true;
}

/** Credentials are not even looked at. */
export const OPEN: Rule = { needs: NOTHING, catchesUp: false, isEarly: true };
/** As in etcd, anyone may open the stream. Each watch in it is judged, and waits for the first catch-up. */
export const EACH_WATCH: Rule = { ...OPEN };
const USER: Rule = { needs: ANY_USER, catchesUp: false };
/** Operators need these calls to find out what keeps a member from catching up. */
const STATUS: Rule = { ...USER, isEarly: true };
const ROOT_HERE: Rule = { needs: ROOT_ROLE, catchesUp: false };
/** Copies or sums up this member's state. Its client would rather be told than wait for a first catch-up. */
export const WHOLE_STATE: Rule = { ...ROOT_HERE };
const ROOT: Rule = { needs: ROOT_ROLE, catchesUp: true };

function by<T>(codec: MessageCodec<T>, ruleOf: (request: T) => Rule): (request: Uint8Array) => Rule {
  return (request) => ruleOf(decode(codec, request));
}

/** The keys of the queue behind a lock or an election, as the first one and the end. */
export function rangeOf(name: Uint8Array): [Uint8Array, Uint8Array] {
  return [concatBytes([name, Uint8Array.of(0x2f)]), concatBytes([name, Uint8Array.of(0x30)])];
}

/** These calls watch the keys of a queue. */
export function readsQueue({ name }: { readonly name: Uint8Array }): Rule {
  const [key, rangeEnd] = rangeOf(name);
  return { needs: [toRead({ key, rangeEnd })], catchesUp: false };
}

const own = (kind: "self" | "role", name: string): Rule => ({ needs: [{ kind, name }], catchesUp: true });

const RULES = {
  "/etcdserverpb.KV/Range": USER,
  "/etcdserverpb.KV/RangeStream": USER,
  "/etcdserverpb.KV/Put": USER,
  "/etcdserverpb.KV/DeleteRange": USER,
  "/etcdserverpb.KV/Txn": USER,
  "/etcdserverpb.KV/Compact": ROOT_HERE,
  "/etcdserverpb.Watch/Watch": EACH_WATCH,
  "/etcdserverpb.Lease/LeaseGrant": USER,
  "/etcdserverpb.Lease/LeaseRevoke": USER,
  "/etcdserverpb.Lease/LeaseKeepAlive": USER,
  "/etcdserverpb.Lease/LeaseTimeToLive": USER,
  "/etcdserverpb.Lease/LeaseLeases": USER,
  "/v3lockpb.Lock/Lock": by(LockRequest, readsQueue),
  "/v3lockpb.Lock/Unlock": USER,
  "/v3electionpb.Election/Campaign": by(CampaignRequest, readsQueue),
  "/v3electionpb.Election/Proclaim": USER,
  "/v3electionpb.Election/Resign": USER,
  "/v3electionpb.Election/Leader": USER,
  "/v3electionpb.Election/Observe": by(LeaderRequest, readsQueue),
  "/etcdserverpb.Cluster/MemberList": STATUS,
  "/etcdserverpb.Cluster/MemberAdd": ROOT,
  "/etcdserverpb.Cluster/MemberRemove": ROOT,
  "/etcdserverpb.Cluster/MemberUpdate": ROOT,
  "/etcdserverpb.Cluster/MemberPromote": ROOT,
  "/etcdserverpb.Maintenance/Status": STATUS,
  "/etcdserverpb.Maintenance/Alarm": by(AlarmRequest, ({ action }) =>
    action === AlarmAction.GET ? STATUS : ROOT,
  ),
  // It shows nothing, and a member may need the space to catch up.
  "/etcdserverpb.Maintenance/Defragment": { ...ROOT_HERE, isEarly: true },
  "/etcdserverpb.Maintenance/Hash": WHOLE_STATE,
  "/etcdserverpb.Maintenance/HashKV": WHOLE_STATE,
  "/etcdserverpb.Maintenance/Snapshot": WHOLE_STATE,
  "/etcdserverpb.Maintenance/MoveLeader": ROOT,
  "/etcdserverpb.Maintenance/Downgrade": ROOT,
  "/etcdserverpb.Auth/AuthStatus": OPEN,
  "/etcdserverpb.Auth/Authenticate": OPEN,
  "/etcdserverpb.Auth/AuthEnable": ROOT,
  "/etcdserverpb.Auth/AuthDisable": ROOT,
  "/etcdserverpb.Auth/UserAdd": ROOT,
  "/etcdserverpb.Auth/UserGet": by(AuthUserGetRequest, ({ name }) => own("self", name)),
  "/etcdserverpb.Auth/UserList": ROOT,
  "/etcdserverpb.Auth/UserDelete": ROOT,
  "/etcdserverpb.Auth/UserChangePassword": ROOT,
  "/etcdserverpb.Auth/UserGrantRole": ROOT,
  "/etcdserverpb.Auth/UserRevokeRole": ROOT,
  "/etcdserverpb.Auth/RoleAdd": ROOT,
  "/etcdserverpb.Auth/RoleGet": by(AuthRoleGetRequest, ({ role }) => own("role", role)),
  "/etcdserverpb.Auth/RoleList": ROOT,
  "/etcdserverpb.Auth/RoleDelete": ROOT,
  "/etcdserverpb.Auth/RoleGrantPermission": ROOT,
  "/etcdserverpb.Auth/RoleRevokePermission": ROOT,
  "/synod.Session/Open": USER,
  "/synod.Quorums/Change": ROOT,
  "/synod.Leader/Get": USER,
  "/synod.Leader/ChangeLease": ROOT,
  "/synod.Leader/ChangePriority": ROOT,
  "/synod.Limits/Get": USER,
  "/synod.Limits/Change": ROOT,
  "/synod.Origin/Get": USER,
  // The last step replaces the users, and whoever has sent it must still be able to learn its outcome.
  "/synod.Migration/Progress": OPEN,
  "/synod.Migration/Step": ROOT_HERE,
  "/grpc.health.v1.Health/Check": OPEN,
  "/grpc.health.v1.Health/Watch": OPEN,
} satisfies Record<string, Rule | ((request: Uint8Array) => Rule)>;

export type MethodPath = keyof typeof RULES;

export const METHOD_PATHS = Object.keys(RULES) as readonly MethodPath[];

/** Throws `BadMessage`. */
export function ruleOf(path: MethodPath, request: Uint8Array): Rule {
  const rule = RULES[path];
  return typeof rule === "function" ? rule(request) : rule;
}
