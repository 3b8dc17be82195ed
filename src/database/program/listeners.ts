// The ports of one database. A module that is loaded twice also calls `listen` twice, and gets the same listener.
import { isDeepStrictEqual } from "node:util";
import { hostPortText } from "../../base/host-port.js";
import type { CheckedListenOptions, DatabaseListener } from "../../sql/api/listen-options.js";
import { listen } from "../../sql/api/listener.js";
import type { Backend } from "../../sql/hrana/backend.js";

export class Listeners {
  readonly #backend: Backend;
  readonly #open = new Map<CheckedListenOptions, Promise<DatabaseListener>>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  async listen(options: CheckedListenOptions): Promise<DatabaseListener> {
    const address = hostPortText(options);
    for (const [earlier, listener] of this.#open) {
      if (isDeepStrictEqual(earlier, options)) return listener;
      if (options.port !== 0 && hostPortText(earlier) === address)
        throw new TypeError(
          `the database listens on ${address} already, with other options: close that listener first`,
        );
    }
    const listener = this.#start(options);
    this.#open.set(options, listener);
    return listener;
  }

  async #start(options: CheckedListenOptions): Promise<DatabaseListener> {
    try {
      const { url, close } = await listen(this.#backend, options);
      return {
        url,
        close: () => {
          this.#open.delete(options);
          return close();
        },
      };
    } catch (error) {
      this.#open.delete(options);
      throw error;
    }
  }
}
