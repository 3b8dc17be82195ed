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
    const limit = this.#limit();
    const isFull = limit > 0 && isUser(caller) && (this.#counts.get(caller.name) ?? 0) >= limit;
    if (isFull && this.#access.accounts.isLimited(caller.name)) return false;
    this.#add(caller, 1);
    return true;
  }

  release(caller: Caller | undefined, count = 1): void {
    this.#add(caller, -count);
  }

  /** What is open stays so, even if that is more than the new caller's limit. */
  move(from: Caller | undefined, to: Caller | undefined, count: number): void {
    this.#add(to, count);
    this.#add(from, -count);
  }

  #add(caller: Caller | undefined, more: number): void {
    if (!isUser(caller)) return;
    const count = (this.#counts.get(caller.name) ?? 0) + more;
    if (count === 0) this.#counts.delete(caller.name);
    else this.#counts.set(caller.name, count);
  }
}

/** A token that has ended must not use up the limits of its user. */
function isUser(caller: Caller | undefined): caller is Caller {
  return caller !== undefined && (caller.by !== "token" || caller.revision > 0);
}
