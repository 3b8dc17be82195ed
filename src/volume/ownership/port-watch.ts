// Finds out whether another program has one of the command's ports on this standby, where the command could then never
// start (M18). If several supervisors share a machine and a port, as in the quick start, the listener is their command.
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { SupervisorPorts } from "./ports.js";
import { askBriefly, type OrderPorts } from "./switchover.js";

export const PORT_CHECK_MS = 5000;

type PortWatchPorts = OrderPorts & Pick<SupervisorPorts, "commandPorts">;

export class PortWatch {
  readonly #ports: PortWatchPorts;
  /** The address at which the last look has found another program. */
  #suspected: string | null = null;
  /** The same, once two looks in a row have found that. A former owner's command may just have been ending. */
  taken: string | null = null;

  constructor(ports: PortWatchPorts) {
    this.#ports = ports;
  }

  /** `owner` gives the member that holds or awaits the lease, or null if none is known. */
  async watch(signal: CancelSignal, owner: () => number | null): Promise<void> {
    const { clock, commandPorts } = this.#ports;
    if (commandPorts.length === 0) return;
    for (; !signal.aborted; await sleep(clock, PORT_CHECK_MS, signal)) await this.#look(owner());
  }

  async #look(owner: number | null): Promise<void> {
    const { peers, commandPorts } = this.#ports;
    // This machine's own command may listen, and each of its starts checks the ports anyway.
    if (owner === peers.self) return this.#note(null);
    const ofOwner = owner === null ? null : await askBriefly(this.#ports, owner, { kind: "commandPorts" });
    // An owner that is gone or has release 0.9.0 does not say whether it shares a port, so nothing new can be found.
    const candidates = commandPorts.filter(({ address, key }) =>
      ofOwner === null ? address === this.taken : !ofOwner.includes(key),
    );
    for (const { address, isInUse } of candidates) if (await isInUse()) return this.#note(address);
    this.#note(null);
  }

  #note(found: string | null): void {
    this.taken = this.#suspected === null ? null : found;
    this.#suspected = found;
  }
}
