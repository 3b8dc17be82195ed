// Runs the messages in the inboxes of this shard, and takes those in its channels to the other shards.
// Rule: only messages that are in the state are taken, and they are deleted only when the other shard has them (O6).
import type { PlatformSignal } from "../../../base/cancel.js";
import { pause, waitUntil } from "../../../library/for-products/replicas.js";
import { shardOf } from "../../machine/ids.js";
import type { FullInboxes, Parcel, Task } from "../../machine/tasks.js";
import { channelOf, contentOf, messagesIn, targetOf } from "../../store/message-records.js";
import type { ObjectStore } from "../../store/store.js";
import type { Cluster } from "../backend.js";
import type { Group } from "../group.js";
import { backOff, type DueWork } from "./due-work.js";
import { withSuspicion } from "./suspicion.js";

/** How many messages of one inbox are run before the other inboxes have their turn. */
const MESSAGES_PER_TURN = 32;
const PARCEL = { messages: 256, bytes: 1 << 20 };
/** How often to ask whether a full inbox has room again. */
const FULL_INBOX_MS = 1000;

export function inboxWork(group: Group): DueWork {
  const { replica, objects } = group;
  const runWork = withSuspicion(group);
  return {
    table: "inboxes",
    async run(id) {
      const inbox = replica.withState(() => contentOf(objects.store, "inboxes", id));
      if (inbox === null) return;
      const { count, failures } = inbox;
      const length = failures > 0 ? 1 : Math.min(count, MESSAGES_PER_TURN);
      const tasks = Array.from({ length }, (): Task => ({ kind: "receive", id, failures }));
      await runWork({ kind: "message", object: id }, failures, tasks);
    },
  };
}

export function channelWork(group: Group, cluster: Cluster): DueWork {
  const { replica, objects, runner } = group;
  return {
    table: "channels",
    async run(channel) {
      const parcel = replica.withState(() => parcelOf(objects.store, channel));
      await deliver(group, cluster, parcel);
      await runner.perform({ kind: "delivered", channel, upTo: parcel.first + parcel.records.length - 1 });
    },
  };
}

function parcelOf(store: ObjectStore, channel: string): Parcel {
  const records: Uint8Array[] = [];
  const receivers = new Set<string>();
  let bytes = 0;
  for (const { message, record } of messagesIn(store, "channels", channel)) {
    records.push(record);
    receivers.add(message.to);
    bytes += record.length;
    if (records.length === PARCEL.messages || bytes >= PARCEL.bytes) break;
  }
  const first = contentOf(store, "channels", channel)?.first ?? 0;
  return { channel, first, records, receivers: [...receivers] };
}

/** Also notes which of its receivers can take no more. */
async function deliver({ objects }: Group, cluster: Cluster, parcel: Parcel): Promise<void> {
  const full = (await cluster.perform(targetOf(parcel.channel), { kind: "accept", parcel })) as FullInboxes;
  for (const id of parcel.receivers) objects.fullInboxes.delete(id);
  for (const [id, fullness] of full) objects.fullInboxes.set(id, fullness);
}

/** Nothing is sent to a full inbox, so only an empty parcel finds out that it has room. Resolves when `term` ends. */
export async function watchFullInboxes(group: Group, cluster: Cluster, term: PlatformSignal): Promise<void> {
  const { replica, objects } = group;
  const { shard, shards } = objects.place;
  while (!term.aborted && replica.isOpen) {
    await waitUntil(replica, () => objects.fullInboxes.size > 0, { signal: term });
    await pause(replica, FULL_INBOX_MS, term);
    const ids = term.aborted ? [] : [...objects.fullInboxes.keys()];
    const deliveries = Array.from(new Set(ids.map((id) => shardOf(id, shards))), (target) => {
      const receivers = ids.filter((id) => shardOf(id, shards) === target);
      const parcel: Parcel = { channel: channelOf(shard, target), first: 0, records: [], receivers };
      return deliver(group, cluster, parcel).catch((error: unknown) => backOff(group, error, term));
    });
    await Promise.all(deliveries);
  }
}
