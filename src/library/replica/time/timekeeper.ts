// Keeps the time of a state right: gives commands the cluster's clock (T1), reports wrong clocks, and takes the state's
// time back if it is ahead all the same (T2). Rule: that happens only when the operator asks for it, or before the
// first command of a cluster that was restored from a backup, because programs rely on a time that never goes back.

import { sleep } from "../../../base/wait.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { advice, fault, say, type Words } from "../../faults/sentence.js";
import type { StateMachine, TimeControl } from "../../machine/machine.js";
import { isBusy } from "../calls/errors.js";
import type { Questions } from "../calls/questions.js";
import type { Clock, EngineEvents } from "../ports.js";
import { type ClockAlarm, ClusterClock } from "./cluster-clock.js";
import { spanText } from "./span-text.js";

/** No skew of right clocks explains a state's time that is so far ahead of them. */
const FAR_AHEAD_MS = 60_000;
const RETRY_MS = 100;

type Machine = Pick<StateMachine<never, unknown, never, unknown>, "control" | "encode">;

/** A machine whose `encode` has no parameter for the stamp cannot use it. */
export function usesTime(machine: Machine): boolean {
  return machine.control !== undefined || machine.encode.length > 1;
}

export interface TimekeeperPorts {
  readonly self: ReplicaId;
  readonly clock: Clock;
  readonly machine: Machine;
  readonly questions: Questions;
  readonly events: Pick<EngineEvents, "onFault" | "onWell" | "onBroken">;
  readonly peers: { readonly linked: readonly ReplicaId[] };
  /** The time of the backup that this replica has started from; 0 if it has not. */
  readonly backupTime: number;
  /** False if another replica on the same machine reports wrong clocks. */
  readonly reportsClocks: boolean;
  voters(): readonly ReplicaId[];
  propose(command: Uint8Array): Promise<unknown>;
  /** `isReady` may have changed. */
  onChange(): void;
}

export class Timekeeper {
  readonly #ports: TimekeeperPorts;
  readonly #clock: ClusterClock;
  readonly #control: TimeControl | undefined;
  #alarms: readonly ClockAlarm[] = [];
  #isResettingBackup = false;
  #isStopped = false;

  constructor(ports: TimekeeperPorts) {
    const { self, clock, questions, peers, events, machine } = ports;
    this.#ports = ports;
    this.#control = machine.control?.time;
    this.#clock = new ClusterClock({
      self,
      clock,
      questions,
      others: () => ports.voters().filter((voter) => voter !== self),
      isLinked: (peer) => peers.linked.includes(peer),
      stateTime: () => this.#control?.now() ?? 0,
      onCompared: () => this.#check(),
      onBroken: (error) => events.onBroken(error),
    });
  }

  start(): void {
    this.#clock.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#clock.stop();
  }

  /** Call this when the links or the voters have changed. */
  onPeersChanged(): void {
    this.#clock.askAll();
  }

  /** Call this when the state may have changed. */
  onExecuted(): void {
    this.#clock.onExecuted();
  }

  /** Call this before `reset`, and wait until `isReady`. */
  startOver(): void {
    this.#clock.startOver();
  }

  /** In milliseconds since 1970. */
  now(): number {
    return this.#clock.now();
  }

  majorityNow(): number {
    return this.#clock.majorityNow();
  }

  get correctionMs(): number {
    return this.#clock.correctionMs;
  }

  /** Whether a command may get the time that `now` has just returned. */
  get isReady(): boolean {
    return this.#clock.isKnown && !this.#hasTimeOfBadBackup;
  }

  get alarms(): readonly Words[] {
    return this.#alarms.map(({ text }) => text);
  }

  /** As `resetTime` of `EmbeddedReplica` says. Call it when the state here is current and `isReady`. */
  async reset(): Promise<void> {
    const control = this.#control;
    const now = this.now();
    if (control === undefined || control.now() <= now) return;
    await this.#ports.propose(control.reset(control.now(), now));
    this.#check();
  }

  /** How far the time of the state is ahead of the cluster's clock. */
  get #aheadMs(): number {
    return (this.#control?.now() ?? 0) - this.now();
  }

  get #hasTimeOfBadBackup(): boolean {
    const { backupTime } = this.#ports;
    return backupTime !== 0 && backupTime === this.#control?.now() && this.#aheadMs >= FAR_AHEAD_MS;
  }

  #check(): void {
    const { events, reportsClocks, onChange } = this.#ports;
    if (this.#clock.isKnown && this.#hasTimeOfBadBackup && !this.#isResettingBackup)
      this.#resetBackup().catch((error: Error) => events.onBroken(error));
    const alarms = reportsClocks ? [...this.#clock.alarms] : [];
    if (this.isReady && this.#aheadMs >= FAR_AHEAD_MS) alarms.push(timeAhead(this.#aheadMs));
    const before = this.#alarms;
    this.#alarms = alarms;
    for (const { key, text } of alarms) if (!before.some((told) => told.key === key)) events.onFault(text);
    if (before.length > 0 && alarms.length === 0)
      events.onWell("the clocks and the cluster's time agree again");
    onChange();
  }

  /** Every replica may propose it, because a reset names the time that it replaces. */
  async #resetBackup(): Promise<void> {
    const { clock, events } = this.#ports;
    this.#isResettingBackup = true;
    events.onFault(
      `the time of the backup is ${spanText(this.#aheadMs)} ahead of the clocks, and is set back`,
    );
    while (this.#hasTimeOfBadBackup && !this.#isStopped) {
      await this.reset().catch(async (error: unknown) => {
        if (!isBusy(error)) throw error;
        if (!this.#isStopped) await sleep(clock, RETRY_MS);
      });
    }
    this.#isResettingBackup = false;
    if (!this.#isStopped) this.#check();
  }
}

function timeAhead(ms: number): ClockAlarm {
  const text = fault(
    "TIME_AHEAD",
    `the cluster's time is ${spanText(ms)} ahead of its clocks, and stands still until they catch up: `,
    say`if the clocks are right, ${advice("resetTime")}`,
  );
  return { key: "ahead", text };
}
