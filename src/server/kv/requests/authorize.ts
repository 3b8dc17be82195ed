// Who may do what. `needsOf` turns every command and query into the rights that it needs, and `judge` compares them
// with those of its caller. Both depend only on the request and the state, so all replicas decide alike.
import { unreachable } from "../../../base/assert.js";
import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from "../../../transport/proto/gen/rpc.js";
import { type Caller, type Concerned, MEMBER, type Rights } from "../state/accounts.js";
import { type Bounds, boundsOf } from "../state/bounds.js";
import type { Denial, KvCommand, KvQuery } from "../state/commands.js";
import type { Lease } from "../state/lease.js";
import type { MvccStore } from "../state/mvcc-store.js";
import type { KeyRights, Right } from "../state/rights.js";

/** Every need includes that the caller is a user. The role `root` meets them all. */
export type Need =
  | { readonly kind: "user" | "root" }
  | { readonly kind: "keys"; readonly right: Right; readonly bounds: Bounds }
  /** The right to all keys that are attached to this lease; null: to any lease. */
  | { readonly kind: "leasedKeys"; readonly right: Right; readonly lease: bigint | null }
  /** To be this user, or to have this role. */
  | { readonly kind: "self" | "role"; readonly name: string };

export const NOTHING: readonly Need[] = [];
export const ANY_USER: readonly Need[] = [{ kind: "user" }];
export const ROOT_ROLE: readonly Need[] = [{ kind: "root" }];

const NO_END = new Uint8Array(0);

export function toRead({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">): Need {
  return { kind: "keys", right: "read", bounds: boundsOf(key, rangeEnd) };
}

export function toWrite(key: Uint8Array): Need {
  return { kind: "keys", right: "write", bounds: boundsOf(key, NO_END) };
}

export function needsOf(request: KvCommand | KvQuery): readonly Need[] {
  switch (request.kind) {
    case "range":
    case "encodedRange":
      return [toRead(request.request)];
    case "list":
      return [toRead(request.list.request)];
    case "put":
      return addPut([], request.request);
    case "deleteRange":
      return addDelete([], request.request);
    case "txn":
      return addTxn([...ANY_USER], request.request);
    case "leaseRevoke":
      return [{ kind: "leasedKeys", right: "write", lease: request.request.ID }];
    case "lease":
      if (request.toRenew === true) return [{ kind: "leasedKeys", right: "write", lease: request.id }];
      return request.keys ? [{ kind: "leasedKeys", right: "read", lease: request.id }] : ANY_USER;
    case "leases":
      return [{ kind: "leasedKeys", right: "read", lease: null }];
    case "leaseGrant":
    case "sessionOpen":
    // The command in it is judged when it is executed.
    case "sessionWrite":
      return ANY_USER;
    case "compact":
    case "accounts":
    case "migration":
      return ROOT_ROLE;
    case "limits":
      return request.change.kind === "flags" || request.change.kind === "count" ? NOTHING : ROOT_ROLE;
    // No client can send these commands.
    case "leaseTimes":
    case "leaseExpiry":
    case "leaseCheckpoint":
    case "sessionExpiry":
    // These show no key. Calls that pass on their answers have rules of their own.
    case "sessions":
    case "revision":
    case "status":
    case "liveBytes":
    case "hash":
    case "historyHash":
      return NOTHING;
    default:
      return unreachable(request);
  }
}

/** Whoever attaches a key to a lease must be allowed to end that lease. */
function addPut(needs: Need[], { key, prevKv, lease }: PutRequest): Need[] {
  addDelete(needs, { key, rangeEnd: NO_END, prevKv });
  if (lease === 0n || needs.some((need) => need.kind === "leasedKeys" && need.lease === lease)) return needs;
  needs.push({ kind: "leasedKeys", right: "write", lease });
  return needs;
}

function addDelete(needs: Need[], { key, rangeEnd, prevKv }: DeleteRangeRequest): Need[] {
  const bounds = boundsOf(key, rangeEnd);
  needs.push({ kind: "keys", right: "write", bounds });
  if (prevKv) needs.push({ kind: "keys", right: "read", bounds });
  return needs;
}

/** Both branches count, so that a denial says nothing about the comparisons. */
function addTxn(needs: Need[], { compare, success, failure }: TxnRequest): Need[] {
  for (const comparison of compare) needs.push(toRead(comparison));
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined) needs.push(toRead(requestRange));
    if (requestPut !== undefined) addPut(needs, requestPut);
    if (requestDeleteRange !== undefined) addDelete(needs, requestDeleteRange);
    if (requestTxn !== undefined) addTxn(needs, requestTxn);
  }
  return needs;
}

