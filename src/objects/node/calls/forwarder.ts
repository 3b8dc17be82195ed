// Takes tasks to the leader, which may be this member, and answers those of the others while it is. The tasks of one
// turn travel as one question.
// Rule: a network may lose a question, so the leader takes a member's questions only without a gap. After any failure,
// the member gives up all that are open and begins a new series, in which its callers try again in order.
import { assert } from "../../../base/assert.js";
import { Closed, NoSpace, OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import { queueMicrotask } from "../../../runtime/timers.js";
import {
  decodeAnswers,
  decodeQuestion,
  encodeAnswers,
  encodeQuestion,
  type TaskAnswer,
  type TaskQuestion,
} from "../../machine/formats/forwarding.js";
import {
  decodeRefusal,
  decodeValue,
  type EncodedValue,
  encodeRefusal,
  encodeValue,
  memoryFor,
} from "../../machine/formats/value.js";
import { mayPass } from "../../machine/missing-command.js";
import { revived } from "../../machine/revived.js";
import type { CallTask, RemoteTask } from "../../machine/tasks.js";
import { ObjectTopic } from "../../machine/topics.js";
import type { Asker } from "../leader/batch-maker.js";
import type { Runner } from "../leader/runner.js";
import type { ObjectReplica } from "./group-log.js";

/** By `memoryFor`, so 256 small calls. */
const QUESTION_BYTES = 256 << 10;

interface Waiting {
  readonly task: CallTask | RemoteTask;
  readonly asker: Asker;
}

interface Series {
  readonly name: string;
  next: number;
}

export class Forwarder {
  readonly #replica: ObjectReplica;
  readonly #runner: Runner;
  readonly #isOnlyShard: boolean;
  /** These tasks leave with the next question. While there are any, a microtask is queued to send them. */
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /** These questions of the present series have no answer yet. Each has its time, and the oldest is first. */
  readonly #open = new Map<readonly Waiting[], number>();
  /** The next question continues this series. After a failure it is null, and no question is open. */
  #series: Series | null = null;
  /** This many series in a row have ended without an answer. A leader that is only slow gets more time. */
  #silences = 0;
  /** The oldest open question was last answered at this time. A leader that does so is busy, not silent. */
  #answeredAt = Number.NEGATIVE_INFINITY;
  /** The timer is set whenever a question is open. */
  #timer: unknown = null;
  /** For each other member, this has the series and the number of the only question that may continue it. */
  readonly #heard = new Map<number, Series>();

  /** With one shard, a caller finds its outcome in its own log, so the answers leave it out. */
  constructor(replica: ObjectReplica, runner: Runner, isOnlyShard: boolean) {
    this.#replica = replica;
    this.#runner = runner;
    this.#isOnlyShard = isOnlyShard;
    replica.answerQuestions((question) => this.#answer(question), ObjectTopic.tasks);
    replica.waiters.observe(() => {
      // A timer would keep the process alive.
      if (!replica.isOpen && this.#open.size === 0) this.#giveUpOpen("this node is closed");
    });
    replica.on("leader", () => this.#giveUpOpen("the leader has changed"));
  }

  /** One attempt. `asker` may be called before this returns. */
  attempt(task: CallTask | RemoteTask, asker: Asker): void {
    if (this.#replica.leadingBallot !== 0) this.#submit(task, asker);
    else if (this.#replica.leader === 0) asker.reject(new Unavailable("there is no leader"));
    else this.#forward(task, asker);
  }

  #submit(task: CallTask | RemoteTask, asker: Asker): void {
    this.#runner.submit(task, asker, task.kind === "call" && task.isRetry);
  }

  #forward(task: CallTask | RemoteTask, asker: Asker): void {
    const bytes = memoryFor(task.kind === "call" ? task.argument : null);
    if (this.#waitingBytes + bytes > QUESTION_BYTES) this.#flush();
    this.#waitingBytes += bytes;
    if (this.#waiting.length === 0) queueMicrotask(() => this.#flush());
    this.#waiting.push({ task, asker });
  }

  #flush(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    this.#waitingBytes = 0;
    const { clock, options } = this.#replica;
    assert(this.#series !== null || this.#open.size === 0, "a new series begins with no question open");
    this.#series ??= { name: options.randomHex(4), next: 0 };
    const tasks = waiting.map(({ task }) => task);
    const question = { asker: options.id, series: this.#series.name, number: this.#series.next++, tasks };
    this.#open.set(waiting, clock.now());
    this.#timer ??= clock.at(clock.now() + options.electionMs, this.#checkSilence);
    this.#replica.askLeader(encodeQuestion(question), { topic: ObjectTopic.tasks }).then(
      (answer) => this.#onAnswer(waiting, decodeAnswers(answer)),
      (error: Error) => this.#open.has(waiting) && this.#giveUpOpen(error.message),
    );
  }

  #onAnswer(waiting: readonly Waiting[], answers: readonly TaskAnswer[]): void {
    if (!this.#open.has(waiting)) return;
    if (answers.length !== waiting.length) {
      this.#giveUpOpen("an earlier call to the leader was lost, or has failed");
      return;
    }
    if (this.#open.keys().next().value === waiting) this.#answeredAt = this.#replica.clock.now();
    this.#open.delete(waiting);
    this.#silences = 0;
    waiting.forEach(({ task, asker }, i) => {
      const { hasFailed, value } = answers[i] as TaskAnswer;
      if (hasFailed) asker.reject(revived(decodeRefusal(value as Uint8Array)));
      else asker.resolve(task.kind === "call" ? value : decodeValue(value));
    });
  }

  readonly #checkSilence = (): void => {
    const { clock, options } = this.#replica;
    const [askedAt] = this.#open.values();
    this.#timer = null;
    if (askedAt === undefined) return;
    const deadline =
      Math.max(askedAt, this.#answeredAt, this.#replica.carriedAt(this.#replica.leader)) +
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
      for (const { asker } of waiting) asker.reject(new OutcomeUnknown(reason));
    for (const { asker } of this.#waiting.splice(0)) asker.reject(new Unavailable(reason));
    this.#waitingBytes = 0;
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
    const { asker, series: name, number, tasks } = decodeQuestion(question);
    const known = this.#heard.get(asker);
    if (number !== 0 && (known?.name !== name || known.next !== number)) return encodeAnswers([]);
    this.#heard.set(asker, { name, next: number + 1 });
    const performed = this.#performAll(tasks, (error) => {
      // The asker will try it again, and its questions in transit must not overtake that.
      const isRetried = mayPass(error) || error instanceof OutcomeUnknown;
      if (isRetried && this.#heard.get(asker)?.name === name) this.#heard.delete(asker);
    });
    // The callers wait for their own log. Their member learns early if it can, and otherwise from the announcement.
    if (this.#isOnlyShard && tasks.some(({ kind }) => kind === "call")) this.#replica.noteAwaited(asker);
    const answers = await performed;
    if (this.#isOnlyShard) this.#replica.announceChosen(asker);
    return encodeAnswers(answers);
  }

  /** Resolves when all have ended. */
  #performAll(tasks: TaskQuestion["tasks"], onFailure: (error: unknown) => void): Promise<TaskAnswer[]> {
    return new Promise((resolve) => {
      const answers = new Array<TaskAnswer>(tasks.length);
      let left = tasks.length;
      const end = (i: number, hasFailed: boolean, value: EncodedValue): void => {
        assert(answers[i] === undefined, "a task ends once");
        answers[i] = { hasFailed, value };
        left -= 1;
        if (left === 0) resolve(answers);
      };
      tasks.forEach((task, i) => {
        this.#submit(task, {
          resolve: (result) => end(i, false, this.#valueOf(task, result)),
          reject: (error) => {
            onFailure(error);
            end(i, true, encodeRefusal(this.#errorForAsker(error)));
          },
        });
      });
    });
  }

  #valueOf({ kind }: CallTask | RemoteTask, result: unknown): EncodedValue {
    if (kind !== "call") return encodeValue(result, "the result of a task");
    return this.#isOnlyShard ? null : (result as EncodedValue);
  }
}
