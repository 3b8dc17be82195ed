// Watches one run of the command: until it is ready, and with a health check, for as long as it runs (M20).
import { type CancelSignal, newCancelController } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { Command, SupervisorPorts } from "./ports.js";

/** A check that passes is repeated only so often, because the command may limit the rate of its requests. */
export const CHECKS_PER_TIMEOUT = 3;
/** After a check that has failed. */
const RETRY_PAUSE_MS = 1000;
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
  /** It is infinite without a limit. An operator may lift it during the start. */
  startLimitMs(): number;
  onReady(): void;
  onSlowStart(problem: string): void;
  onUnhealthy(problem: string): void;
}

export class HealthWatch {
  readonly #ports: Pick<SupervisorPorts, "clock" | "settings">;
  readonly #command: WatchedCommand;
  readonly #since: number;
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
    const { signal, startLimitMs, onReady, onSlowStart } = this.#command;
    const maxPauseMs = healthTimeoutMs === null ? MAX_PROBE_PAUSE_MS : RETRY_PAUSE_MS;
    const problem = await this.#untilPassed(startLimitMs, () =>
      Math.min(maxPauseMs, FIRST_PROBE_PAUSE_MS + (clock.now() - this.#since) / 10),
    );
    if (signal.aborted) return;
    if (problem !== null) return onSlowStart(problem);
    this.#isReady = true;
    onReady();
    if (healthTimeoutMs !== null) await this.#keepChecking(healthTimeoutMs);
  }

  async #keepChecking(timeoutMs: number): Promise<void> {
    const { signal, onUnhealthy } = this.#command;
    const calmPauseMs = timeoutMs / CHECKS_PER_TIMEOUT;
    while (!signal.aborted) {
      await sleep(this.#ports.clock, calmPauseMs, signal);
      const problem = await this.#untilPassed(
        () => timeoutMs,
        () => Math.min(calmPauseMs, RETRY_PAUSE_MS),
      );
      if (problem !== null && !signal.aborted) return onUnhealthy(problem);
    }
  }

  /** Probes until one passes, and resolves with null. If the time runs out first, it resolves with what is wrong. */
  async #untilPassed(limitMs: () => number, pauseMs: () => number): Promise<string | null> {
    const { clock } = this.#ports;
    const { signal, probe, areCommitsStalled } = this.#command;
    const decided = newCancelController();
    const isOpen = (): boolean => !signal.aborted && !decided.signal.aborted;
    const keepProbing = async (): Promise<null> => {
      for (; isOpen(); await sleep(clock, pauseMs(), decided.signal)) {
        this.problem = await probe();
        if (this.problem === null) break;
      }
      return null;
    };
    // No probes run while this process is paused, so we count ticks instead of elapsed time.
    const runOut = async (): Promise<string> => {
      for (let countedMs = 0; isOpen() && countedMs < limitMs();) {
        await sleep(clock, TICK_MS, decided.signal);
        if (!areCommitsStalled()) countedMs += TICK_MS;
      }
      return this.problem ?? "there is no answer";
    };
    return Promise.race([keepProbing(), runOut()]).finally(() => decided.abort());
  }
}
