// Service Watch. Every member serves it from its own state, and ends its streams when that cannot be trusted any more.

import { WatchRequest, WatchResponse } from "../../../transport/proto/gen/rpc.js";
import type { WatchCounts } from "../../kv/watch/watches.js";
import { notServing } from "../calls/errors.js";
import { exchange, type Method } from "../calls/service.js";
import { type WatchHost, WatchStream } from "./watch-stream.js";

export class WatchService {
  readonly #host: WatchHost;
  readonly #streams = new Set<WatchStream>();

  constructor(host: WatchHost) {
    this.#host = host;
    host.replica.on("fault", () => {
      if (host.replica.status().isServing) return;
      for (const stream of this.#streams) stream.fail(notServing());
    });
  }

  methods(): Method[] {
    return [
      exchange("/etcdserverpb.Watch/Watch", WatchRequest, WatchResponse, async (messages, call) => {
        const stream = new WatchStream(this.#host, messages, call);
        this.#streams.add(stream);
        try {
          await stream.run();
        } finally {
          this.#streams.delete(stream);
        }
      }),
    ];
  }

  get counts(): WatchCounts {
    return this.#host.watches.counts;
  }

  /** Events that have been read and wait for their clients. */
  get pendingEvents(): number {
    let events = 0;
    for (const stream of this.#streams) events += stream.pendingEvents;
    return events;
  }
}
