// What an operator can ask a node about the alarms, effects and messages that wait, and do about them.
import { checkSignal } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { shown } from "../../library/node/option-values.js";
import type { ReadOptions } from "../../library/replica/calls/call-options.js";
import { checkKey, idOf, shardOf } from "../machine/ids.js";
import { type Bookmark, START, type WorkList, type WorkPage } from "../machine/inspection.js";
import { isTypeName, type Types } from "../machine/object-type.js";
import type { PendingWork } from "../machine/pending-work.js";
import { typeInUse } from "../machine/run/operator.js";
import type { Cluster } from "./backend.js";

export interface PendingOptions extends ReadOptions {
  /** Only alarms, effects or messages. */
  readonly kind?: PendingWork["kind"] | undefined;
  /** Only those whose last attempt has failed. This reads none of the others, however many there are. */
  readonly failing?: boolean | undefined;
}

/** The methods of a node for the work that waits, and for types that are no longer used. */
export interface Operating {
  /**
   * The alarms, effects and messages that have not succeeded yet, shard by shard. Each page is a read of its own, so
   * what comes, goes or fails meanwhile may be left out, or listed twice.
   */
  pending(options?: PendingOptions): AsyncIterableIterator<PendingWork>;
  /**
   * Deletes an alarm, an effect or a message that `pending` has listed. The sender of a message is told, as of a
   * refusal. Resolves with false if it is gone, or is a message that has not reached its receiver's shard yet.
   */
  cancel(work: Pick<PendingWork, "kind" | "type" | "key" | "id">): Promise<boolean>;
  /**
   * Deletes all objects of a type that no node has any more, with their alarms and effects, and cancels the messages to
   * them. If it fails, a part may be deleted: call it again.
   */
  deleteType(type: string): Promise<void>;
}

const LISTS: Readonly<Record<PendingWork["kind"], readonly WorkList[]>> = {
  alarm: ["alarms"],
  effect: ["effects"],
  message: ["inboxes", "channels"],
};

export function operating(cluster: Cluster, types: Types): Operating {
  const shards = Array.from({ length: cluster.shards }, (_, shard) => shard);

  async function* listed({ kind, failing, ...read }: PendingOptions): AsyncGenerator<PendingWork> {
    const lists: readonly WorkList[] = failing
      ? ["failures"]
      : kind
        ? LISTS[kind]
        : Object.values(LISTS).flat();
    for (const shard of shards) {
      for (const list of lists) {
        for (let after: Bookmark | null = START; after !== null; ) {
          const page = (await cluster.inspect(shard, { workPage: { list, after } }, read)) as WorkPage;
          yield* page.items.filter((work) => kind === undefined || work.kind === kind);
          after = page.next;
        }
      }
    }
  }

  const cancel: Operating["cancel"] = async (work) => {
    const { kind, type, key, id } = work ?? {};
    if (!isKind(kind) || !isTypeName(type) || typeof id !== "string")
      throw new TypeError(
        `cancel needs an item of pending(), with kind, type, key and id, not ${shown(work)}`,
      );
    checkKey(key, "a key");
    const object = idOf(type, key);
    const task = { kind: "cancel", work: { kind, object, id } } as const;
    return (await cluster.perform(shardOf(object, cluster.shards), task)) === true;
  };

  return {
    pending(options = {}) {
      checkKnown("pending", options, ["kind", "failing", "signal", "local", "maxAgeMs"]);
      checkSignal(options.signal);
      if (options.kind !== undefined && !isKind(options.kind))
        throw new TypeError(`kind must be "alarm", "effect" or "message", not ${shown(options.kind)}`);
      return listed(options);
    },
    cancel,
    async deleteType(type) {
      if (!isTypeName(type)) throw new TypeError(`deleteType needs the name of a type, not ${shown(type)}`);
      if (types.has(type)) throw typeInUse(type);
      for (const shard of shards) while ((await cluster.perform(shard, { kind: "purge", type })) === true);
      for await (const work of listed({ kind: "effect" })) if (work.type === type) await cancel(work);
    },
  };
}

function isKind(kind: unknown): kind is PendingWork["kind"] {
  return typeof kind === "string" && Object.hasOwn(LISTS, kind);
}
