// The program of a worker. An exception ends it, and with it the engine and all that was not committed.

import { dirname } from "node:path";
import { parentPort, workerData } from "node:worker_threads";
import { MemoryFolder } from "../blocks/files/memory-folder.js";
import { nodeScratchDisk } from "../blocks/files/node-disk.js";
import { openPlainFile } from "../blocks/files/plain-file.js";
import { askThrough, WorkerBlocks } from "../blocks/sharing/worker-blocks.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { inspect } from "../engine/inspection.js";
import { MemoryAccount } from "../engine/memory-budget.js";
import type { WasmModule } from "../engine/wasm.js";
import type { Job } from "../tasks/job.js";
import type { Notice, Reply, Request } from "../tasks/messages.js";
import { NODE_HOST } from "../tasks/node-host.js";
import { Runner } from "../tasks/runner.js";
import { Signals } from "../tasks/signals.js";

const { module, job } = workerData as { module: WasmModule; job: Job };
if (job.kind === "serve") {
  const blocks = new WorkerBlocks(askThrough(job.link), job.folder !== null);
  const disk = job.folder === null ? new MemoryFolder() : nodeScratchDisk(job.folder);
  const host = { ...NODE_HOST, module, settings: job.settings, blocks, disk, sizes: PAGE_SIZES };
  const runner = new Runner(host, new Signals(new MemoryAccount(job.memory), job.signals));
  parentPort!.on("message", (message: Request | Notice) => {
    const reply = runner.answer(message);
    if (reply !== null) parentPort!.postMessage(reply, buffersOf(reply));
  });
} else inspect(job.kind, module, openPlainFile(job.path), nodeScratchDisk(dirname(job.path)));

/** These move to the replica's thread, because they would be garbage here. */
function buffersOf(reply: Reply): ArrayBuffer[] {
  if (reply.kind === "ran")
    return reply.results.flatMap(({ results }) => results.flatMap(({ packed = [] }) => packed));
  const isFull = reply.kind === "piece" && reply.piece.patches.length >= PAGE_SIZES.pieceBytes;
  return isFull ? [reply.piece.patches.buffer as ArrayBuffer] : [];
}
