// The users and roles, and whether authentication is on. Entries are never changed, only replaced, so that commits and
// snapshots can refer to them while the state goes on.
import { type Permission, Permission_Type as Type } from "../../../transport/proto/gen/permission.js";
import type { Journaled } from "../records/journal.js";
import { boundsOf } from "./bounds.js";
import { KeyRanges } from "./key-ranges.js";

/** The user that must exist while authentication is on, and the role that may do everything. */
export const ROOT = "root";

export const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;

/** Who makes a request, according to the member that took it. */
export interface Caller {
  /** A member acts on its own, and may do everything. */
  readonly by: "token" | "certificate" | "member";
  readonly name: string;
  /** For a token: the revision of the accounts when its user logged in. */
  readonly revision: number;
}

export const MEMBER: Caller = { by: "member", name: "", revision: 0 };

export interface AuthSettings {
  readonly kind: "settings";
  /** As in etcd, it starts at 1 and counts all changes except turning authentication on. */
  readonly revision: number;
  /** Signs simple tokens. Empty while authentication is off. */
  readonly secret: Uint8Array;
}

export interface User {
  readonly kind: "user";
  readonly name: string;
  /** The revision that added it, which tells it from other users that have had its name. */
  readonly id: number;
  /** The revision of its password. Tokens from before are invalid. */
  readonly since: number;
  /** By bcrypt. No password matches an empty one. */
  readonly hash: string;
  /** It cannot get a password either. */
  readonly noPassword: boolean;
  /** Sorted. */
  readonly roles: readonly string[];
}

export interface Role {
  readonly kind: "role";
  readonly name: string;
  /** Sorted by key. */
  readonly permissions: readonly Permission[];
}

export type AccountChange =
  | AuthSettings
  | User
  | Role
  | { readonly kind: "noUser" | "noRole"; readonly name: string };

/** What all roles of a user allow together. */
export interface Rights {
  readonly user: User;
  readonly isRoot: boolean;
  readonly read: KeyRanges;
  readonly write: KeyRanges;
}

const FRESH: AuthSettings = { kind: "settings", revision: 1, secret: new Uint8Array(0) };

export class Accounts implements Journaled<AccountChange> {
  #settings = FRESH;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();
  /** Worked out when they are needed, and forgotten with every change. */
  readonly #rights = new Map<string, Rights>();
  #uncommitted: AccountChange[] = [];
  journalBytes = 0;

  get settings(): AuthSettings {
    return this.#settings;
  }

  get isEnabled(): boolean {
    return this.#settings.secret.length > 0;
  }

  /** Whether this cluster has ever had a user or a role. */
  get areUsed(): boolean {
    return this.#settings !== FRESH;
  }

  get users(): ReadonlyMap<string, User> {
    return this.#users;
  }

  get roles(): ReadonlyMap<string, Role> {
    return this.#roles;
  }

  /** Undefined if there is no such user. */
  rightsOf(name: string): Rights | undefined {
    return this.#rights.get(name) ?? this.#mergeRoles(name);
  }

  /** Whether the limits for each user apply to this one. */
  isLimited(name: string): boolean {
    return this.isEnabled && this.rightsOf(name)?.isRoot === false;
  }

  #mergeRoles(name: string): Rights | undefined {
    const user = this.#users.get(name);
    if (user === undefined) return undefined;
    const rights = { user, isRoot: user.roles.includes(ROOT), read: new KeyRanges(), write: new KeyRanges() };
    for (const role of user.roles) {
      for (const { permType, key, rangeEnd } of this.#roles.get(role)?.permissions ?? []) {
        const { start, end, isSingle } = boundsOf(key, rangeEnd);
        const after = isSingle ? `${start}\0` : end;
        if (permType === Type.READ || permType === Type.READWRITE) rights.read.add(start, after);
        if (permType === Type.WRITE || permType === Type.READWRITE) rights.write.add(start, after);
      }
    }
    this.#rights.set(name, rights);
    return rights;
  }

  change(change: AccountChange): void {
    this.restore(change);
    this.#uncommitted.push(change);
  }

  // ---- For the journal and for snapshots

  get uncommitted(): number {
    return this.#uncommitted.length;
  }

  all(): AccountChange[] {
    return this.areUsed ? [this.#settings, ...this.#users.values(), ...this.#roles.values()] : [];
  }

  takeUncommitted(): AccountChange[] {
    return this.#uncommitted.splice(0);
  }

  notCommitted(changes: readonly AccountChange[]): void {
    this.#uncommitted = [...changes, ...this.#uncommitted];
  }

  restore(change: AccountChange): void {
    this.#rights.clear();
    if (change.kind === "settings") {
      this.#settings = change;
      return;
    }
    const entries = change.kind === "user" || change.kind === "noUser" ? this.#users : this.#roles;
    this.journalBytes += storedBytes(change) - storedBytes(entries.get(change.name));
    if (change.kind === "user") this.#users.set(change.name, change);
    else if (change.kind === "role") this.#roles.set(change.name, change);
    else entries.delete(change.name);
  }
}

/** Roughly. */
function storedBytes(entry: AccountChange | undefined): number {
  if (entry?.kind === "user") {
    return entry.roles.reduce(
      (sum, role) => sum + role.length + 1,
      entry.name.length + entry.hash.length + 8,
    );
  }
  if (entry?.kind !== "role") return 0;
  const add = (sum: number, { key, rangeEnd }: Permission): number => sum + key.length + rangeEnd.length + 3;
  return entry.permissions.reduce(add, entry.name.length + 3);
}
