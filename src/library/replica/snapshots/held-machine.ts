// A state machine and where its state is saved: in its own store, or in snapshots that the replica writes.

import { SINCE } from "../../../base/protocol-versions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { DurableState, StateMachine } from "../../machine/machine.js";
import type { Disk } from "../../wal/disk.js";
import type { Clock } from "../ports.js";
import { type CommitPace, STORE_PACE } from "../state/committer.js";
import { WitnessMachine } from "../state/witness-machine.js";
import { WitnessState } from "../state/witness-state.js";
import type { SnapshotFiles } from "./files.js";
import { SnapshottedMachine } from "./snapshotted-machine.js";

export const SNAPSHOT_BYTES = 32 << 20;
/** A snapshot follows a command after a second for each 100 kB of the last snapshot, within these limits. */
const SNAPSHOT_MS = { least: 1000, perByte: 0.01, most: 600_000 };
const WITNESS_MS = 2_000;

export interface HeldMachine<C, R, Q, A> {
  readonly machine: StateMachine<C, R, Q, A>;
  readonly durable: DurableState;
  readonly snapshots: SnapshotFiles;
  /** The state is saved in `snapshots`, not in a store of the machine. */
  readonly isSnapshotted: boolean;
  readonly pace: CommitPace;
  /** The state is being copied, so nothing may be executed. */
  isCopying(): boolean;
  /** Set if this replica is a witness, so that there is no state. */
  readonly witness?: WitnessState;
  /** The next start does not need the log up to this slot. */
  safeUpTo(committedUpTo: Slot): Slot;
}

export interface HoldingOptions {
  readonly clock: Clock;
  readonly disk: Disk;
  /** A snapshot is written after this many bytes of commands. Default: 32 MiB. */
  readonly snapshotBytes?: number | undefined;
  /** `isCopying` has become false. */
  readonly onCopied: () => void;
  /** Called before a snapshot is written. */
  readonly beforeWriting: () => Promise<void>;
  /** The protocol version that the data directory has been raised to. */
  readonly version: () => number;
}

export async function hold<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  snapshots: SnapshotFiles,
  { clock, disk, snapshotBytes = SNAPSHOT_BYTES, onCopied, beforeWriting, version }: HoldingOptions,
): Promise<HeldMachine<C, R, Q, A>> {
  if (machine instanceof WitnessMachine)
    return holdNothing(machine, snapshots, await WitnessState.open(disk));
  const { durable } = machine;
  if (durable !== undefined) {
    const safeUpTo = (slot: Slot) => slot;
    return {
      machine,
      durable,
      snapshots,
      isSnapshotted: false,
      pace: {
        ...STORE_PACE,
        ...durable.commitAfter,
        mostBytes: durable.pauseAboveBytes ?? STORE_PACE.mostBytes,
      },
      isCopying: () => false,
      safeUpTo,
    };
  }
  const own = await SnapshottedMachine.open(machine, snapshots, {
    now: () => clock.now(),
    pause: () => new Promise((resolve) => clock.soon(resolve)),
    onCopied,
    beforeWriting,
  });
  // What is in a snapshot is never executed again, so no later program can change it (C2). But during an upgrade from
  // 0.2.0 or earlier, and until the cluster has recorded its first state, the log must be able to correct the state.
  const savesEarly = (): boolean =>
    version() >= SINCE.firstState && machine.control?.first?.isKnown() !== false;
  const pace: CommitPace = {
    // Larger states are written less often, so that snapshots are at most half of all writes.
    get bytes() {
      return Math.max(snapshotBytes, snapshots.newest?.bytes ?? 0);
    },
    get ms() {
      const { least, perByte, most } = SNAPSHOT_MS;
      return savesEarly() ? Math.min(Math.max(least, perByte * (snapshots.newest?.bytes ?? 0)), most) : most;
    },
    mostBytes: Number.POSITIVE_INFINITY,
    get atClose() {
      return savesEarly();
    },
  };
  return {
    machine: own,
    durable: own,
    snapshots,
    isSnapshotted: true,
    pace,
    isCopying: () => own.isCopying,
    safeUpTo: () => own.secondSlot,
  };
}

/** A witness keeps what a replica with a state may still need: the log, or a snapshot and the log after it. */
function holdNothing<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  snapshots: SnapshotFiles,
  witness: WitnessState,
): HeldMachine<C, R, Q, A> {
  return {
    machine,
    durable: witness,
    snapshots,
    witness,
    isSnapshotted: true,
    pace: { bytes: 0, ms: WITNESS_MS, mostBytes: Number.POSITIVE_INFINITY, atClose: true },
    isCopying: () => false,
    safeUpTo: (slot) => Math.min(slot, Math.max(witness.neededAfter, snapshots.newest?.slot ?? 0)),
  };
}
