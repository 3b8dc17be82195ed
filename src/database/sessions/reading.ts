// Runs a task without the write lock, on a snapshot that the caller has pinned.
import type { Client } from "../../sqlite/shared/writers/writer-queue.js";
import type { Snapshot } from "../pages/blocks.js";
import type { Task } from "../threads/messages.js";
import type { Thread } from "../threads/thread.js";
import type { Context } from "./context.js";
import { type Done, doneOn } from "./writers.js";

export interface Read {
  readonly task: Task;
  readonly snapshot: Snapshot;
  readonly client: Client;
}

/** For a stream without temporary objects. */
export async function readAnywhere(context: Context, read: Read): Promise<Done> {
  const result = context.pages.isDiskBusy() ? null : await context.inPlace.attempt(read.task, read.snapshot);
  if (result !== null) return { result, thread: null };
  return readOn(context, await context.threads.takeReader(read.client), read);
}

/** Releases the thread. */
export async function readOn(
  context: Context,
  thread: Thread,
  { task, snapshot, client }: Read,
): Promise<Done> {
  try {
    const { results } = await thread.run({ kind: "run", snapshot, draft: null, tasks: [task] }, [client]);
    return doneOn(thread, task, results[0]!);
  } finally {
    context.threads.release(thread);
  }
}
