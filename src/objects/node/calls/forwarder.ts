// Takes tasks to the leader, which may be this member, and answers those of the others while it is. The tasks of one turn
// travel as one question. This file alone knows the fields of these questions and answers, which are a released format.
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { Topic } from "../../../library/replica/calls/questions.js";
import { type TicketFields, ticketFields, ticketIn } from "../../machine/log-format.js";
import { type Packed, packedBytes, refusalIn, refusalRecord } from "../../machine/outcomes.js";
import { revived } from "../../machine/revived.js";
import type { CallTask, RemoteTask } from "../../machine/tasks.js";
import type { ObjectReplica } from "./group-log.js";
import type { Runner } from "./runner.js";

/** By `packedBytes`, so 256 small calls. */
const QUESTION_BYTES = 256 << 10;

type TaskFields =
  | RemoteTask
  | readonly [
      ticket: TicketFields,
      id: string,
      command: string,
      once: string,
      argument: Packed,
      isRetry: boolean,
    ];
/** The records of the errors by the index of their task, and the results. */
type AnswerFields = readonly [errors: ReadonlyMap<number, Uint8Array>, results: readonly unknown[]];

interface Waiting {
  readonly task: CallTask | RemoteTask;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

export class Forwarder {
  readonly #replica: ObjectReplica;
  readonly #runner: Runner;
  readonly #isOnlyShard: boolean;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;

  /** With one shard, a caller finds its outcome in its own log, so the answers leave it out. */
  constructor(replica: ObjectReplica, runner: Runner, isOnlyShard: boolean) {
    this.#replica = replica;
    this.#runner = runner;
    this.#isOnlyShard = isOnlyShard;
    replica.answerQuestions((question) => this.#answer(question), Topic.tasks);
  }

  /** One attempt. Rejects with `OutcomeUnknown`, or else the attempt has had no effect. */
  attempt(task: CallTask | RemoteTask): Promise<unknown> {
    if (this.#replica.leadingBallot !== 0) return this.#perform(task);
    if (this.#replica.leader === 0) return Promise.reject(new Unavailable("there is no leader"));
    const bytes = packedBytes(task.kind === "call" ? task.argument : null);
    if (this.#waitingBytes + bytes > QUESTION_BYTES) this.#flush();
    this.#waitingBytes += bytes;
    if (this.#waiting.length === 0) queueMicrotask(() => this.#flush());
    return new Promise((resolve, reject) => this.#waiting.push({ task, resolve, reject }));
  }

  #perform(task: CallTask | RemoteTask): Promise<unknown> {
    return this.#runner.perform(task, task.kind === "call" && task.isRetry);
  }

  #flush(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    this.#waitingBytes = 0;
    const question = stateBytes(waiting.map(({ task }) => taskFields(task)));
    this.#replica.askLeader(question, { topic: Topic.tasks }).then(
      (answer) => {
        const [errors, results] = stateIn(answer) as AnswerFields;
        for (const [i, { resolve, reject }] of waiting.entries()) {
          const error = errors.get(i);
          if (error === undefined) resolve(results[i]);
          else reject(revived(refusalIn(error)));
        }
      },
      (cause: Error) => {
        const error = cause instanceof Unavailable ? new OutcomeUnknown(cause.message) : cause;
        for (const { reject } of waiting) reject(error);
      },
    );
  }

  async #answer(question: Uint8Array): Promise<Uint8Array> {
    const tasks = (stateIn(question) as TaskFields[]).map(taskIn);
    const settled = await Promise.allSettled(tasks.map((task) => this.#perform(task)));
    const errors = new Map<number, Uint8Array>();
    const results = settled.map((one, i) => {
      if (one.status === "fulfilled")
        return this.#isOnlyShard && tasks[i]?.kind === "call" ? null : one.value;
      // The asker's own node is not closed.
      errors.set(
        i,
        refusalRecord(one.reason instanceof Closed ? new Unavailable(one.reason.message) : one.reason),
      );
      return null;
    });
    if (this.#isOnlyShard) this.#replica.announceChosen();
    return stateBytes([errors, results] satisfies AnswerFields);
  }
}

function taskFields(task: CallTask | RemoteTask): TaskFields {
  if (task.kind !== "call") return task;
  return [ticketFields(task.ticket), task.id, task.command, task.once, task.argument, task.isRetry];
}

function taskIn(fields: TaskFields): CallTask | RemoteTask {
  if ("kind" in fields) return fields;
  const [ticket, id, command, once, argument, isRetry] = fields;
  return { kind: "call", ticket: ticketIn(ticket), id, command, once, argument, isRetry };
}
