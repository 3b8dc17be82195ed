// The users and roles, and whether authentication is on. Entries are never changed, only replaced, so that commits and
// snapshots can refer to them while the state goes on.
import { Groups } from "../../../base/groups.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";
import type { Journaled } from "../records/journal.js";
import { bytesOfPermissions } from "./permission-list.js";
import { KeyRights } from "./rights.js";

/** The user that must exist while authentication is on, and the role that may do everything. */
export const ROOT = "root";

export const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;

/** Who makes a request, according to the member that took it. */
export interface Caller {
  /** A member acts on its own, and may do everything. */
  readonly by: "token" | "certificate" | "member";
  readonly name: string;
  /** For a token: the revision of the accounts when its user logged in; 0 if it is known to be invalid. */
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
  AuthSettings | User | Role | { readonly kind: "noUser" | "noRole"; readonly name: string };

/** What all roles of a user allow together. */
export interface Rights {
  readonly user: User;
  readonly isRoot: boolean;
  readonly keys: KeyRights;
}

/** The users whose rights may have changed. `everyone` includes callers who are no users. */
export type Concerned = ReadonlySet<string> | "everyone";

const FRESH: AuthSettings = { kind: "settings", revision: 1, secret: new Uint8Array(0) };

export class Accounts implements Journaled<AccountChange> {
  #settings = FRESH;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();
  /** The names of the users, by their roles. */
  readonly #holders = new Groups<string>();
  #concerned: Set<string> | "everyone" = "everyone";
  /** Worked out when they are needed, and forgotten with a change that concerns their user. */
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

  /** Since the last call. */
  takeConcerned(): Concerned {
    const concerned = this.#concerned;
    this.#concerned = new Set();
    return concerned;
  }

  /** Whether the limits for each user apply to this one. */
  isLimited(name: string): boolean {
    return this.isEnabled && this.rightsOf(name)?.isRoot === false;
  }

  #mergeRoles(name: string): Rights | undefined {
    const user = this.#users.get(name);
    if (user === undefined) return undefined;
    const keys = new KeyRights(user.roles.map((role) => this.#roles.get(role)?.permissions ?? []));
    const rights = { user, isRoot: user.roles.includes(ROOT), keys };
    this.#rights.set(name, rights);
    return rights;
  }

  change(change: AccountChange): void {
    // A change has the whole role, so it takes the place of an earlier one that is not committed yet.
    const earlier = change.kind === "role" ? this.#roles.get(change.name) : undefined;
    const at = earlier === undefined ? -1 : this.#uncommitted.lastIndexOf(earlier);
    this.#uncommitted[at < 0 ? this.#uncommitted.length : at] = change;
    this.restore(change);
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
    if (change.kind === "settings") {
      if (change.secret !== this.#settings.secret || !this.areUsed) this.#concerned = "everyone";
      this.#settings = change;
      return;
    }
    const isUser = change.kind === "user" || change.kind === "noUser";
    for (const name of isUser ? [change.name] : this.#holders.get(change.name)) {
      this.#rights.delete(name);
      if (this.#concerned !== "everyone") this.#concerned.add(name);
    }
    if (isUser)
      for (const role of this.#users.get(change.name)?.roles ?? []) this.#holders.delete(role, change.name);
    if (change.kind === "user") for (const role of change.roles) this.#holders.add(role, change.name);
    const entries = isUser ? this.#users : this.#roles;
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
  return entry?.kind === "role" ? entry.name.length + 3 + bytesOfPermissions(entry.permissions).length : 0;
}
