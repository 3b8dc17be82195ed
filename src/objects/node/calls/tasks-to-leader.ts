// The way of a task that is no command, such as `cancel`, with one shard. Such a task may be repeated, and so needs
// neither a ticket nor a place among the node's calls, which it would only hold up.
import { OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import type { ForgetType, RemoteTask } from "../../machine/tasks.js";
import type { Group } from "../group.js";
import { type Failure, type OpenCall, OpenCalls, type OpenCallsOptions, type Way } from "./open-calls.js";

type Details = RemoteTask | ForgetType;
/** Attempts need no names, because each has ended before the next begins. */
type Attempt = "sent";
type OpenTask = OpenCall<Details, Attempt>;

export class TasksToLeader implements Way<Details, Attempt> {
  readonly #group: Group;
  readonly #tasks: OpenCalls<Details, Attempt>;

  constructor(group: Group, options: OpenCallsOptions) {
    this.#group = group;
    this.#tasks = new OpenCalls(this, options);
  }

  perform(task: Details): Promise<unknown> {
    return this.#tasks.open("write", task, 0, undefined);
  }

  send(task: OpenTask): void {
    this.#tasks.begin(task, "sent");
    this.#attempt(task.details).then(
      (result) => task.isOpen && this.#onResult(task, result),
      (error: unknown) => task.isOpen && this.#onFailure(task, error),
    );
  }

  async #attempt(task: Details): Promise<unknown> {
    this.#group.replica.checkOpen();
    return this.#group.attempt(task);
  }

  #onResult(task: OpenTask, result: unknown): void {
    this.#tasks.close(task);
    task.resolve(result);
  }

  #onFailure(task: OpenTask, error: unknown): void {
    const isUnknown = error instanceof OutcomeUnknown;
    this.#tasks.withdraw(task, isUnknown);
    if (isUnknown || (error instanceof Unavailable && !this.#group.isWitness)) task.reason = error.message;
    else this.#tasks.refuse(task, error);
  }

  check(now: number): void {
    for (const task of this.#tasks.unsent) if (task.deadline > now) this.send(task);
  }

  whyLate({ reason }: OpenTask): Failure {
    return { error: new Unavailable(reason), doubt: reason || "the leader has not answered in time" };
  }

  onClosing(): void {}
}
