// Shadow recovery (1): every now and then, a copy of a replica's disk goes through a power failure and a start, which
// must find everything that was promised and acknowledged. The run itself is not affected: the disk is a copy, and
// random choices come from a separate generator.

import type { Random } from "../../../src/base/random.js";
import { SnapshotFiles } from "../../../src/library/replica/snapshots/files.js";
import { SnapshotDamaged } from "../../../src/library/replica/snapshots/format.js";
import { recoveredState } from "../../../src/library/replica/startup/replay.js";
import { WitnessState } from "../../../src/library/replica/state/witness-state.js";
import { DataDirectory } from "../../../src/library/wal/identity.js";
import type { MemoryDisk } from "../../../src/library/wal/memory-disk.js";
import { Wal } from "../../../src/library/wal/wal.js";
import type { WalClock } from "../../../src/library/wal/wal-options.js";
import type { ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import { streamOf } from "../../dice.js";
import { flipValue } from "./disk-damage.js";
import { type Ghost, InvariantBroken } from "./ghost.js";
import { learnsOnlyChosen } from "./invariants.js";
import { checkRecovered } from "./recovery-watch.js";

/** What a replica would find when it starts after a crash. */
export interface CrashImage {
  readonly id: ReplicaId;
  readonly clusterId: string;
  readonly disk: MemoryDisk;
  /** How many written sectors were lost. */
  readonly lost: number;
  /** According to the store, if there is one. */
  readonly executedUpTo: Slot;
  /** The state is kept in snapshot files. */
  readonly isVolatile: boolean;
  /** The replica is a witness, which has no state (W1). */
  readonly isWitness: boolean;
  /** A fault has damaged data on the disk. */
  readonly isDamaged: boolean;
}

/** A shadow exists only for its recovery, during which no time passes. */
const STANDING_CLOCK: WalClock = {
  now: () => 0,
  at: () => null,
  cancel: () => {},
  soon: () => {},
};
const READ_BYTES = 1 << 20;
/** Size of the segment that a new life begins: the shadow writes only its first batch. */
const LEAST_SEGMENT = 2048;

/** Recovers from `image` with the code of a real start, and checks the result. Rejects with `InvariantBroken`. */
export async function recoverShadow(ghost: Ghost, image: CrashImage): Promise<void> {
  const { id, isDamaged } = image;
  try {
    const { recovered, incarnation } = await recover(ghost, image);
    checkRecovered(ghost, id, recovered, incarnation, isDamaged);
  } catch (error) {
    const { message } = error as Error;
    const broken =
      error instanceof InvariantBroken ? message : `staysUp: replica ${id} does not start: ${message}`;
    throw new InvariantBroken(`${broken}, if its power fails now`, { cause: error });
  }
}

async function recover(ghost: Ghost, { id, clusterId, disk, ...image }: CrashImage) {
  const directory = await DataDirectory.open(disk, {
    clusterId,
    replica: id,
    randomHex: () => "0".repeat(32),
    // A newer release may be installed.
    knownVersion: Number.POSITIVE_INFINITY,
  });
  const executedUpTo = await heldUpTo(disk, image);
  const { wal, recovered } = await Wal.open(disk, {
    segmentBytes: LEAST_SEGMENT,
    appliedUpTo: executedUpTo,
    clock: STANDING_CLOCK,
    onSynced: () => {},
    onFailed: () => {},
  });
  await checkShown(ghost, id, wal, recovered.compactedUpTo, executedUpTo);
  let appliedUpTo = executedUpTo;
  // The slots that a start would execute again.
  while (appliedUpTo < recovered.chosenUpTo) {
    const entries = await wal.readChosen(appliedUpTo + 1, READ_BYTES);
    for (const entry of entries) learnsOnlyChosen(ghost, id, entry);
    if (entries.length === 0) break;
    appliedUpTo = Math.min(entries.at(-1)!.slot, recovered.chosenUpTo);
  }
  const { incarnation } = directory.identity;
  return { recovered: recoveredState(recovered, appliedUpTo), incarnation };
}

/** The slot up to which the start needs no log. */
async function heldUpTo(
  disk: MemoryDisk,
  { isWitness, isVolatile, executedUpTo }: Pick<CrashImage, "isWitness" | "isVolatile" | "executedUpTo">,
): Promise<Slot> {
  if (isWitness) return (await WitnessState.open(disk)).held().slot;
  return isVolatile ? snapshotSlot(disk) : executedUpTo;
}

/** For executed slots, the log serves the chosen values to other replicas (L5, F3). */
async function checkShown(ghost: Ghost, id: ReplicaId, wal: Wal, from: Slot, upTo: Slot): Promise<void> {
  for (let slot = from + 1; slot <= upTo;) {
    const entries = await wal.readChosen(slot, READ_BYTES);
    for (const entry of entries) learnsOnlyChosen(ghost, id, entry);
    slot = Math.max(slot + 1, (entries.at(-1)?.slot ?? 0) + 1);
  }
}

/** The slot of the newest intact snapshot, as a start would find it. */
async function snapshotSlot(disk: MemoryDisk): Promise<Slot> {
  const files = await SnapshotFiles.open(disk);
  for (let info = files.newest; info !== null; info = files.newest) {
    try {
      await files.verify(info);
      return info.slot;
    } catch (error) {
      if (!(error instanceof SnapshotDamaged)) throw error;
      await files.setAside(info);
    }
  }
  return 0;
}

/**
 * Events between two shadow recoveries. There are more of them early in a run, because a cluster forms only once, and
 * recovering a small log is cheap.
 */
const FEWEST = 50;
const MOST = 15_000;
/**
 * If nothing is at stake, it waits up to this many events for a replica with unsynced writes; with this chance, for one
 * that is starting.
 */
const MOST_POSTPONED = 2000;
const STARTING_CHANCE = 0.5;
/** Most shadows per run with a damaged vote, and most after an installed snapshot. */
const MOST_HURT = 8;
const MOST_INSTALLED = 8;
/**
 * How long to wait after an installation. By then the log has a watermark above the snapshot, which must not make any
 * vote below it count as chosen (F3).
 */
const INSTALLED_EVENTS = 400;

interface ShadowedHost {
  readonly isUp: boolean;
  /** Null while the replica starts. */
  readonly core: unknown;
  readonly disk: { readonly unsynced: { readonly isEmpty: boolean } };
  crashImage(random: Random): CrashImage | null;
}

export interface ShadowedWorld {
  readonly ghost: Ghost;
  readonly hosts: ReadonlyMap<ReplicaId, ShadowedHost>;
  readonly queue: { readonly events: number };
  reach(what: string): void;
}

export class ShadowRecoveries {
  readonly #world: ShadowedWorld;
  readonly #hosts: readonly ShadowedHost[];
  readonly #random: Random;
  /** The next one is due at this number of events. */
  #next: number;
  #wantsStart: boolean;
  /** How many shadows had a vote damaged. */
  #hurt: number;
  /**
   * Replicas that have installed a snapshot, with the event at which to look at them; and how many installations there
   * were.
   */
  readonly #installed: { readonly id: ReplicaId; readonly at: number }[];
  #installations: number;

  constructor(world: ShadowedWorld, seed: number) {
    this.#world = world;
    this.#hosts = [...world.hosts.values()];
    this.#random = streamOf(seed, "shadow recoveries");
    this.#next = FEWEST;
    this.#wantsStart = false;
    this.#hurt = 0;
    this.#installed = [];
    this.#installations = 0;
  }

  /** The disk to recover now, or null. To be called between two events. */
  due(): CrashImage | null {
    const hurt = this.#hurtVote();
    if (hurt !== null) return hurt;
    const installed = this.#afterInstallation();
    if (installed !== null) return installed;
    const { events } = this.#world.queue;
    if (events < this.#next) return null;
    let candidates = this.#hosts.filter(
      ({ isUp, core, disk }) => isUp && !disk.unsynced.isEmpty && (core === null || !this.#wantsStart),
    );
    if (candidates.length === 0) {
      if (events < this.#next + MOST_POSTPONED) return null;
      candidates = this.#hosts.filter(({ isUp }) => isUp);
      if (candidates.length === 0) return null;
    }
    const image = candidates[this.#random.below(candidates.length)]!.crashImage(this.#random);
    if (image === null) return null;
    this.#next = events + Math.min(MOST, Math.max(FEWEST, events));
    this.#wantsStart = this.#random.next() < STARTING_CHANCE;
    return image;
  }

  /** After a second vote in a slot, damage to the newest vote must not make the older one count (F9). */
  #hurtVote(): CrashImage | null {
    const { ghost, hosts } = this.#world;
    const again = ghost.castAgain;
    if (again === null || this.#hurt >= MOST_HURT) return null;
    ghost.castAgain = null;
    const host = hosts.get(again.id);
    const image = host?.isUp === true ? host.crashImage(this.#random) : null;
    if (image === null || !flipValue(image.disk, again.value, this.#random)) return null;
    this.#hurt += 1;
    this.#world.reach("shadow recovery of a damaged vote");
    return { ...image, isDamaged: true };
  }

  #afterInstallation(): CrashImage | null {
    const { ghost, hosts, queue } = this.#world;
    if (ghost.installed !== null) {
      if (this.#installations < MOST_INSTALLED) {
        this.#installed.push({ id: ghost.installed, at: queue.events + INSTALLED_EVENTS });
      }
      this.#installations += 1;
      ghost.installed = null;
    }
    if (this.#installed.length === 0 || queue.events < this.#installed[0]!.at) return null;
    const host = hosts.get(this.#installed.shift()!.id);
    return host?.isUp === true ? host.crashImage(this.#random) : null;
  }

  async recover(image: CrashImage): Promise<void> {
    await recoverShadow(this.#world.ghost, image);
    this.#world.reach(image.lost > 0 ? "shadow recovery of lost writes" : "shadow recovery of a whole disk");
  }
}
