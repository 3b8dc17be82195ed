// Starts and ends the threads of replicas. B5: a thread keeps the process alive only while an open database needs that.
import { getDefaultResultOrder } from "node:dns";
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { lacksDescriptors } from "../../base/no-descriptors.js";
import { deleteLeftoversOf, isClusterWorker } from "../../library/for-products/files.js";
import { clearTimeout, setTimeout, type Timer } from "../../runtime/timers.js";
import { IN_MEMORY, type Setup, type StartMessage, type ThreadData } from "../border/setup.js";
import type { ReplicaHost } from "./remote-replica.js";
import { REPLICA_SOURCE } from "./replica-source.js";

/** Tests open one database in memory after another, so their thread waits this long for the next. */
const LINGER_MS = 5000;

/** Node.js would parse the text of a worker several times, to find out what kind of module it is. */
const BOOTSTRAP = `require("node:vm").compileFunction(require("node:worker_threads").workerData.source, ["require"], { filename: "synod-replica-thread.js" })(require);`;

/** The start cannot wait, because a synchronous connection would block the thread that is to free a descriptor. */
const NO_DESCRIPTORS_TO_START =
  "the thread of the database cannot start, because too many files and sockets are open: close some, or raise the " +
  "limit (ulimit -n, or LimitNOFILE with systemd), and open the database again";

/** All databases in memory share it. */
let threadInMemory: ReplicaThread | undefined;

export function startInThread(setup: Setup): ReplicaHost {
  if (setup.replica.dataDir !== IN_MEMORY) return new ReplicaThread(0).run(setup);
  if (!threadInMemory?.isUsable) threadInMemory = new ReplicaThread(LINGER_MS);
  return threadInMemory.run(setup);
}

/** The program's loaders and preloaded modules have nothing to do in the thread. */
function environment(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_OPTIONS: "" };
}

/**
 * Node.js closes the ports of a thread that ends, even if none of its JavaScript runs any more. Without the event loop,
 * that shows only in the result of `postMessage`, which is true while the other end exists. That is not documented, so
 * a runtime that does not say true now is never believed. The replica ignores these messages.
 */
function endDetectorOf(port: MessagePort): () => boolean {
  const reaches = (): boolean => (port.postMessage(null) as unknown) === true;
  const isTelling = reaches();
  return () => isTelling && !reaches();
}

class ReplicaThread {
  readonly #worker: Worker;
  readonly #lingerMs: number;
  /** For each open database, the function that tells it of the thread's death. */
  readonly #tenants = new Set<(cause: Error) => void>();
  /** The ports of the databases that keep the process alive. */
  readonly #needed = new Set<MessagePort>();
  #lingerTimer: Timer | undefined;
  isUsable = true;

  constructor(lingerMs: number) {
    const leftovers = new MessageChannel();
    this.#lingerMs = lingerMs;
    this.#worker = new Worker(BOOTSTRAP, {
      eval: true,
      name: "synod-replica",
      execArgv: [],
      env: environment(),
      workerData: {
        source: REPLICA_SOURCE,
        leftovers: leftovers.port2,
        dnsOrder: getDefaultResultOrder(),
        isClusterWorker: isClusterWorker(),
      } satisfies ThreadData,
      transferList: [leftovers.port2],
      resourceLimits: { maxYoungGenerationSizeMb: 12 },
    });
    deleteLeftoversOf(leftovers.port1);
    leftovers.port1.unref();
    let failure: Error | undefined;
    this.#worker.on("error", (thrown: Error) => {
      this.isUsable = false;
      failure ??= lacksDescriptors(thrown) ? new Error(NO_DESCRIPTORS_TO_START, { cause: thrown }) : thrown;
    });
    // Only now are its files and sockets closed, so that the directory can be opened again.
    this.#worker.on("exit", (status) => {
      this.isUsable = false;
      for (const onDeath of this.#tenants)
        onDeath(failure ?? new Error(`it has exited with status ${status}`));
    });
  }

  run(setup: Setup): ReplicaHost {
    const { port1, port2 } = new MessageChannel();
    let onDeath: (cause: Error) => void;
    const died = new Promise<Error>((resolve) => {
      onDeath = resolve;
      this.#tenants.add(resolve);
    });
    clearTimeout(this.#lingerTimer);
    this.#keepAlive(port1, true);
    const hasEnded = endDetectorOf(port1);
    this.#worker.postMessage({ setup, port: port2 } satisfies StartMessage, [port2]);
    const usesStore = setup.replica.backupPlan !== null || setup.replica.restore !== null;
    return {
      end: port1,
      died,
      hasEnded,
      takeDelivery: () => receiveMessageOnPort(port1)?.message,
      ...(usesStore && { environment }),
      keepAlive: (isNeeded) => {
        if (this.#tenants.has(onDeath)) this.#keepAlive(port1, isNeeded);
      },
      release: async () => {
        this.#keepAlive(port1, false);
        port1.close();
        this.#tenants.delete(onDeath);
        if (this.#tenants.size > 0) return;
        if (this.#lingerMs === 0) return this.#end();
        this.#lingerTimer = setTimeout(() => void this.#end(), this.#lingerMs).unref();
      },
    };
  }

  #keepAlive(port: MessagePort, isNeeded: boolean): void {
    if (isNeeded) {
      this.#needed.add(port);
      port.ref();
      this.#worker.ref();
      return;
    }
    this.#needed.delete(port);
    port.unref();
    if (this.#needed.size === 0) this.#worker.unref();
  }

  async #end(): Promise<void> {
    this.isUsable = false;
    await this.#worker.terminate();
  }
}
