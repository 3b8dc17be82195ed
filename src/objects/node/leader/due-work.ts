// Works off the rows of a table as they become due, while this node leads. Rule: only a few are in flight, so that any
// backlog weighs on the cluster like one more client.
import type { PlatformSignal } from "../../../base/cancel.js";
import { messageOf } from "../../../base/thrown.js";
import { sleep } from "../../../base/wait.js";
import { isBusy, NoSpace } from "../../../library/for-products/errors.js";
import { Waiters } from "../../../library/for-products/replicas.js";
import type { ObjectStore } from "../../store/store.js";
import { beforeTime, type DuePlace, type DueRow, EARLIEST, NEVER } from "../../store/table.js";
import type { Group } from "../group.js";

/** In each lane. */
const MOST_IN_FLIGHT = 64;
/** Large objects take longer to execute. */
const MOST_BYTES_IN_FLIGHT = 1 << 20;
const PAGE_ROWS = MOST_IN_FLIGHT + 1;
/** The time of day can jump, which no timer notices. */
const LONGEST_WAIT_MS = 1000;
const RETRY_MS = 500;

export interface DueWork {
  readonly table: "objects" | "effects" | "inboxes" | "channels";
  /** When it resolves, the row must be deleted, or have another time. */
  run(id: string): Promise<void>;
  /** Each lane has its own limits, so that rows which take long delay only those of their lane. */
  laneOf?(store: ObjectStore, id: string): string;
}

interface Lane {
  rows: number;
  bytes: number;
  /** Its rows after this place may have been passed over, for lack of room. Null if none was. */
  resumeAt: DuePlace | null;
}

/** Reports what is not just a busy cluster, and waits a little. */
export async function backOff({ replica }: Group, error: unknown, signal: PlatformSignal): Promise<void> {
  if (signal.aborted) return;
  if (!isBusy(error) && !(error instanceof NoSpace))
    replica.report(`cannot run alarms, effects or messages: ${messageOf(error)}`, error);
  await sleep(replica.clock, RETRY_MS, signal);
}

export class DueWorker {
  readonly #group: Group;
  readonly #work: DueWork;
  readonly #signal: PlatformSignal;
  readonly #waiters: Waiters;
  readonly #inFlight = new Set<string>();
  readonly #lanes = new Map<string, Lane>();
  /** Every row up to here was started, or is its lane's to resume. */
  #scanned = EARLIEST;
  /** These rows are no longer in flight, and may be due again at a place that the scan has passed. */
  #ended: string[] = [];

  constructor(group: Group, work: DueWork, signal: PlatformSignal) {
    this.#group = group;
    this.#work = work;
    this.#signal = signal;
    this.#waiters = new Waiters(group.replica.clock);
  }

