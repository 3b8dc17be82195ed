// Keeps the limits in the state up to date: each member enters its own flags, and the leader removes those of former
// members and counts what compactions have freed. Every step may be repeated or arrive late, and is then corrected.

import type { Timers } from "../../../base/clock.js";
import { repeat, sleep } from "../../../base/wait.js";
import { LIMIT_NAMES, type LimitsChange, type LimitValues } from "../../kv/state/cluster-limits.js";
import { quotaAlarms } from "../calls/alarms.js";
import { failureOf, refused } from "../calls/errors.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import type { Asker, UnaryCall } from "../calls/service.js";

const INTERVAL_MS = 200;
/** In a cluster without limits, there is nothing to do but to notice the first. */
const UNUSED_INTERVAL_MS = 1_000;
/** While there is room, the leader rests this many times as long as its last count took. */
const REST_FACTOR = 20;
/** How long, and in which steps, a starting member waits for its flags to take effect. */
const START_MS = 1_000;
const START_STEP_MS = 10;

export interface LimitsPorts {
  readonly replica: KvReplica;
  readonly clock: Timers;
  /** The limits that this member was started with. */
  readonly flags: LimitValues;
  readonly onBug: (error: unknown) => void;
  /** Called once for each thing that an operator should know, and when the store has room again. */
  readonly onNotice: (level: "info" | "warn", text: string) => void;
}

export class LimitsKeeper {
  readonly #ports: LimitsPorts;
  readonly stop: () => void;
  #looking: Promise<void> | null = null;
  #counting: Promise<void> | null = null;
  #restsUntil = 0;
  #warnings: readonly string[] = [];
  #wasNearlyFull = false;

  constructor(ports: LimitsPorts) {
    this.#ports = ports;
    this.stop = repeat(ports.clock, INTERVAL_MS, () => {
      if (!this.#hasLimits()) return UNUSED_INTERVAL_MS;
      void this.look();
      return INTERVAL_MS;
    });
  }

  /** Resolves when this member's flags are in the state, or cannot be soon, as during an upgrade. */
  async started(): Promise<void> {
    for (let ms = 0; ms < START_MS && !this.#areFlagsEntered(); ms += START_STEP_MS) {
      void this.look();
      await sleep(this.#ports.clock, START_STEP_MS);
    }
  }

  look(): Promise<void> {
    this.#looking ??= this.#attempt(() => this.#update()).finally(() => {
      this.#looking = null;
    });
    return this.#looking;
  }

  /** Rejects like a call. */
  async change(change: LimitsChange, call?: Asker): Promise<void> {
    const result = await this.#ports.replica.propose(
      { kind: "limits", change, caller: call?.caller },
      call && { signal: call.signal },
    );
    if (result.kind === "refused") throw refused(result.refusal);
  }

  /** If space is short, a compaction is answered only when its space can be used, since the next call may need it. */
  async compacted(call: UnaryCall): Promise<void> {
    if (!limitsOf(this.#ports.replica).isNearlyFull) return;
    call.liftTimeLimit();
    await this.counted();
  }

  /** Resolves when the compactions so far are counted, or this member has failed to, which leaves it to the leader. */
  async counted(): Promise<void> {
    // A count in progress may have begun before the last of them.
    await this.#counting;
    if (!limitsOf(this.#ports.replica).isCountDue) return;
    this.#counting ??= this.#attempt(() => this.#count()).finally(() => {
      this.#counting = null;
    });
    await this.#counting;
  }

  async #count(): Promise<void> {
    const start = this.#ports.clock.now();
    const answer = await this.#ports.replica.read({ kind: "liveBytes" }, { local: true });
    if (answer.kind !== "liveBytes") throw new TypeError(`the machine answered with ${answer.kind}`);
    const end = this.#ports.clock.now();
    this.#restsUntil = end + (end - start) * REST_FACTOR;
    await this.change({ kind: "count", count: answer.count });
  }

  async #update(): Promise<void> {
    const { replica, flags } = this.#ports;
    if (!this.#hasLimits()) return;
    const { id, role, leader, isServing } = replica.status();
    if (!isServing || leader === 0 || !replica.takesCommands) return;
    if (!this.#areFlagsEntered()) await this.change({ kind: "flags", member: id, values: flags });
    this.#tell();
    if (role !== "leader") return;
    for (const member of limitsOf(replica).state.flags.keys()) {
      const hasStore = replica.members().some((one) => one.id === member && !one.isWitness);
      if (!hasStore) await this.change({ kind: "flags", member, values: {} });
    }
    const isUrgent = limitsOf(replica).isNearlyFull;
    if (this.#counting === null && (isUrgent || this.#ports.clock.now() >= this.#restsUntil))
      void this.counted();
  }

  #tell(): void {
    const { replica, flags, onNotice } = this.#ports;
    const limits = limitsOf(replica);
    // Until the count, the store may only seem to be that full.
    if (limits.isCountDue && !limits.isFull) return;
    const overruled = LIMIT_NAMES.filter(
      (name) => (flags[name] ?? limits.values[name]) !== limits.values[name],
    );
    const warnings = [
      ...overruled.map(
        (name) =>
          `--${name} is ${flags[name]} here, but the cluster's is ${limits.values[name] || "off"}; to see why, run: synod limits show`,
      ),
      ...quotaAlarms(limits),
    ];
    for (const text of warnings) if (!this.#warnings.includes(text)) onNotice("warn", text);
    if (this.#wasNearlyFull && !limits.isNearlyFull)
      onNotice("info", "the store is well within its quota again");
    this.#warnings = warnings;
    this.#wasNearlyFull = limits.isNearlyFull;
  }

  #hasLimits(): boolean {
    const { replica, flags } = this.#ports;
    return limitsOf(replica).areUsed || Object.keys(flags).length > 0;
  }

  #areFlagsEntered(): boolean {
    const { replica, flags } = this.#ports;
    const entered = limitsOf(replica).state.flags.get(replica.status().id) ?? {};
    return LIMIT_NAMES.every((name) => entered[name] === flags[name]);
  }

  async #attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      // This member cannot serve now, or no leader can. The next look will find the same work.
      if (failureOf(error, false) === null) this.#ports.onBug(error);
    }
  }
}
