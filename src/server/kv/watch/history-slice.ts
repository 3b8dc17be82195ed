// Reads a part of the history for a group of watches: whole revisions, and each record once, however many watches there
// are. Rule: nothing is missing, or an error is thrown.
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { readSlice } from "../reads/frozen.js";
import type { Budget } from "../reads/read-scheduler.js";
import { type RecordStore, recordName, StoreCorrupt } from "../records/record-store.js";
import { NO_KEY } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { decodePut, deletedAt, outlinesOf } from "../state/record.js";
import { EventBatch, encodeEvent } from "./event-batch.js";
import type { Audience, WatchGroup } from "./watch-group.js";

/** In the unit of `Budget`: to look at a record, to make an event of it, and for each so many bytes of the event. */
const RECORD_COST = 5;
const EVENT_COST = 30;
const BYTES_PER_COST = 1_000;

/** Holds the records of one step, whatever group it is for. */
const KEPT = new Uint8Array(1_250_000);

interface Concerning {
  readonly key: string;
  readonly kv: KeyValue;
  readonly audiences: readonly Audience[];
}

export interface HistoryPart {
  readonly from: number;
  /** The last revision to read. */
  readonly limit: number;
  /** The state at this revision and later ones can still be read. */
  readonly oldest: number;
}

export class HistorySlice {
  readonly #store: MvccStore;
  readonly #records: RecordStore;
  readonly #group: WatchGroup;
  readonly #part: HistoryPart;
  /** Where to read on. */
  readonly #at: { main: number; sub: number };
  /** The last record that was read. */
  #main: number;
  #sub = 0;
  #bytes = 0;
  /** The revision of the last event. */
  #lastAdded = 0;
  readonly batches = new Map<Audience, EventBatch>();

  constructor(store: MvccStore, records: RecordStore, group: WatchGroup, part: HistoryPart) {
    this.#store = store;
    this.#records = records;
    this.#group = group;
    this.#part = part;
    this.#at = { main: part.from, sub: 0 };
    // What is left of the compacted revision itself may be any of its parts, or none.
    this.#main = Math.max(part.from - 1, part.oldest);
  }

  /** The last revision that is part of the slice, once that is complete. */
  get upTo(): number {
    return this.#main;
  }

  /** Reads on. Returns true if the slice is complete, which may be before the limit. */
  step(budget: Budget): boolean {
    const found: Concerning[] = [];
    let kept = 0;
    // A body is valid only while it is being visited, and previous values cannot be read until the visit is over.
    const keep = (body: Uint8Array): Uint8Array => {
      if (kept + body.length > KEPT.length) return body.slice();
      KEPT.set(body, kept);
      kept += body.length;
      return KEPT.subarray(kept - body.length, kept);
    };
    const isFound = readSlice(this.#store, this.#records, this.#at, (main, sub, body) => {
      if (main > this.#part.limit) return;
      this.#follow(main, sub);
      for (const { key, version } of outlinesOf(body, main, sub)) {
        budget.left -= RECORD_COST;
        const audiences: Audience[] = [];
        this.#group.forEachConcerned(key, version > 0, (audience) => audiences.push(audience));
        if (audiences.length === 0) continue;
        const kv = version > 0 ? decodePut(keep(body), main, sub) : deletedAt(key, main);
        found.push({ key, kv, audiences });
      }
    });
    const { limit } = this.#part;
    if ((!isFound || this.#at.main > limit) && this.#main < limit) throw missing(this.#main, this.#sub + 1);
    for (const one of found) {
      const { modRevision } = one.kv;
      // Previous values can make the events far larger than the records that were read.
      if (this.#bytes >= this.#store.sizes.eventBytes && modRevision > this.#lastAdded) {
        this.#main = modRevision - 1;
        return true;
      }
      this.#add(one, budget);
      this.#lastAdded = modRevision;
    }
    if (this.#main < limit && this.#bytes < this.#store.sizes.eventBytes) return false;
    if (this.#at.main === this.#part.oldest) return !isFound;
    return this.#at.main > this.#main || !this.#continues();
  }

  /** After the compacted one, every revision has a record, and the parts of a revision are numbered. */
  #follow(main: number, sub: number): void {
    const isNext = main === this.#main ? sub === this.#sub + 1 : main === this.#main + 1 && sub === 0;
    if (!isNext && main !== this.#part.oldest) throw missing(this.#main, this.#sub + 1);
    this.#main = main;
    this.#sub = sub;
  }

  /** Whether the last revision has more parts than were read. */
  #continues(): boolean {
    const { main, sub } = this.#at;
    const { overlay } = this.#store;
    return (main >= overlay.first ? overlay.read(main, sub) : this.#records.peek(main, sub)) !== undefined;
  }

  #add({ key, kv, audiences }: Concerning, budget: Budget): void {
    let plain: Uint8Array | null = null;
    let withPrevious: Uint8Array | null = null;
    for (const audience of audiences) {
      let event: Uint8Array;
      if (audience.interest.withPrevious) {
        withPrevious ??= encodeEvent(kv, this.#previous(key, kv));
        event = withPrevious;
      } else {
        plain ??= encodeEvent(kv, undefined);
        event = plain;
      }
      let batch = this.batches.get(audience);
      if (batch === undefined) {
        batch = new EventBatch();
        this.batches.set(audience, batch);
      }
      batch.add(kv.modRevision, event);
    }
    const bytes = (plain?.length ?? 0) + (withPrevious?.length ?? 0);
    this.#bytes += bytes;
    budget.left -= EVENT_COST + Math.floor(bytes / BYTES_PER_COST);
  }

  /**
   * The key before this change; undefined if it did not exist, or that has been compacted. If a transaction has deleted
   * the key and created it again, the deletion has the value before. Valid until the next record is read.
   */
  #previous(key: string, { createRevision, modRevision }: KeyValue): KeyValue | undefined {
    const before = modRevision - 1;
    if (before < this.#part.oldest || createRevision === modRevision) return undefined;
    const { index } = this.#store;
    const id = index.find(key);
    if (id === NO_KEY || !index.isLiveAt(id, before)) return undefined;
    return this.#store.peek(index.foundMain, index.foundSub);
  }
}

function missing(main: number, sub: number): StoreCorrupt {
  return new StoreCorrupt(`${recordName(main, sub)} or the one after it is missing`);
}
