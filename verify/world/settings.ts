// The settings of a run's cluster. Each feature is drawn on its own, so that every combination comes up.
import { PREVIOUS_VERSION, PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import type { Dice } from "../dice.js";

const SIZES = [1, 2, 3, 3, 3, 3, 5];
/** Just longer than a slice of the executor, so that a slot pauses after each of its commands. */
const SLOW_COMMAND_MS = 5.5;

export interface Settings {
  /** How many members form the cluster. */
  readonly size: number;
  /** Otherwise the first members are listed, and an operator adds later ones. */
  readonly discovers: boolean;
  readonly replaceAfterMs: number | undefined;
  readonly witness: string | undefined;
  /** The protocol versions that machines know before and after they are upgraded. */
  readonly versions: readonly [number, number];
  readonly hasUsers: boolean;
  readonly hasUserLimits: boolean;
  /** 0 turns these off. */
  readonly quotaBytes: number;
  readonly backupMs: number;
  readonly retentionMs: number;
  readonly leaderLeaseMs: number;
  readonly hasPriorities: boolean;
  /** How long each command takes on a sound machine. */
  readonly commandMs: number;
  /** Otherwise the clocks of the machines drift, and show different times of day. */
  readonly hasExactClocks?: boolean;
}

export function drawSettings(dice: Dice): Settings {
  const size = dice.choose("size", SIZES);
  const discovers = dice.decide("discovers", 0.7);
  const either = (choice: string, chance: number, values: readonly number[]): number =>
    dice.decide(choice, chance) ? dice.pick(values) : 0;
  return {
    size,
    discovers,
    replaceAfterMs: discovers && dice.decide("replacesAbsent", 0.2) ? 3000 : undefined,
    witness: size >= 3 && dice.decide("hasWitness", 0.25) ? nameOf(dice.below(size)) : undefined,
    versions: [dice.decide("isUpgraded", 0.35) ? PREVIOUS_VERSION : PROTOCOL_VERSION, PROTOCOL_VERSION],
    hasUsers: dice.decide("hasUsers", 0.5),
    hasUserLimits: dice.decide("hasUserLimits", 0.3),
    quotaBytes: either("hasQuota", 0.5, [5000, 15_000, 40_000]),
    backupMs: either("hasBackups", 0.5, [2000, 4000]),
    retentionMs: either("hasRetention", 0.5, [1000, 3000]),
    leaderLeaseMs: either("hasLeaderLease", 0.4, [300, 1000]),
    hasPriorities: dice.decide("hasPriorities", 0.4),
    commandMs: dice.fork("execution").decide("hasSlowExecution", 0.2) ? SLOW_COMMAND_MS : 0,
  };
}

export function nameOf(index: number): string {
  return String.fromCharCode("a".charCodeAt(0) + index);
}
