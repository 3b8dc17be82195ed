// Runs a task without the write lock, on a snapshot that the caller has pinned.

import { pause } from "../../../library/for-products/replicas.js";
import { freeChunks } from "../../../sql/queries/packed-rows.js";
import { memoryOf } from "../../../sql/queries/results.js";
import { busy } from "../../../sql/queries/sql-error.js";
import type { Snapshot } from "../../blocks/blocks.js";
import { MEMORY_IS_TAKEN } from "../../engine/memory-budget.js";
import type { Task } from "../../tasks/messages.js";
import type { TaskClient } from "../../tasks/signals.js";
import type { Thread } from "../workers/thread.js";
import type { Context } from "./context.js";
import { type Done, doneOn } from "./writers.js";

const AGAIN_MS = 250;

/** How long the reads of one pipeline have waited for memory, and how much their results hold. */
export interface MemoryWait {
  ms: number;
  heldBytes?: number;
}

export interface Read {
  readonly task: Task;
  readonly snapshot: Snapshot;
  readonly client: TaskClient;
  /** See `OriginPolicy`. */
  readonly owner: string;
  readonly waited?: MemoryWait | undefined;
  /** It has been tried in place already. */
  readonly needsWorker?: boolean | undefined;
}

/** For a stream without temporary objects. */
export async function readAnywhere(context: Context, read: Read): Promise<Done> {
  const done = await readWithMemory(context, read);
  const { waited } = read;
  if (waited !== undefined) waited.heldBytes = (waited.heldBytes ?? 0) + memoryOf(done.result.results);
  return done;
}

async function readWithMemory(context: Context, read: Read): Promise<Done> {
  const result =
    read.needsWorker || context.pages.isDiskBusy()
      ? null
      : await context.inPlace.attempt(read.task, read.snapshot);
  if (result !== null) return { result, thread: null };
  const done = await readInWorker(context, read, false);
  if (done !== null) return done;
  const { clock } = context.replica;
  const { waited = { ms: 0 } } = read;
  const deadline = context.gate.deadline() - waited.ms;
  const since = clock.now();
  if (since >= deadline) throw busy(MEMORY_IS_TAKEN);
  const turn = context.memoryShares.inTurn(read.owner, () => readAgain(context, read, deadline));
  return turn.finally(() => {
    waited.ms += clock.now() - since;
  });
}

/** Resolves with null if other answers have the memory. Only one read of an owner at a time may be `isGuaranteed`. */
async function readInWorker(context: Context, read: Read, isGuaranteed: boolean): Promise<Done | null> {
  const { threads, memoryShares } = context;
  const thread = await threads.takeReader(read.client, read.owner);
  thread.memory.guarantee(isGuaranteed ? memoryShares.guaranteeFor(read.owner, threads.memoryOfReads()) : 0);
  thread.memory.noteEarlier(read.waited?.heldBytes ?? 0);
  const done = await readOn(context, thread, read);
  if (done.result.failure?.message !== MEMORY_IS_TAKEN) return done;
  for (const { packed } of done.result.results) freeChunks(packed);
  read.client.holdMemory?.(0);
  return null;
}

async function readAgain(context: Context, read: Read, deadline: number): Promise<Done> {
  const { replica } = context;
  while (!read.client.isGone) {
    const done = await readInWorker(context, read, true);
    if (done !== null) return done;
    if (replica.clock.now() >= deadline) break;
    await pause(replica, AGAIN_MS);
  }
  throw busy(MEMORY_IS_TAKEN);
}

/** Releases the thread. */
export async function readOn(
  context: Context,
  thread: Thread,
  { task, snapshot, client }: Pick<Read, "task" | "snapshot" | "client">,
): Promise<Done> {
  try {
    const { results } = await thread.run({ kind: "run", snapshot, draft: null, tasks: [task] }, [client]);
    return doneOn(thread, task, results[0]!);
  } finally {
    context.threads.release(thread);
  }
}
