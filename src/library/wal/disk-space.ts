// What a replica does when its disk is full (D3, F29). This is not a failed write: nothing in a file that could not be
// created has been promised to anyone.
import { lacksDescriptors, NO_DESCRIPTORS } from "../../base/no-descriptors.js";
import { alarmOfLimit, isNoSpace, noSpace } from "../../base/no-space.js";
import { DescriptorWait } from "./descriptor-wait.js";
import type { Disk } from "./disk.js";
import { writeZeros } from "./zeros.js";

export const RESERVE_NAME = "reserve";
/** An incomplete reserve of version 1. */
const OLD_NAME = "reserve.new";
export const RESERVE_NAMES: readonly string[] = [RESERVE_NAME, OLD_NAME];

/** For `allocate`: opening the data directory. There is no reserve yet. */
export const DATA_DIRECTORY = "the data directory";

/** How long to wait between attempts. */
const AGAIN_MS = 1000;
/** How long the alarm about a snapshot stays. Nobody may need another one, so nothing tells us when there is space. */
const SNAPSHOT_ALARM_MS = 60_000;

const NO_SPACE_TO_OPEN =
  "the disk is full (no space to open the data directory): the start goes on as soon as you free some";
const QUORUM_FULL =
  "the disks of too many voters are full, so the cluster accepts no commands that add data: free disk space there, or " +
  "delete data and compact";
const NO_SPACE_FOR_SNAPSHOT =
  "not enough disk space to send or receive a snapshot: free some; it is tried again while the snapshot is needed";

export interface SpaceClock {
  now(): number;
  at(at: number, task: () => void): unknown;
  cancel(handle: unknown): void;
}

/** Who is told. */
export interface SpaceEvents {
  onFault(text: string): void;
  /** What a fault was about is over. */
  onWell(text: string): void;
  /** The reserve could not be written or deleted, for another reason than lack of space. */
  onBroken(error: Error): void;
}

const NOBODY: SpaceEvents = { onFault: () => {}, onWell: () => {}, onBroken: () => {} };

/** What the status of a replica shows of its `DiskSpace`. */
export type SpaceStatus = Pick<DiskSpace, "isFull" | "waitsForDescriptors" | "alarms" | "counters">;

/** Before anything has been written. */
export const UNTOUCHED_SPACE: SpaceStatus = {
  isFull: false,
  waitsForDescriptors: false,
  alarms: [],
  counters: { fullDisks: 0, droppedForRoom: 0 },
};

/**
 * Knows whether the disk is full, keeps a reserve, and decides who may still write:
 * - The log, the state and other files of a member wait until there is space, and may use up the reserve (`allocate`).
 * - Snapshots for and from other replicas never get the reserve. They are given up and tried again later.
 * - Commands that add data are refused (`refusal`).
 *
 * Once something has found no space, the disk counts as full until everything has some and the reserve is complete.
 */
export class DiskSpace {
  /** This wait shares the alarms and the end of the wait for space, but it refuses no commands. */
  readonly descriptors: DescriptorWait;
  readonly #clock: SpaceClock;
  readonly #events: SpaceEvents;
  /** Where the reserve is; null if there is none. */
  #disk: Disk | null = null;
  #reserveBytes = 0;
  /** The current operation on the reserve. Only one runs at a time. */
  #step = Promise.resolve(true);
  /** What had no space first; empty unless the disk is full. */
  #fullFor = "";
  /** What the operator is told about that. */
  #alarm = "";
  /** Everything that has no space at the moment. */
  readonly #lacking = new Set<string>();
  /** Those who are waiting for the next attempt. */
  readonly #waiting: (() => void)[] = [];
  #timer: unknown = null;
  #isClosed = false;
  #isQuorumFull = false;
  #snapshotFailedAt = Number.NEGATIVE_INFINITY;
  #snapshotAlarm = NO_SPACE_FOR_SNAPSHOT;
  #watcher: (isFull: boolean) => void = () => {};
  #timesFull = 0;
  /** How many forwarded commands a leader has dropped. */
  droppedCommands = 0;