/** Returns null if the caller may make this request. */
export function authorize(
  store: MvccStore,
  caller: Caller | undefined,
  request: KvCommand | KvQuery,
): Denial | null {
  return store.accounts.isEnabled ? judge(store, caller, needsOf(request)) : null;
}

/** Returns null if the caller meets all needs, or if authentication is off. */
export function judge(store: MvccStore, caller: Caller | undefined, needs: readonly Need[]): Denial | null {
  if (!store.accounts.isEnabled || needs.length === 0) return null;
  if (caller === undefined) return "userEmpty";
  if (caller.by === "member") return null;
  const rights = store.accounts.rightsOf(caller.name);
  if (caller.by === "token" && (rights === undefined || rights.user.since > caller.revision)) {
    return "invalidToken";
  }
  if (rights === undefined) return "permissionDenied";
  if (rights.isRoot) return null;
  for (const need of needs) if (!meets(store, rights, need)) return "permissionDenied";
  return null;
}

function meets({ leases }: MvccStore, rights: Rights, need: Need): boolean {
  switch (need.kind) {
    case "user":
      return true;
    case "root":
      return false;
    case "keys":
      return rights.keys.allows(need.right, need.bounds);
    case "leasedKeys": {
      const meant = need.lease === null ? leases.values() : [leases.get(need.lease)];
      for (const lease of meant)
        if (lease !== undefined && !hasAll(rights.keys, need.right, lease)) return false;
      return true;
    }
    case "self":
      return rights.user.name === need.name;
    case "role":
      return rights.user.roles.includes(need.name);
    default:
      return unreachable(need);
  }
}

/** Usually one range has all keys of a lease. Otherwise every put would take longer the more keys its lease has. */
function hasAll(keys: KeyRights, right: Right, lease: Lease): boolean {
  if (keys.allows(right, { start: lease.lowest, end: `${lease.highest}\0`, isSingle: false })) return true;
  return lease.keys().every((start) => keys.allows(right, { start, end: null, isSingle: true }));
}

/** The owner of the sessions and leases that the caller gets; 0 while authentication is off. */
export function ownerOf({ accounts }: MvccStore, caller: Caller | undefined): number {
  return accounts.isEnabled ? (accounts.users.get(caller?.name ?? "")?.id ?? 0) : 0;
}

/** The rights in the present state, for what is neither a command nor a query, such as a watch. */
export class Access {
  readonly #store: () => MvccStore;
  readonly #listeners = new Set<(concerned: Concerned) => void>();

  constructor(store: () => MvccStore) {
    this.#store = store;
  }

  get accounts(): MvccStore["accounts"] {
    return this.#store().accounts;
  }

  /** The caller for commands that this member proposes on its own. Authentication may be on when they are executed. */
  get member(): Caller | undefined {
    return this.accounts.areUsed ? MEMBER : undefined;
  }

  judge(caller: Caller | undefined, needs: readonly Need[]): Denial | null {
    return judge(this.#store(), caller, needs);
  }

  /** The listener is called when rights may have changed, before the next command. It must not call the replica. */
  onChange(listener: (concerned: Concerned) => void): void {
    this.#listeners.add(listener);
  }

  changed(): void {
    const concerned = this.accounts.takeConcerned();
    for (const listener of this.#listeners) listener(concerned);
  }
}
