// An owner's lease (M6). It ends one timeout after the last check that has found its epoch began. Every check that
// begins after a successor's commit sees that, so the lease is over one timeout after that commit at the latest.
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import { isPassing } from "../store/connection.js";
import { EpochLost, readTenureAgain } from "../store/tenure.js";
import type { SupervisorPorts } from "./ports.js";

const CHECK_MS = 1000;
/** With a short timeout, the checks come more often. */
const MIN_CHECKS_PER_LEASE = 5;

type LeasePorts = Pick<SupervisorPorts, "clock" | "suspendedMs" | "connection" | "peers" | "settings">;

export class LeaseExpired extends Error {
  constructor(timeoutMs: number) {
    super(`no majority has confirmed this owner for ${timeoutMs} ms`);
  }
}

export interface LeaseHolder {
  readonly signal: CancelSignal;
  onExtended(): void;
  giveUp(cause: unknown): void;
}

export class Lease {
  readonly #ports: LeasePorts;
  readonly #holder: LeaseHolder;
  /** On the clock of `#now`. */
  #end: number;

  /** Make it before the commit that begins the epoch is tried, which then counts as its first check. */
  constructor(ports: LeasePorts, holder: LeaseHolder) {
    this.#ports = ports;
    this.#holder = holder;
    this.#end = this.#now() + ports.settings.failoverTimeoutMs;
    this.#expire().catch(holder.giveUp);
  }

  /** On the supervisor's clock, unless the machine is suspended before that. */
  get endsAt(): number {
    return this.#end - this.#ports.suspendedMs();
  }

  /** A process that was paused may get here before its timers. Once this has failed, the lease is never extended. */
  check(): void {
    if (this.#now() >= this.#end)
      this.#holder.giveUp(new LeaseExpired(this.#ports.settings.failoverTimeoutMs));
  }

  /** A check that hangs does not hold up the next one. */
  async keep(epoch: number): Promise<void> {
    const { clock, settings } = this.#ports;
    const { signal, giveUp } = this.#holder;
    while (!signal.aborted) {
      this.#confirm(epoch).catch((error: unknown) => isPassing(error) || giveUp(error));
      await sleep(clock, Math.min(CHECK_MS, settings.failoverTimeoutMs / MIN_CHECKS_PER_LEASE), signal);
    }
  }

  /** M21: a successor's wait goes on while this machine is suspended. */
  #now(): number {
    return this.#ports.clock.now() + this.#ports.suspendedMs();
  }

  async #confirm(epoch: number): Promise<void> {
    const { connection, peers, settings } = this.#ports;
    const beganAt = this.#now();
    if (!(await peers.catchUp())) return;
    if ((await readTenureAgain(connection)).epoch !== epoch) throw new EpochLost();
    // The keeper may have killed the command already.
    this.check();
    if (this.#holder.signal.aborted) return;
    this.#end = Math.max(this.#end, beganAt + settings.failoverTimeoutMs);
    this.#holder.onExtended();
  }

  async #expire(): Promise<void> {
    const { clock } = this.#ports;
    const { signal } = this.#holder;
    while (!signal.aborted) {
      await sleep(clock, Math.max(1, this.endsAt - clock.now()), signal);
      this.check();
    }
  }
}
