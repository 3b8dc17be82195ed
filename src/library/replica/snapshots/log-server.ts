// Sends chosen values from the log on disk to replicas that are behind (L4). Each asks for the next part when it has
// got the last one.
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import type { Network } from "../ports.js";

export interface LogServerPorts {
  readonly network: Pick<Network, "send">;
  /** The values for one answer. */
  readChosen(fromSlot: Slot, maxBytes?: number): Promise<ChosenEntry[]>;
  onFault(text: string): void;
}

export class LogServer {
  readonly #ports: LogServerPorts;
  /** Replicas for which the log is being read. */
  readonly #serving = new Set<ReplicaId>();
  #isStopped = false;

  constructor(ports: LogServerPorts) {
    this.#ports = ports;
  }

  serve(to: ReplicaId, fromSlot: Slot, maxBytes?: number): void {
    if (this.#serving.has(to)) return;
    this.#serving.add(to);
    this.#ports.readChosen(fromSlot, maxBytes).then(
      (entries) => {
        this.#serving.delete(to);
        if (entries.length > 0 && !this.#isStopped) {
          this.#ports.network.send([to], { kind: "learned", entries });
        }
      },
      (error: Error) => {
        this.#serving.delete(to);
        this.#ports.onFault(`cannot read the log from slot ${fromSlot} on: ${error.message}`);
      },
    );
  }

  stop(): void {
    this.#isStopped = true;
  }
}
