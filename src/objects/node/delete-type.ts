// Deletes a type that no node has any more. Every step can be repeated.
// Rule: its name is given up last, when nothing is left that could reach a new type of that name (O13).
import { sleep } from "../../base/wait.js";
import { Unavailable } from "../../library/for-products/errors.js";
import { idOf, shardOf } from "../machine/ids.js";
import type { RemoteTask } from "../machine/tasks.js";
import type { Backend } from "./backend.js";
import { changeWork, listWork } from "./work-lists.js";

/** How often, and for how long, to look for messages that are on their way between shards. */
const LOOK_MS = 100;
const TRANSIT_MS = 30_000;

/** Takes a type out of the placement group's catalog. */
export type ForgetInPlan = (type: string) => Promise<void>;

export async function deleteType(backend: Backend, type: string, forgetInPlan?: ForgetInPlan): Promise<void> {
  const isThorough = await backend.knowsSafeDeploys();
  // This also makes sure that no shard runs its commands any more. From here on, only refusals make new messages.
  await purge(backend, type);
  if (isThorough) {
    await untilDelivered(backend, type);
    await orphanMessages(backend, type);
    await untilDelivered(backend, type);
    await purge(backend, type);
  }
  for await (const work of listWork(backend, isThorough ? ["effects", "dead"] : ["effects"]))
    if (work.type === type) await changeWork(backend, "cancel", work);
  if (!isThorough) return;
  for (let shard = 0; shard < backend.shards; shard += 1)
    await backend.perform(shard, { kind: "forgetType", type });
  await forgetInPlan?.(type);
}

async function repeatUntilDone(backend: Backend, shard: number, task: RemoteTask): Promise<void> {
  while ((await backend.perform(shard, task)) === true);
}

async function purge(backend: Backend, type: string): Promise<void> {
  for (let shard = 0; shard < backend.shards; shard += 1)
    await repeatUntilDone(backend, shard, { kind: "purge", type });
}

async function orphanMessages(backend: Backend, type: string): Promise<void> {
  let last = "";
  for await (const message of listWork(backend, ["inboxes"])) {
    const inbox = idOf(message.type, message.key);
    if (message.from?.type !== type || inbox === last) continue;
    last = inbox;
    await repeatUntilDone(backend, shardOf(inbox, backend.shards), { kind: "orphan", type, inbox });
  }
}

/** A message can be changed only in its inbox. */
async function untilDelivered(backend: Backend, type: string): Promise<void> {
  const { clock } = backend;
  const deadline = clock.now() + TRANSIT_MS;
  while (await hasMessageInTransit(backend, type)) {
    if (clock.now() >= deadline)
      throw new Unavailable(
        `messages of ${type} are still on their way between shards: call deleteType again later`,
      );
    await sleep(clock, LOOK_MS);
  }
}

async function hasMessageInTransit(backend: Backend, type: string): Promise<boolean> {
  for await (const message of listWork(backend, ["channels"]))
    if (message.type === type || message.from?.type === type) return true;
  return false;
}
