// The threads of Node.js: workers that run SQL for a replica, and those that examine a file.

import { once } from "node:events";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import { type CancelSignal, untilCanceled } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import { checkDescriptorsForThread } from "../../../library/for-products/files.js";
import { busy } from "../../../sql/queries/sql-error.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import type { Inspection } from "../../engine/inspection.js";
import type { EngineSettings } from "../../engine/settings.js";
import type { WasmModule } from "../../engine/wasm.js";
import type { Job } from "../../tasks/job.js";
import { NODE_HOST } from "../../tasks/node-host.js";
import type { Pages } from "../pages/pages.js";
import type { Inspector } from "../pages/plain-files.js";
import { serveBlocks } from "./block-server.js";
import type { ThreadPlatform } from "./port.js";
import { WORKER_SOURCE } from "./worker-source.js";

function startWorker(module: WasmModule, job: Job): Worker {
  return new Worker(WORKER_SOURCE, {
    eval: true,
    name: "synod-database",
    // The program's loaders and preloaded modules have nothing to do here.
    execArgv: [],
    env: {},
    workerData: { module, job },
    transferList: job.kind === "serve" ? [job.link.port] : [],
    resourceLimits: { maxYoungGenerationSizeMb: 6 },
  });
}

function checkThreadCanStart(): void {
  try {
    checkDescriptorsForThread();
  } catch (error) {
    throw busy(
      `this statement needs another thread, and nothing was written (${messageOf(error)}): close some files or sockets, and try again`,
    );
  }
}

/** `folder` has the pages, and gets the scratch files. It is null for a database in memory. */
export function nodeThreads(
  module: WasmModule,
  settings: EngineSettings,
  pages: Pages,
  folder: string | null,
): ThreadPlatform {
  return {
    cores: availableParallelism(),
    inPlaceHost: () => ({
      ...NODE_HOST,
      module,
      settings,
      blocks: pages,
      disk: pages,
      sizes: PAGE_SIZES,
    }),
    start(signals, { onReply, onDeath }) {
      checkThreadCanStart();
      const { link, close } = serveBlocks(pages);
      const worker = startWorker(module, {
        kind: "serve",
        settings,
        link,
        folder,
        signals: signals.words,
        memory: signals.memory.shared,
      });
      const onError = (error: unknown): void => onDeath(error, true);
      worker.on("message", onReply).on("error", onError).on("messageerror", onError);
      worker.on("exit", (status) => {
        close();
        onDeath(new Error(`it has exited with status ${status}`));
      });
      return {
        post: (message) => worker.postMessage(message),
        terminate: async () => void (await worker.terminate()),
      };
    },
  };
}

async function inspectInWorker(
  module: WasmModule,
  kind: Inspection,
  path: string,
  signal: CancelSignal,
): Promise<void> {
  const worker = startWorker(module, { kind, path });
  try {
    const [status] = await untilCanceled(once(worker, "exit"), signal);
    if (status !== 0) throw new Error(`the thread that examines it has exited with status ${status}`);
  } finally {
    await worker.terminate();
  }
}

/** `closing` ends the check of an import, which can take minutes. */
export function nodeInspector(module: WasmModule, closing: CancelSignal): Inspector {
  return {
    adopt: (path) => inspectInWorker(module, "adopt", path, closing),
    check: (path, signal) => inspectInWorker(module, "check", path, signal),
  };
}
