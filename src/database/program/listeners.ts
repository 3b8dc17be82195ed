// The ports of one database. A module that is loaded twice also calls `listen` twice, and gets the same listener.
import { isDeepStrictEqual } from "node:util";
import { hostPortText } from "../../base/host-port.js";
import { isClusterWorker } from "../../library/for-products/files.js";
import { sendable } from "../../library/for-products/threads.js";
import type { CheckedListenOptions, DatabaseListener } from "../../sql/api/listen-options.js";
import { listenFor } from "../../sql/api/listener.js";
import { processBudget } from "./node-program.js";
import type { RemoteReplica } from "./remote-replica.js";
import { RemoteService } from "./remote-service.js";

export class Listeners {
  readonly #replica: RemoteReplica;
  readonly #open = new Map<CheckedListenOptions, Promise<DatabaseListener>>();

  constructor(replica: RemoteReplica) {
    this.#replica = replica;
  }

  /** Those that have failed to start have told their callers. */
  async close(): Promise<void> {
    const started = await Promise.allSettled(this.#open.values());
    await Promise.all(started.map((each) => each.status === "fulfilled" && each.value.close()));
  }

  async listen(options: CheckedListenOptions): Promise<DatabaseListener> {
    const address = hostPortText(options);
    for (const [earlier, listener] of this.#open) {
      if (isDeepStrictEqual(earlier, options)) return listener;
      if (options.port !== 0 && hostPortText(earlier) === address)
        throw new TypeError(
          `the database is already listening on ${address} with different options: close that listener first`,
        );
    }
    const listener = this.#start(options);
    this.#open.set(options, listener);
    return listener;
  }

  async #start(options: CheckedListenOptions): Promise<DatabaseListener> {
    const release = this.#replica.keepAlive.hold();
    try {
      const { url, close } = await (isClusterWorker()
        ? this.#listenHere(options)
        : this.#listenAtReplica(options));
      if (!this.#replica.isOpen) {
        await close();
        throw this.#replica.closedError();
      }
      return {
        url,
        close: () => {
          this.#open.delete(options);
          return close().finally(release);
        },
      };
    } catch (error) {
      this.#open.delete(options);
      release();
      throw error;
    }
  }

  async #listenAtReplica(options: CheckedListenOptions): Promise<DatabaseListener> {
    const { port } = this.#replica;
    // The symbol of `synod sql serve` stays, because its replica is in this thread.
    const { service, url } = await port.ask("listen", {
      ...options,
      ...sendable("the options of listen", options),
    });
    const close = (): Promise<void> =>
      port.ask("closeService", service).catch((error: unknown) => {
        // Otherwise the port has been closed with the database.
        if (port.isOpen) throw error;
      });
    return { url, close };
  }

  /** The workers of `node:cluster` can share a port only in their main threads. */
  async #listenHere(options: CheckedListenOptions): Promise<DatabaseListener> {
    const replica = this.#replica;
    const { maxAnswerBytes, maxStreams, url } = options;
    const openService = async (isReadOnly: boolean, fingerprint: string): Promise<RemoteService> =>
      new RemoteService(
        replica,
        await replica.port.ask("openService", { maxAnswerBytes, maxStreams }, url, isReadOnly, fingerprint),
      );
    return listenFor(openService, { replica, memory: processBudget() }, options);
  }
}