  /** Resolves when the signal is aborted. */
  async workOff(): Promise<void> {
    const { replica, objects } = this.#group;
    const signal = this.#signal;
    const stopObserving = replica.waiters.observe(() => this.#waiters.wake());
    while (!signal.aborted) {
      try {
        // An effect would run again and again, because such a leader cannot record that it has ended.
        if (!objects.mayLead) {
          await this.#waiters.until(() => objects.mayLead, { signal });
          continue;
        }
        const due = replica.withState(() => this.#startDue(objects.store));
        const hasNews = (): boolean =>
          this.#ended.length > 0 ||
          (due !== NEVER && due <= replica.wallNow()) ||
          (objects.openStore?.database[this.#work.table].newlyDue ?? NEVER) < this.#horizon(due);
        const ms = due === NEVER ? NEVER : Math.min(due - replica.wallNow(), LONGEST_WAIT_MS);
        await this.#waiters.until(hasNews, { at: replica.clock.now() + Math.max(ms, 1), signal });
        // What else ends in this turn is handled with it, and a long scan lets heartbeats through.
        await new Promise<void>((resolve) => replica.clock.soon(resolve));
      } catch (error) {
        await backOff(this.#group, error, signal);
      }
    }
    stopObserving();
  }

  /** A new row is news if it is due before this time. */
  #horizon(nextDue: number): number {
    return this.#isStalled ? Number.NEGATIVE_INFINITY : nextDue;
  }

  /** The only lane is full, so nothing can start. */
  get #isStalled(): boolean {
    const lane = this.#lanes.get("");
    return this.#work.laneOf === undefined && lane !== undefined && !hasRoom(lane);
  }

  /** Returns when to look again, if nothing happens before. */
  #startDue(store: ObjectStore): number {
    const table = store.database[this.#work.table];
    const times = this.#ended.splice(0).map((id) => store.row(this.#work.table, id)?.due ?? NEVER);
    this.#rewind(Math.min(table.newlyDue, ...times));
    table.newlyDue = NEVER;
    const now = this.#group.replica.wallNow();
    let next = NEVER;
    for (const lane of this.#lanes.values()) {
      if (lane.resumeAt !== null && hasRoom(lane))
        next = Math.min(next, this.#resume(store, lane, table.nextDue(PAGE_ROWS, lane.resumeAt), now));
    }
    if (this.#isStalled) return next;
    return Math.min(next, this.#scan(store, table.nextDue(PAGE_ROWS, this.#scanned), now));
  }

  #rewind(due: number): void {
    if (due <= this.#scanned.due) this.#scanned = beforeTime(due);
    for (const lane of this.#lanes.values())
      if (lane.resumeAt !== null && due <= lane.resumeAt.due) lane.resumeAt = beforeTime(due);
  }

  /** Starts the due rows among `rows`, or leaves them to their lanes. */
  #scan(store: ObjectStore, rows: readonly DueRow[], now: number): number {
    for (const row of rows) {
      if (row.due > now) return row.due;
      if (!this.#inFlight.has(row.id)) {
        const lane = this.#laneOf(store, row);
        if (lane.resumeAt === null && hasRoom(lane)) void this.#start(row, lane);
        else if (lane.resumeAt === null || isBefore(this.#scanned, lane.resumeAt))
          lane.resumeAt = this.#scanned;
      }
      this.#scanned = row;
    }
    return rows.length === PAGE_ROWS ? now : NEVER;
  }

  /** Starts those of `rows` that belong to the lane, until it is full again. */
  #resume(store: ObjectStore, lane: Lane, rows: readonly DueRow[], now: number): number {
    for (const row of rows) {
      if (row.due > now) {
        lane.resumeAt = null;
        // The clock may have been set back since the scan has passed this row.
        this.#rewind(row.due);
        return row.due;
      }
      if (!this.#inFlight.has(row.id) && this.#laneOf(store, row) === lane) {
        if (!hasRoom(lane)) return NEVER;
        void this.#start(row, lane);
      }
      lane.resumeAt = row;
    }
    if (rows.length === PAGE_ROWS) return now;
    lane.resumeAt = null;
    return NEVER;
  }

  #laneOf(store: ObjectStore, { id }: DueRow): Lane {
    const name = this.#work.laneOf?.(store, id) ?? "";
    const lane = this.#lanes.get(name) ?? { rows: 0, bytes: 0, resumeAt: null };
    this.#lanes.set(name, lane);
    return lane;
  }

  async #start({ id, bytes }: DueRow, lane: Lane): Promise<void> {
    this.#inFlight.add(id);
    lane.rows += 1;
    lane.bytes += bytes;
    await this.#work.run(id).catch((error: unknown) => backOff(this.#group, error, this.#signal));
    this.#inFlight.delete(id);
    lane.rows -= 1;
    lane.bytes -= bytes;
    this.#ended.push(id);
    this.#waiters.wake();
  }
}

function hasRoom({ rows, bytes }: Lane): boolean {
  return rows < MOST_IN_FLIGHT && bytes < MOST_BYTES_IN_FLIGHT;
}

function isBefore(one: DuePlace, other: DuePlace): boolean {
  return one.due === other.due ? one.position < other.position : one.due < other.due;
}
