// Watches one run of the command: until it is ready, and with a health check, for as long as it runs (M20).
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { Command, SupervisorPorts } from "./ports.js";

const CHECK_PAUSE_MS = 1000;
const TICK_MS = 250;
/** Without a health check, a probe is only a connection, so it can be more frequent. */
const MAX_PROBE_PAUSE_MS = 250;
const FIRST_PROBE_PAUSE_MS = 10;
/** A command that is not ready after this time raises an alarm. */
export const SLOW_START_MS = 20_000;

export interface WatchedCommand extends Pick<Command, "probe"> {
  /** It is aborted when the command is ending. */
  readonly signal: CancelSignal;
  /** While commits stall, every program that writes does too, and a restart would not help. */
  areCommitsStalled(): boolean;
  onReady(): void;
  onUnhealthy(problem: string): void;
}

export class HealthWatch {
  readonly #ports: Pick<SupervisorPorts, "clock" | "settings">;
  readonly #command: WatchedCommand;
  readonly #since: number;
  /** Since the last success. A pause of this process counts as one tick. */
  #countedMs = 0;
  #isReady = false;
  /** Why the last probe has failed, or null. */
  problem: string | null = null;

  constructor(ports: Pick<SupervisorPorts, "clock" | "settings">, command: WatchedCommand) {
    this.#ports = ports;
    this.#command = command;
    this.#since = ports.clock.now();
  }

  get isSlowToStart(): boolean {
    return !this.#isReady && this.#ports.clock.now() > this.#since + SLOW_START_MS;
  }

  async watch(): Promise<void> {
    const { clock, settings } = this.#ports;
    const { healthTimeoutMs } = settings;
    const { signal, onReady } = this.#command;
    const maxPauseMs = healthTimeoutMs === null ? MAX_PROBE_PAUSE_MS : CHECK_PAUSE_MS;
    while (!signal.aborted && !(await this.#probe()))
      await sleep(
        clock,
        Math.min(maxPauseMs, FIRST_PROBE_PAUSE_MS + (clock.now() - this.#since) / 10),
        signal,
      );
    if (signal.aborted) return;
    this.#isReady = true;
    onReady();
    if (healthTimeoutMs !== null) await Promise.all([this.#keepProbing(), this.#count(healthTimeoutMs)]);
  }

  async #probe(): Promise<boolean> {
    this.problem = await this.#command.probe();
    if (this.problem === null) this.#countedMs = 0;
    return this.problem === null;
  }

  async #keepProbing(): Promise<void> {
    const { signal } = this.#command;
    for (;;) {
      await sleep(this.#ports.clock, CHECK_PAUSE_MS, signal);
      if (signal.aborted) return;
      await this.#probe();
    }
  }

  async #count(timeoutMs: number): Promise<void> {
    const { signal, areCommitsStalled, onUnhealthy } = this.#command;
    while (this.#countedMs < CHECK_PAUSE_MS + timeoutMs) {
      await sleep(this.#ports.clock, TICK_MS, signal);
      if (signal.aborted) return;
      if (!areCommitsStalled()) this.#countedMs += TICK_MS;
    }
    onUnhealthy(this.problem ?? "there is no answer");
  }
}
