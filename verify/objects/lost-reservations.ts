// Finds the alarms and messages whose leader has crashed during their reservation. The next leader cannot know what
// has caused that crash, so it may set such work aside, however innocent it is (O12).
import type { Batch } from "../../src/objects/machine/batch.js";
import { idOf } from "../../src/objects/machine/ids.js";
import { ATTEMPTS_PREFIX } from "../../src/objects/store/message-records.js";
import { describeWork, type Model, type Work } from "./model.js";

interface Reservation {
  readonly leader: string;
  /** The alarms, or else the messages, that its object had then. */
  readonly work: readonly Work[];
}

/** The ids of one leader's batches differ only after the dot. */
function leaderOf(shard: number, batch: string): string {
  return `${shard} ${batch.split(".")[0]}`;
}

export class LostReservations {
  readonly #model: Model;
  /** For each leader, whether its process has crashed. */
  readonly #hasCrashed = new Map<string, () => boolean>();
  /** By shard, while its last batch is a reservation. */
  readonly #open = new Map<number, Reservation>();
  readonly #lost = new Set<string>();

  constructor(model: Model) {
    this.#model = model;
  }

  wasFor(work: Work): boolean {
    return this.#lost.has(describeWork(work));
  }

  /** Call this whenever a leader performs a task for `batch`. */
  onPerformed(shard: number, batch: string, hasCrashed: () => boolean): void {
    this.#hasCrashed.set(leaderOf(shard, batch), hasCrashed);
  }

  /** Call this when `batch` is first applied. */
  onApplied(shard: number, batch: Batch): void {
    const leader = leaderOf(shard, batch.id);
    const open = this.#open.get(shard);
    if (open !== undefined && open.leader !== leader && this.#hasCrashed.get(open.leader)?.() === true)
      for (const work of open.work) this.#lost.add(describeWork(work));
    this.#open.delete(shard);
    if (!batch.isReservation) return;
    const isNoted = ({ type, key, kind }: Work): boolean =>
      batch.writes.some(({ id }) => id === `${ATTEMPTS_PREFIX}${idOf(type, key)} ${kind}`);
    this.#open.set(shard, { leader, work: this.#model.pending.filter(isNoted) });
  }
}
