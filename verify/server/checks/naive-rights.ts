// Who may read and write which key, worked out from the executed commands alone, and in the simplest way. Permissions
// here are for whole prefixes, and named by them.
import { latin1OfBytes } from "../../../src/base/latin1.js";
import type { AccountOrder } from "../../../src/server/kv/state/commands.js";
import { Permission_Type } from "../../../src/transport/proto/gen/permission.js";

export type Right = "read" | "write";
export type Verdict = (user: string, right: Right, key: string) => boolean;

interface Grant {
  readonly role: string;
  readonly key: string;
  readonly type: Permission_Type;
}

export function prefixOf(key: string): string {
  return key.slice(0, 2);
}

export class NaiveRights {
  #isEnabled = false;
  #held: readonly { readonly user: string; readonly role: string }[] = [];
  #grants: readonly Grant[] = [];
  /** The rights at first, and after each change. */
  readonly verdicts: Verdict[] = [() => true];

  /** For each change that was not refused, in the order of the log. */
  add({ action, user, role, permission }: AccountOrder): void {
    const key = latin1OfBytes(permission.key);
    if (action === "enable" || action === "disable") this.#isEnabled = action === "enable";
    const held = this.#held.filter((one) => {
      if (action === "userDelete") return one.user !== user;
      if (action === "roleDelete") return one.role !== role;
      return action !== "userRevokeRole" || one.user !== user || one.role !== role;
    });
    const grants = this.#grants.filter((one) => {
      if (action === "roleDelete") return one.role !== role;
      return !action.endsWith("Permission") || one.role !== role || one.key !== key;
    });
    if (action === "userGrantRole") held.push({ user, role });
    if (action === "roleGrantPermission") grants.push({ role, key, type: permission.permType });
    this.#held = held;
    this.#grants = grants;
    const isEnabled = this.#isEnabled;
    this.verdicts.push((asker, right, asked) => {
      const other = right === "read" ? Permission_Type.WRITE : Permission_Type.READ;
      const enough = grants.filter((grant) => grant.key === asked && grant.type !== other);
      return (
        !isEnabled ||
        asker === "root" ||
        held.some((one) => one.user === asker && enough.some((grant) => grant.role === one.role))
      );
    });
  }
}
