// Takes tasks to the leader, which may be this member, and answers those of the others while it is. The tasks of one
// turn travel as one question. This file alone knows the fields of these questions and answers, which are a released
// format.
// Rule: a network may lose a question, so the leader takes a member's questions only without a gap. After any failure,
// the member gives up all that are open and begins a new series, in which its callers try again in order.
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import { Closed, NoSpace, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { Topic } from "../../../library/replica/calls/questions.js";
import { type TicketFields, ticketFields, ticketIn } from "../../machine/log-format.js";
import { mayPass } from "../../machine/missing-command.js";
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
/** `series` differs from all earlier ones of the asker. `number` counts its questions from 0. */
type QuestionFields = readonly [asker: number, series: string, number: number, tasks: readonly TaskFields[]];
/** Null after a gap. Otherwise the records of the errors by the index of their task, and the results. */
type AnswerFields = readonly [errors: ReadonlyMap<number, Uint8Array>, results: readonly unknown[]] | null;

interface Waiting {
  readonly task: CallTask | RemoteTask;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

interface Series {
  readonly name: string;
  next: number;
}

export class Forwarder {
  readonly #replica: ObjectReplica;
  readonly #runner: Runner;
  readonly #isOnlyShard: boolean;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /** The questions without an answer, and when each was asked. Oldest first. */
  readonly #open = new Map<readonly Waiting[], number>();
  /** Null until the next question begins one. */
  #series: Series | null = null;
  /** How many series in a row have ended for lack of an answer. A leader that is only slow gets more time. */
  #silences = 0;
  /** When a question was last answered that was the oldest. A leader that does so is busy, and not silent. */
  #answeredAt = Number.NEGATIVE_INFINITY;
  #timer: unknown = null;
  /** Called at once when all open attempts have failed, so that no later call is sent before their retries. */
  onSeriesEnded: () => void = () => {};
  /** The latest series of each other member. */
  readonly #heard = new Map<number, Series>();

  /** With one shard, a caller finds its outcome in its own log, so the answers leave it out. */
  constructor(replica: ObjectReplica, runner: Runner, isOnlyShard: boolean) {
    this.#replica = replica;
    this.#runner = runner;
    this.#isOnlyShard = isOnlyShard;
    replica.answerQuestions((question) => this.#answer(question), Topic.tasks);
    replica.waiters.observe(() => {
      // A timer would keep the process alive.
      if (!replica.isOpen && this.#open.size === 0) this.#giveUpOpen("this node is closed");
    });
    replica.on("leader", () => this.#giveUpOpen("the leader has changed"));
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
    const { clock, options } = this.#replica;
    this.#series ??= { name: options.randomHex(4), next: 0 };
    const tasks = waiting.map(({ task }) => taskFields(task));
    const fields: QuestionFields = [options.id, this.#series.name, this.#series.next++, tasks];
    this.#open.set(waiting, clock.now());
    this.#timer ??= clock.at(clock.now() + options.electionMs, this.#checkSilence);
    this.#replica.askLeader(stateBytes(fields), { topic: Topic.tasks }).then(
      (answer) => this.#onAnswer(waiting, stateIn(answer) as AnswerFields),
      (error: Error) => this.#open.has(waiting) && this.#giveUpOpen(error.message),
    );
  }

  #onAnswer(waiting: readonly Waiting[], answer: AnswerFields): void {
    if (!this.#open.has(waiting)) return;
    if (answer === null) {
      this.#giveUpOpen("an earlier call to the leader was lost, or has failed");
      return;
    }
    if (this.#open.keys().next().value === waiting) this.#answeredAt = this.#replica.clock.now();
    this.#open.delete(waiting);
    this.#silences = 0;
    const [errors, results] = answer;
    for (const [i, { resolve, reject }] of waiting.entries()) {
      const error = errors.get(i);
      if (error === undefined) resolve(results[i]);
      else reject(revived(refusalIn(error)));
    }
  }

  readonly #checkSilence = (): void => {
    const { clock, options } = this.#replica;
    const [askedAt] = this.#open.values();
    this.#timer = null;
    if (askedAt === undefined) return;
    const deadline =
      Math.max(askedAt, this.#answeredAt) +
      Math.min(options.electionMs * 2 ** this.#silences, options.requestTimeoutMs);
    if (clock.now() < deadline) {
      this.#timer = clock.at(deadline, this.#checkSilence);
      return;
    }
    this.#silences += 1;
    this.#giveUpOpen("the leader has not answered");
  };

  #giveUpOpen(reason: string): void {
    for (const waiting of this.#open.keys())
      for (const { reject } of waiting) reject(new OutcomeUnknown(reason));
    for (const { reject } of this.#waiting.splice(0)) reject(new Unavailable(reason));
    this.#waitingBytes = 0;
    if (this.#open.size > 0) this.onSeriesEnded();
    this.#open.clear();
    this.#series = null;
    this.#replica.clock.cancel(this.#timer ?? undefined);
    this.#timer = null;
  }

  /** A leader that closes, or is the only one with a full disk, hands over, and its successor takes the task. */
  #errorForAsker(error: unknown): unknown {
    const isOwn = error instanceof Closed || (error instanceof NoSpace && !this.#replica.isQuorumFull);
    return isOwn ? new Unavailable(error.message) : error;
  }

  async #answer(question: Uint8Array): Promise<Uint8Array> {
    const [asker, name, number, fields] = stateIn(question) as QuestionFields;
    const known = this.#heard.get(asker);
    if (number !== 0 && (known?.name !== name || known.next !== number))
      return stateBytes(null satisfies AnswerFields);
    this.#heard.set(asker, { name, next: number + 1 });
    const tasks = fields.map(taskIn);
    const onFailure = (error: unknown): never => {
      // The asker will try it again, and its questions in transit must not overtake that.
      const isRetried = mayPass(error) || error instanceof OutcomeUnknown;
      if (isRetried && this.#heard.get(asker)?.name === name) this.#heard.delete(asker);
      throw error;
    };
    const settled = await Promise.allSettled(tasks.map((task) => this.#perform(task).catch(onFailure)));
    const errors = new Map<number, Uint8Array>();
    const results = settled.map((one, i) => {
      if (one.status === "fulfilled")
        return this.#isOnlyShard && tasks[i]?.kind === "call" ? null : one.value;
      errors.set(i, refusalRecord(this.#errorForAsker(one.reason)));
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
