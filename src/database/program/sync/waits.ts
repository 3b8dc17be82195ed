// The logic of a synchronous connection yields its waits. So Node.js can sleep through them, the event loop can go on
// meanwhile, or a simulator can let virtual time pass.
import { shortLived } from "../../../base/short-lived.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import type { SyncCalls } from "../../border/sync-calls.js";
import type { RemoteReplica } from "../remote-replica.js";

/** A call that has been sent to the replica's thread. */
export class Wait {
  readonly name: keyof SyncCalls;
  outcome: { readonly value: unknown } | { readonly error: Error } | null = null;
  onSettled = (): void => {};

  constructor(name: keyof SyncCalls) {
    this.name = name;
  }

  /** If the call gets no answer, its outcome is unknown. */
  get mayCommit(): boolean {
    return this.name === "commit" || this.name === "commitPiece";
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

/** Sends the call at once. The steps wait for its answer. */
export function ask<Name extends keyof SyncCalls>(
  replica: RemoteReplica,
  name: Name,
  ...values: Parameters<SyncCalls[Name]>
): Steps<Awaited<ReturnType<SyncCalls[Name]>>> {
  if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
  const wait = new Wait(name);
  replica.port.request(name, values, wait);
  return answerTo(replica, wait);
}

function* answerTo<Answer>(replica: RemoteReplica, wait: Wait): Steps<Answer> {
  if (wait.outcome === null) yield wait;
  const outcome = wait.outcome!;
  if ("value" in outcome) return outcome.value as Answer;
  if (replica.port.isOpen) throw sqlErrorOf(outcome.error);
  throw sqlErrorOf(wait.mayCommit ? replica.unansweredError() : replica.closedError());
}

/** Runs steps on the event loop. They must not throw. */
export class BackgroundSteps {
  readonly #defer: (task: () => void) => void;
  #steps!: Steps<void>;
  /** It is null while the steps run, and once they have ended. */
  #wait: Wait | null = null;

  constructor(defer: (task: () => void) => void) {
    this.#defer = defer;
  }

  start(steps: Steps<void>): void {
    this.#steps = steps;
    this.#resume();
  }

  /** Lets a synchronous call run the remaining steps itself, since it cannot wait for the event loop. */
  *finish(): Steps<void> {
    while (this.#wait !== null) {
      if (this.#wait.outcome === null) yield this.#wait;
      this.#resume();
    }
  }

  /** Ends the steps at their present wait. Their `finally` blocks run. */
  cancel(): void {
    this.#wait = null;
    this.#steps.return();
  }

  #resume(): void {
    this.#wait = null;
    const { done, value: wait } = this.#steps.next();
    if (done) return;
    this.#wait = wait;
    // The answer may be taken within a synchronous call, even in the middle of a statement.
    wait.onSettled = shortLived(() => this.#defer(() => this.#wait === wait && this.#resume()));
  }
}