  constructor(clock: SpaceClock, events: SpaceEvents = NOBODY) {
    this.#clock = clock;
    this.#events = events;
    this.descriptors = new DescriptorWait(clock, events);
  }

  get isFull(): boolean {
    return this.#fullFor !== "";
  }

  get waitsForDescriptors(): boolean {
    return this.descriptors.isWaiting;
  }

  /** True once the replica has begun to stop. From then on, tasks fail instead of waiting for space or descriptors. */
  get hasEndedWaiting(): boolean {
    return this.#isClosed;
  }

  /** Whether the replicas with free disk space are too few for a quorum. */
  get isQuorumFull(): boolean {
    return this.#isQuorumFull;
  }

  /** What the operator should know. */
  get alarms(): readonly string[] {
    const alarms: string[] = [];
    if (this.isFull) alarms.push(this.#alarm);
    if (this.#isQuorumFull) alarms.push(QUORUM_FULL);
    if (this.#clock.now() < this.#snapshotFailedAt + SNAPSHOT_ALARM_MS) alarms.push(this.#snapshotAlarm);
    if (this.waitsForDescriptors && !alarms.includes(NO_DESCRIPTORS)) alarms.push(NO_DESCRIPTORS);
    return alarms;
  }

  get counters(): Record<string, number> {
    return { fullDisks: this.#timesFull, droppedForRoom: this.droppedCommands };
  }

  /** Why commands that add data are refused; null if they are not. */
  get refusal(): string | null {
    return this.isFull || this.#isQuorumFull ? this.alarms[0]! : null;
  }

  /** Tells `watcher` if the disk is full, and from now on when that changes. */
  watch(watcher: (isFull: boolean) => void): void {
    this.#watcher = watcher;
    if (this.isFull) watcher(true);
  }

  setQuorumFull(isFull: boolean): void {
    this.#isQuorumFull = isFull;
    if (isFull) this.#events.onFault(QUORUM_FULL);
    else this.#events.onWell("enough voters have free disk space again");
  }

  /**
   * Runs `attempt` until there is enough space for `what`. When `attempt` fails, it must leave nothing behind. Rejects
   * for any other error, and for lack of space once waiting has ended.
   */
  async allocate<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        const made = await attempt();
        this.has(what);
        return made;
      } catch (error) {
        if (!isNoSpace(error) || !(await this.lacks(what, error))) throw error;
      }
    }
  }

  /**
   * Call this when there was no space for `what`. Resolves with true when it is time to try again: immediately if a
   * reserve could be deleted, otherwise later. Resolves with false if waiting has ended.
   */
  async lacks(what: string, error?: unknown): Promise<boolean> {
    this.#lacking.add(what);
    this.#becomeFull(what, alarmOfLimit(error) ?? alarmFor(what));
    if (await this.#serialized(() => this.#deleteReserve())) return true;
    if (this.#isClosed) return false;
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
    return true;
  }

  /** There was space for `what`, or it is no longer needed. */
  has(what: string): void {
    this.#lacking.delete(what);
  }

  /** The data directory is open. What an earlier run left of the reserve can be used from now on. */
  opened(disk: Disk, reserveBytes: number): void {
    this.#disk = disk;
    this.#reserveBytes = reserveBytes;
    if (this.#fullFor === DATA_DIRECTORY) this.#endFull();
  }

  /** Creates the reserve, or what is missing of it. */
  async fillReserve(): Promise<void> {
    if (!this.isFull && !(await this.#serialized(() => this.#createReserve())))
      this.#becomeFull("the reserve");
  }

  #becomeFull(what: string, alarm = alarmFor(what)): void {
    if (this.isFull || this.#isClosed) return;
    this.#fullFor = what;
    this.#alarm = alarm;
    this.#timesFull += 1;
    this.#events.onFault(alarm);
    this.#watcher(true);
    this.#tryAgainLater();
  }

  #endFull(): void {
    this.#fullFor = "";
    this.#watcher(false);
    this.#events.onWell("the disk has free space again");
  }

  #tryAgainLater(): void {
    if (this.#timer !== null || this.#isClosed) return;
    this.#timer = this.#clock.at(this.#clock.now() + AGAIN_MS, () => {
      this.#timer = null;
      if (this.isFull) void this.#tryAgain();
    });
  }

  /** Whether a write needs space. Of two to the same file, one may still wait after the other has found some. */
  get #isNeeded(): boolean {
    return this.#lacking.size > 0 || this.#waiting.length > 0;
  }

  /** Those who are waiting come before the reserve. */
  async #tryAgain(): Promise<void> {
    if (this.#isNeeded) this.#wake();
    else if (await this.#serialized(() => this.#createReserve())) this.#endFull();
    if (this.isFull) this.#tryAgainLater();
  }

  #wake(): void {
    for (const goOn of this.#waiting.splice(0)) goOn();
  }

  #serialized(step: () => Promise<boolean>): Promise<boolean> {
    this.#step = this.#step.then(step).catch((error: Error) => {
      // Only a stop ends the wait for a descriptor. The next start completes the reserve.
      if (!lacksDescriptors(error)) this.#events.onBroken(error);
      return false;
    });
    return this.#step;
  }

