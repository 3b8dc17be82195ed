// Changes of users and roles as commands: how they are encoded, and what they do. The checks run in etcd's order.
import { unreachable } from "../../../base/assert.js";
import { type ByteReader, type ByteWriter, bytesEqual, compareBytes } from "../../../base/bytes.js";
import { type Permission, Permission_Type as Type } from "../../../transport/proto/gen/permission.js";
import {
  encodeAccountChange,
  readCopy,
  readPermission,
  readText,
  writeText,
} from "../state/account-codec.js";
import { type AccountChange, type Accounts, type Caller, ROOT, type User } from "../state/accounts.js";
import { boundsOf } from "../state/bounds.js";
import { ACCOUNT_ACTIONS, type AccountOrder, type KvCommand, type KvRefusal } from "../state/commands.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { changedAt, writePermission } from "../state/permission-list.js";

const NO_BYTES = new Uint8Array(0);

const BLANK: Omit<AccountOrder, "action"> = {
  user: "",
  role: "",
  hash: "",
  noPassword: false,
  secret: NO_BYTES,
  permission: { permType: Type.READ, key: NO_BYTES, rangeEnd: NO_BYTES },
};

export function accountCommand(
  order: Pick<AccountOrder, "action"> & Partial<AccountOrder>,
  caller?: Caller,
): KvCommand {
  return { kind: "accounts", order: { ...BLANK, ...order }, caller };
}

export function writeOrder(writer: ByteWriter, order: AccountOrder): void {
  writer.u8(ACCOUNT_ACTIONS.indexOf(order.action));
  for (const text of [order.user, order.role, order.hash]) writeText(writer, text);
  writer.u8(Number(order.noPassword));
  writer.bytes(order.secret);
  writePermission(writer, order.permission);
}

export function readOrder(reader: ByteReader): AccountOrder {
  const action = ACCOUNT_ACTIONS[reader.u8()];
  if (action === undefined) throw new TypeError("it changes users or roles in an unknown way");
  const user = readText(reader);
  const role = readText(reader);
  const hash = readText(reader);
  const noPassword = reader.u8() === 1;
  const secret = readCopy(reader);
  return { action, user, role, hash, noPassword, secret, permission: readPermission(reader) };
}

/** Checks it without looking at the state. */
export function checkOrder({ action, user, role, secret, permission }: AccountOrder): KvRefusal | null {
  if (action === "enable" && secret.length === 0) return "malformed";
  if (action === "userAdd" && user === "") return "userEmpty";
  if (action === "roleAdd" && role === "") return "roleEmpty";
  if (action !== "roleGrantPermission") return null;
  const { start, end } = boundsOf(permission.key, permission.rangeEnd);
  const isValid = start !== "" && (end === null || start < end);
  return isValid && Object.values(Type).includes(permission.permType) ? null : "invalidAuthManagement";
}

export function executeOrder({ accounts, digest }: MvccStore, order: AccountOrder): KvRefusal | null {
  const changes = changesOf(accounts, order);
  if (typeof changes === "string") return changes;
  if (changes.length > 0 && changes[0]!.kind !== "settings") {
    changes.push({ ...accounts.settings, revision: accounts.settings.revision + 1 });
  }
  for (const change of changes) {
    accounts.change(change);
    digest.account(encodeAccountChange(change));
  }
  return null;
}

function changesOf(accounts: Accounts, order: AccountOrder): AccountChange[] | KvRefusal {
  const { isEnabled, settings } = accounts;
  const { action, hash, noPassword, permission } = order;
  const next = settings.revision + 1;
  const user = accounts.users.get(order.user);
  const role = accounts.roles.get(order.role);
  switch (action) {
    case "enable": {
      if (isEnabled) return [];
      const root = accounts.users.get(ROOT);
      if (root === undefined) return "rootUserMissing";
      return root.roles.includes(ROOT) ? [{ ...settings, secret: order.secret }] : "rootRoleMissing";
    }
    case "disable":
      return isEnabled ? [{ kind: "settings", revision: next, secret: NO_BYTES }] : [];
    case "userAdd":
      if (user !== undefined) return "userExists";
      return [{ kind: "user", name: order.user, id: next, since: next, hash, noPassword, roles: [] }];
    case "userDelete":
      if (isEnabled && order.user === ROOT) return "invalidAuthManagement";
      return user === undefined ? "userNotFound" : [{ kind: "noUser", name: user.name }];
    case "userChangePassword":
      if (user === undefined) return "userNotFound";
      return [{ ...user, since: next, hash: user.noPassword ? "" : hash }];
    case "userResetPassword":
      return user === undefined ? "userNotFound" : [{ ...user, since: next, hash, noPassword: false }];
    case "userGrantRole":
      if (user === undefined) return "userNotFound";
      if (role === undefined && order.role !== ROOT) return "roleNotFound";
      return user.roles.includes(order.role) ? [] : [{ ...user, roles: [...user.roles, order.role].sort() }];
    case "userRevokeRole":
      if (isEnabled && order.user === ROOT && order.role === ROOT) return "invalidAuthManagement";
      if (user === undefined) return "userNotFound";
      return user.roles.includes(order.role) ? [without(user, order.role)] : "roleNotGranted";
    case "roleAdd":
      return role === undefined ? [{ kind: "role", name: order.role, permissions: [] }] : "roleExists";
    case "roleDelete": {
      if (isEnabled && order.role === ROOT) return "invalidAuthManagement";
      if (role === undefined) return "roleNotFound";
      const holders = [...accounts.users.values()].filter(({ roles }) => roles.includes(role.name));
      return [{ kind: "noRole", name: role.name }, ...holders.map((holder) => without(holder, role.name))];
    }
    case "roleGrantPermission": {
      if (role === undefined) return "roleNotFound";
      const permissions = changedAt(role.permissions, permission.key, (some) => {
        const at = some.findIndex((other) => isSameRange(other, permission));
        some[at < 0 ? some.length : at] = permission;
        return some.sort((a, b) => compareBytes(a.key, b.key));
      });
      return [{ ...role, permissions }];
    }
    case "roleRevokePermission": {
      if (role === undefined) return "roleNotFound";
      const permissions = changedAt(role.permissions, permission.key, (some) =>
        some.filter((other) => !isSameRange(other, permission)),
      );
      return permissions.length < role.permissions.length
        ? [{ ...role, permissions }]
        : "permissionNotGranted";
    }
    default:
      return unreachable(action);
  }
}

function without(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((other) => other !== role) };
}

function isSameRange(a: Permission, b: Permission): boolean {
  return bytesEqual(a.key, b.key) && bytesEqual(a.rangeEnd, b.rangeEnd);
}
