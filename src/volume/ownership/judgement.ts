// The one judgement of whether this machine can own the volume, and whether it can serve clients (M18). Alarms,
// `/readyz`, takeovers, switchovers and handovers all follow from it.
import { formatSize } from "../../base/byte-size.js";
import type { Reason } from "../../library/for-products/admin.js";
import type { MachineProblems, Settings } from "./ports.js";

export interface Facts extends MachineProblems {
  readonly freeBytes: number;
  /** Whether `--volume` leads elsewhere than to the mount of the present term. */
  readonly hasMoved: boolean;
  /** The path that the volume had recorded when the command failed to touch it here, or null (M19). */
  readonly missedPath: string | null;
  /** The address of one of the command's ports at which another program listens, or null. */
  readonly takenPort: string | null;
  readonly isBeingRemoved: boolean;
  /** Whether another supervisor has just said that it is the owner, and this one has read where to reach it. */
  readonly knowsOwner: boolean;
}

export interface Judgement {
  readonly againstOwning: readonly Reason[];
  /** Those of them that concern a command which is running. The others concern only its next start. */
  readonly againstKeeping: readonly Reason[];
  readonly againstServing: readonly Reason[];
  /** Whether the cluster can count on it to take the volume. */
  readonly isFit: boolean;
  /** Whether it may be handed the volume unasked. That takes a margin, or it would soon hand the volume back. */
  readonly isWillingSuccessor: boolean;
}

export const TOUCH_ADVICE =
  "correct --volume, or if the program only opens its files late, let its start script run ls on the volume";

export function judge(
  facts: Facts,
  { sizes, volumePath, neverOwns }: Pick<Settings, "sizes" | "volumePath" | "neverOwns">,
): Judgement {
  const { freeBytes, missedPath, takenPort } = facts;
  // During a failover no machine reaches an owner, and a load balancer must not drop them all.
  const againstServing = reasonsIn({ relay: facts.knowsOwner && facts.relay });
  // The operator has chosen this, so it is no reason for an alarm (M24).
  if (neverOwns)
    return { againstOwning: [], againstKeeping: [], againstServing, isFit: false, isWillingSuccessor: false };
  const againstKeeping = reasonsIn({
    littleDisk:
      freeBytes < sizes.reservedBytes &&
      `the disk with the data directory has less than ${formatSize(sizes.reservedBytes)} left, so files cannot grow here: free some space`,
    moved: facts.hasMoved && `${volumePath} no longer leads to the mount, so the volume is being remounted`,
    besideVolume:
      missedPath !== null &&
      `the command has answered clients without using ${volumePath}, although it has used ${missedPath} before: ${TOUCH_ADVICE}, and restart this supervisor`,
    removed: facts.isBeingRemoved && "this replica is being removed",
  });
  const againstStarting = reasonsIn({
    cannotRun: facts.cannotRun,
    cannotMount: facts.cannotMount,
    stuck: facts.stuck,
    portTaken:
      takenPort !== null &&
      `another process listens at ${takenPort}, so the command could not start here: stop that process, or give the command another port`,
  });
  const againstOwning = [...againstKeeping, ...againstStarting];
  const isFit = againstOwning.length === 0;
  const isWillingSuccessor = isFit && freeBytes >= 2 * sizes.reservedBytes;
  return { againstOwning, againstKeeping, againstServing, isFit, isWillingSuccessor };
}

function reasonsIn(texts: Readonly<Record<string, string | false | null>>): Reason[] {
  return Object.entries(texts).flatMap(([kind, text]) => (text ? [{ kind, text }] : []));
}
