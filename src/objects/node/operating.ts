// What an operator can ask a node about the alarms, effects and messages that wait, and do about them.
import { checkSignal } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { Unavailable } from "../../library/for-products/errors.js";
import { shown } from "../../library/for-products/files.js";
import type { ReadOptions } from "../../library/for-products/replicas.js";
import { checkKey } from "../machine/ids.js";
import type { WorkList } from "../machine/inspection.js";
import { isTypeName, type Types } from "../machine/object-type.js";
import type { PendingWork } from "../machine/pending-work.js";
import { typeInUse } from "../machine/run/purging.js";
import type { Backend } from "./backend.js";
import { deleteType, type ForgetInPlan } from "./delete-type.js";
import { changeWork, listWork, type WorkItem } from "./work-lists.js";

export interface PendingOptions extends ReadOptions {
  /** Only alarms, effects or messages. */
  readonly kind?: PendingWork["kind"] | undefined;
  /** Only those whose last attempt has failed. This reads none of the others, however many there are. */
  readonly failing?: boolean | undefined;
  /** Lists the dead letters instead: the messages that were refused, and were sent without `onRefused`. */
  readonly dead?: boolean | undefined;
}

/** The methods of a node for the work that waits, and for types that are no longer used. */
export interface Operating {
  /**
   * The alarms, effects and messages that have not succeeded yet, shard by shard. Each page is a read of its own, so
   * what comes, goes or fails meanwhile may be left out, or listed twice.
   */
  pending(options?: PendingOptions): AsyncIterableIterator<PendingWork>;
  /**
   * Deletes an alarm, an effect, a message or a dead letter that `pending` has listed. The sender of a message is told,
   * as of a refusal. Resolves with false if it is gone, or is a message that has not reached its receiver's shard yet.
   */
  cancel(work: Pick<PendingWork, "kind" | "type" | "key" | "id">): Promise<boolean>;
  /**
   * Has the leader run a dead letter, or an alarm, an effect or a message that has failed, at once. It does not wait
   * for the outcome. Resolves with false if the work is gone, or has not failed.
   */
  retry(work: Pick<PendingWork, "kind" | "type" | "key" | "id">): Promise<boolean>;
  /**
   * Deletes all objects of a type that no node has any more, with their alarms and effects, and cancels the messages to
   * them. Its name is then free for a new type. If it fails, a part may be deleted: call it again.
   */
  deleteType(type: string): Promise<void>;
}

const LISTS: Readonly<Record<PendingWork["kind"], readonly WorkList[]>> = {
  alarm: ["alarms"],
  effect: ["effects"],
  message: ["inboxes", "channels"],
};

export function operating(backend: Backend, types: Types, forgetInPlan?: ForgetInPlan): Operating {
  async function* listed({ kind, failing, dead, ...read }: PendingOptions): AsyncGenerator<PendingWork> {
    if (dead && !(await backend.knowsSafeDeploys(read))) return;
    for await (const work of listWork(backend, listsFor({ kind, failing, dead }), read))
      if (kind === undefined || work.kind === kind) yield work;
  }

  return {
    pending(options = {}) {
      checkKnown("pending", options, ["kind", "failing", "dead", "signal", "local", "maxAgeMs"]);
      checkSignal(options.signal);
      if (options.kind !== undefined && !isKind(options.kind))
        throw new TypeError(`kind must be "alarm", "effect" or "message", not ${shown(options.kind)}`);
      return listed(options);
    },
    async cancel(work) {
      checkWork("cancel", work);
      return changeWork(backend, "cancel", work);
    },
    async retry(work) {
      checkWork("retry", work);
      if (!(await backend.knowsSafeDeploys()))
        throw new Unavailable("retry needs Synod 0.6.0 or later on all nodes: finish the upgrade");
      return changeWork(backend, "retry", work);
    },
    async deleteType(type) {
      if (!isTypeName(type)) throw new TypeError(`deleteType needs the name of a type, not ${shown(type)}`);
      if (types.has(type)) throw typeInUse(type);
      await deleteType(backend, type, forgetInPlan);
    },
  };
}

function listsFor({ kind, failing, dead }: PendingOptions): readonly WorkList[] {
  if (dead) return ["dead"];
  if (failing) return ["failures"];
  return kind ? LISTS[kind] : Object.values(LISTS).flat();
}

function checkWork(method: string, work: WorkItem): void {
  const { kind, type, key, id } = work ?? {};
  if (!isKind(kind) || !isTypeName(type) || typeof id !== "string")
    throw new TypeError(
      `${method} needs an item of pending(), with kind, type, key and id, not ${shown(work)}`,
    );
  checkKey(key, "a key");
}

function isKind(kind: unknown): kind is PendingWork["kind"] {
  return typeof kind === "string" && Object.hasOwn(LISTS, kind);
}
