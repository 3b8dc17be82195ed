// Performs one task of the leader on its draft.
import { unreachable } from "../../../base/assert.js";
import { crc32 } from "../../../base/crc32.js";
import { copyOf, treeOf } from "../../../library/for-products/machines.js";
import { deltaOf } from "../../store/delta.js";
import type { Ending, Rerun } from "../batch.js";
import { decodeValue, type EncodedValue, encodeRefusal } from "../formats/value.js";
import type { TaskRandom } from "../seeds.js";
import type { CallTask, Original, Task } from "../tasks.js";
import { TookTooLong } from "../time-limit.js";
import { runAlarm } from "./alarms.js";
import { beginAttempt, endAttempt } from "./attempts.js";
import { ENCODED, type Endings, runCall } from "./calls.js";
import { classNameOf, encodeCallResult, encodePlainForm, isPlainData, sumOf } from "./classes.js";
import type { Done } from "./commands.js";
import { deleteEffect, retryEffect } from "./effects.js";
import { accept, dropDelivered, receive } from "./messages.js";
import { cancel, makeDue, retry } from "./operator.js";
import { forgetRefusal, keepRefusal, reviewPin } from "./pins.js";
import { orphan, purge } from "./purging.js";
import type { Run } from "./run.js";
import { beginEffect, effectSurvived } from "./suspect-effects.js";

const NO_RECORD = new Uint8Array(0);

export interface TaskRun extends Run {
  /** The id of the batch that is being made, and how its calls have ended so far. */
  readonly batch: string;
  readonly endings: Ending[];
  readonly seeds: Pick<TaskRandom, "seed">;
}

/**
 * Returns its result, which holds only if the batch is applied. If it throws, it had no effect that anyone could see.
 */
export function perform(run: TaskRun, task: Task): unknown {
  switch (task.kind) {
    case "call":
      return performCall(run, task);
    case "alarm":
      return runAlarm(run, task.due);
    case "receive":
      return receive(run, task.id, task.failures);
    case "effectDone":
      return deleteEffect(run, task.id);
    case "effectFailed":
      return retryEffect(run, task.failed, task.error);
    case "accept":
      return accept(run, task.parcel);
    case "delivered":
      return dropDelivered(run, task.channel, task.upTo);
    case "cancel":
      return cancel(run, task.work);
    case "purge":
      return purge(run, task.type);
    case "reviewPin":
      return reviewPin(run, task.id, task.isEffectPending);
    case "redate":
      return makeDue(run, task.table, task.id);
    case "retry":
      return retry(run, task.work);
    case "forgetRefusal":
      return forgetRefusal(run, task.call);
    case "keepRefusal":
      return keepRefusal(run, task.call);
    case "orphan":
      return orphan(run, task.type, task.inbox);
    case "beginAttempt":
      return beginAttempt(run, task.source);
    case "endAttempt":
      return endAttempt(run, task.source);
    case "beginEffect":
      return beginEffect(run, task.id);
    case "effectSurvived":
      return effectSurvived(run, task.id);
    case "dropNote":
      return run.draft.delete("notes", task.id);
    default:
      return unreachable(task);
  }
}

/** Each run gets its own, in which no part occurs twice, as with JSON. */
export function argumentOf({ argument }: Pick<CallTask, "argument">): unknown {
  return treeOf(decodeValue(argument));
}

function performCall(run: TaskRun, task: CallTask): EncodedValue {
  const { ticket, id, command, once } = task;
  return run.draft.sessions.once(ticket, run.now, () => {
    const keeping = run.program.place.shards === 1 ? new KeepingClasses(run, task) : null;
    const outcome = runCall(run, { id, command, once, argument: argumentOf(task) }, keeping ?? ENCODED);
    run.endings.push({ ticket, outcome, rerun: keeping?.rerun ?? null });
    return outcome;
  });
}

/** The leader's side of `classes.ts`. The draft still has the object as it was before the command. */
class KeepingClasses implements Endings<EncodedValue> {
  rerun: Rerun | null = null;
  readonly #run: TaskRun;
  readonly #task: CallTask;

  constructor(run: TaskRun, task: CallTask) {
    this.#run = run;
    this.#task = task;
  }

  repeated(record: Uint8Array): EncodedValue {
    return record.slice();
  }

  returned(result: unknown, done: Done): EncodedValue {
    if (isPlainData(result)) return encodeCallResult(result);
    this.#keep({ isRefusal: false, value: copyOf(result) }, sumOf(done));
    return encodePlainForm(result);
  }

  refused(thrown: unknown): EncodedValue {
    // It must not run again without a time limit.
    if (!(thrown instanceof TookTooLong)) this.#keep({ isRefusal: true, value: thrown }, null);
    return encodeRefusal(thrown);
  }

  #keep(original: Original, sumAfter: number | null): void {
    const { draft, now, seeds, batch } = this.#run;
    const { id, caller } = this.#task;
    const record = draft.row("objects", id)?.record;
    const delta = record === undefined ? null : deltaOf(draft.sealedRecord(id) ?? NO_RECORD, record);
    const className = original.isRefusal ? classNameOf(original.value) : null;
    this.rerun = {
      id,
      delta,
      now,
      seed: seeds.seed,
      className,
      sumBefore: crc32(record ?? NO_RECORD),
      sumAfter,
    };
    caller?.onOriginal(batch, original);
  }
}