  /** Returns false if there is none. */
  async #deleteReserve(): Promise<boolean> {
    const disk = this.#disk;
    if (disk === null) return false;
    const names = (await disk.list()).filter((name) => RESERVE_NAMES.includes(name));
    for (const name of names) await disk.remove(name);
    // Some file systems free the space only after this.
    if (names.length > 0) await disk.syncDirectory();
    return names.length > 0;
  }

  /** Returns false if there is not enough space, or if something more important needs it. */
  async #createReserve(): Promise<boolean> {
    const disk = this.#disk;
    const goesOn = () => !this.#isNeeded && !this.#isClosed;
    if (disk === null || !goesOn()) return goesOn();
    try {
      const names = await disk.list();
      if (names.includes(OLD_NAME)) await disk.remove(OLD_NAME);
      const file = await disk.open(RESERVE_NAME, !names.includes(RESERVE_NAME));
      try {
        const missing = this.#reserveBytes - (await file.size());
        // On a full disk, this is tried every second, and writing in vain would slow down the log.
        if (missing > ((await disk.freeBytes?.()) ?? missing)) throw noSpace("the reserve does not fit");
        if (missing > 0) await writeZeros(file, this.#reserveBytes, { goesOn });
      } finally {
        await file.close();
      }
      await disk.syncDirectory();
      return goesOn();
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      await this.#deleteReserve();
      return false;
    }
  }

  /** Whether a snapshot for or from another replica may be begun. */
  get allowsSnapshots(): boolean {
    return !this.isFull && this.#clock.now() >= this.#snapshotFailedAt + AGAIN_MS;
  }

  /** Call this before each part of a snapshot is written. Throws if something more important needs the space. */
  checkSnapshot(): void {
    if (this.isFull) throw noSpace("the log or the state needs the disk space of the snapshot");
  }

  /** `chunks` of a snapshot, each with `checkSnapshot`. Not a generator: if never begun, it would not end `chunks`. */
  checked(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const source = chunks[Symbol.asyncIterator]();
    const next = async () => {
      this.checkSnapshot();
      return source.next();
    };
    const end = async () => (await source.return?.()) ?? { done: true as const, value: undefined };
    return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
  }

  /** There was not enough space for a snapshot, and nothing is left of it. */
  snapshotFailed(error?: unknown): void {
    const alarm = alarmOfLimit(error) ?? NO_SPACE_FOR_SNAPSHOT;
    if (!this.alarms.includes(alarm)) this.#events.onFault(alarm);
    this.#snapshotAlarm = alarm;
    this.#snapshotFailedAt = this.#clock.now();
  }

  /** Ends all waiting. Whoever waits tries once more, and fails if there is still no space. */
  endWaiting(): void {
    this.#isClosed = true;
    this.descriptors.end();
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#wake();
  }

  /** Resolves when no operation on the reserve is in progress. */
  async close(): Promise<void> {
    this.endWaiting();
    await this.#step;
  }
}

function alarmFor(what: string): string {
  if (what === DATA_DIRECTORY) return NO_SPACE_TO_OPEN;
  return (
    `the disk is full (no space for ${what}), so commands that add data are refused: free disk space, or ` +
    "delete data and compact"
  );
}
