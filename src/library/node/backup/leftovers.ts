// Temporary copies of a store are large, and not encrypted. So they are deleted even if the process exits early.
import { rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";

const WHOLLY = { recursive: true, force: true } as const;

interface Announcement {
  readonly path: string;
  readonly isInUse: boolean;
}

/** Set in a worker thread, whose own listeners are not called when the process exits. */
let toMainThread: MessagePort | undefined;

/** Runs `work`, and then deletes what is left at `path`. */
export async function deletingAfter<T>(path: string, work: () => Promise<T>): Promise<T> {
  const onExit = (): void => rmSync(path, WHOLLY);
  process.on("exit", onExit);
  toMainThread?.postMessage({ path, isInUse: true } satisfies Announcement);
  try {
    return await work();
  } finally {
    await rm(path, WHOLLY).finally(() => process.off("exit", onExit));
    toMainThread?.postMessage({ path, isInUse: false } satisfies Announcement);
  }
}

/** For a worker thread. The thread that has started it gives the other end of `port` to `deleteLeftoversOf`. */
export function announceLeftoversTo(port: MessagePort): void {
  toMainThread = port;
}

/** They share one listener, because Node.js warns of more than ten. */
const ofWorkers = new Set<() => void>();

function deleteAllOfWorkers(): void {
  for (const deleteFiles of ofWorkers) deleteFiles();
}

/** Deletes the temporary files of the worker at the other end of `port` when it dies, or the process exits. */
export function deleteLeftoversOf(port: MessagePort): void {
  const paths = new Set<string>();
  const note = ({ path, isInUse }: Announcement): void => {
    if (isInUse) paths.add(path);
    else paths.delete(path);
  };
  const onExit = (): void => {
    // This thread may have been too busy to hear of the newest ones.
    for (let next = receiveMessageOnPort(port); next !== undefined; next = receiveMessageOnPort(port))
      note(next.message);
    // The worker is still running, and may add a file to a folder.
    for (const path of paths) rmSync(path, { ...WHOLLY, maxRetries: 3 });
  };
  if (ofWorkers.size === 0) process.on("exit", deleteAllOfWorkers);
  ofWorkers.add(onExit);
  port.on("message", note);
  port.on("close", () => {
    ofWorkers.delete(onExit);
    if (ofWorkers.size === 0) process.off("exit", deleteAllOfWorkers);
    for (const path of paths) rmSync(path, WHOLLY);
  });
}
