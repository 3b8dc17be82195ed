// The logic of a synchronous connection yields its waits. So Node.js can sleep through them, and a simulator can let
// virtual time pass instead.
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import type { SyncCalls } from "../../border/sync-calls.js";
import type { RemoteReplica } from "../remote-replica.js";

/** A call that has been sent to the replica's thread. */
export class Wait {
  /** If the call gets no answer, its outcome is unknown. */
  readonly mayCommit: boolean;
  outcome: { readonly value: unknown } | { readonly error: Error } | null = null;
  onSettled = (): void => {};

  constructor(mayCommit: boolean) {
    this.mayCommit = mayCommit;
  }

  resolve(value: unknown): void {
    this.outcome ??= { value };
    this.onSettled();
  }

  reject(error: Error): void {
    this.outcome ??= { error };
    this.onSettled();
  }
}

/** Resume it when the wait has its outcome. It throws an `SqlError`, or what a function of the program has thrown. */
export type Steps<T> = Generator<Wait, T, void>;

export function* ask<Name extends keyof SyncCalls>(
  replica: RemoteReplica,
  name: Name,
  ...values: Parameters<SyncCalls[Name]>
): Steps<Awaited<ReturnType<SyncCalls[Name]>>> {
  if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
  const wait = new Wait(name === "commit" || name === "commitPiece");
  replica.port.request(name, values, wait);
  yield wait;
  const outcome = wait.outcome!;
  if ("value" in outcome) return outcome.value as Awaited<ReturnType<SyncCalls[Name]>>;
  if (replica.port.isOpen) throw sqlErrorOf(outcome.error);
  throw sqlErrorOf(wait.mayCommit ? replica.unansweredError() : replica.closedError());
}
