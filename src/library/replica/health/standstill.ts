// Tells the operator when commands are chosen but this replica executes none: otherwise callers would only see
// timeouts, from a cluster that looks healthy.

import type { Slot } from "../../../paxos/terms/ballot.js";
import { REPLICA, say, type Words } from "../../faults/sentence.js";
import type { EngineEvents } from "../ports.js";
import type { Executor } from "../state/executor.js";

/** A little less than callers wait by default. */
const STANDSTILL_MS = 5000;
const NEVER = Number.POSITIVE_INFINITY;

export interface StandstillPorts {
  readonly executor: Pick<
    Executor<never, unknown, never, unknown>,
    "appliedUpTo" | "chosenUpTo" | "isDigesting" | "isInCommand" | "isInSlot" | "isPaused"
  >;
  readonly events: Pick<EngineEvents, "onFault" | "onWell">;
  now(): number;
  isCopying(): boolean;
  /** Whether the status already shows why nothing is executed. */
  isExplained(): boolean;
}

export class Standstill {
  readonly #ports: StandstillPorts;
  private slot: Slot = 0;
  /** Since when the slot after `slot` has been waiting. */
  private since = NEVER;
  private isTold = false;

  constructor(ports: StandstillPorts) {
    this.#ports = ports;
  }

  get alarms(): readonly Words[] {
    return this.isTold ? [this.#text] : [];
  }

  /** Call this after every turn, and whenever the executor has run. */
  check(): void {
    const ports = this.#ports;
    const { appliedUpTo, chosenUpTo } = ports.executor;
    const isWaiting = appliedUpTo < chosenUpTo && !ports.isExplained();
    if (!isWaiting || appliedUpTo !== this.slot) {
      if (this.isTold && appliedUpTo !== this.slot)
        ports.events.onWell(say`this ${REPLICA} executes commands again`);
      this.isTold = false;
      this.slot = appliedUpTo;
      this.since = NEVER;
    }
    if (!isWaiting || this.isTold) return;
    const now = ports.now();
    this.since = Math.min(this.since, now);
    if (now < this.since + STANDSTILL_MS) return;
    this.isTold = true;
    ports.events.onFault(this.#text);
  }

  get #text(): Words {
    return say`this ${REPLICA} has executed nothing after slot ${this.slot} for more than ${STANDSTILL_MS / 1000} seconds, so commands and reads wait: ${this.#cause}`;
  }

  get #cause(): string {
    const { executor, isCopying } = this.#ports;
    if (executor.isInCommand) return "a command has not ended";
    if (executor.isInSlot) return "the next slot has many slow commands, and they have not all ended";
    if (executor.isDigesting) return "the state machine is still computing the digest of its state";
    if (isCopying()) return "the state machine is still writing a snapshot";
    return executor.isPaused
      ? "the state is still being saved: check the disk"
      : "the log is still being read: check the disk";
  }
}
