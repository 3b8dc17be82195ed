// The port to threads. Node.js has real workers (node-threads.ts), and simulators run them in place.
import type { Notice, Reply, Request } from "../../tasks/messages.js";
import type { RunnerHost } from "../../tasks/runner.js";
import type { Signals } from "../../tasks/signals.js";

export interface ThreadPlatform {
  /** So many reading workers are started without waiting for one to become free. */
  readonly cores: number;
  /** For the reads on the replica's thread. */
  inPlaceHost(): RunnerHost;
  /** Starts a worker that passes each message to a `Runner`, in order. */
  start(signals: Signals, events: WorkerEvents): WorkerPort;
}

/** Never called from within a method of the port. */
export interface WorkerEvents {
  onReply(reply: Reply): void;
  /** `hasThrown` is true if the worker crashed, and false or absent if it was terminated. */
  onDeath(cause: unknown, hasThrown?: boolean): void;
}

export interface WorkerPort {
  post(message: Request | Notice): void;
  /** Ends the worker, whatever it is doing. Also called after its death. */
  terminate(): Promise<void>;
}
