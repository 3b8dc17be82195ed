// Counts what each user has open on this member, such as calls or watches, so that one cannot use up what all share.
import type { Access } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";

export class UserCounts {
  readonly #access: Pick<Access, "accounts">;
  readonly #limit: () => number;
  /** By the name of the user. They are kept without a limit too, because one can be set at any time. */
  readonly #counts = new Map<string, number>();

  /** `limit` is for each user without the role `root`; 0 stands for none. */
  constructor(access: Pick<Access, "accounts">, limit: () => number) {
    this.#access = access;
    this.#limit = limit;
  }

  /** Returns whether the caller may have one more. If so, `release` must follow. */
  take(caller: Caller | undefined): boolean {
    if (caller === undefined) return true;
    const count = this.#counts.get(caller.name) ?? 0;
    const limit = this.#limit();
    if (limit > 0 && count >= limit && this.#access.accounts.isLimited(caller.name)) return false;
    this.#counts.set(caller.name, count + 1);
    return true;
  }

  release(caller: Caller | undefined, count = 1): void {
    if (caller === undefined || count === 0) return;
    const left = this.#counts.get(caller.name)! - count;
    if (left === 0) this.#counts.delete(caller.name);
    else this.#counts.set(caller.name, left);
  }
}
