// Copies the rows of any number of databases of objects into any number of new ones, a few at a time.
import { rm, writeFile } from "node:fs/promises";
import { assert } from "../../../base/assert.js";
import type { PlatformSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import {
  decodeProgress,
  encodeProgress,
  NO_PROGRESS,
  stateBytes,
  stateIn,
} from "../../../library/for-products/machines.js";
import type { SqliteDriver } from "../../../sqlite/shared/native/driver.js";
import { CallSessions, dropOutcomes } from "../../machine/call-sessions.js";
import { type Catalog, EMPTY_CATALOG, keepingEarly } from "../../machine/catalog.js";
import type { BackupCaveats } from "../../machine/caveats.js";
import { Draft } from "../../machine/draft.js";
import { shardOf } from "../../machine/ids.js";
import { append } from "../../machine/run/queues.js";
import type { Head } from "../../machine/saved-objects.js";
import { ObjectDatabase } from "../../store/database.js";
import {
  type DeadLetter,
  type Failure,
  isTransientNote,
  type Message,
  type Pin,
  placeOf,
  type Queue,
  queueIn,
  RECEIPT_PREFIX,
  type Receipt,
} from "../../store/message-records.js";
import { decodeEffect, objectOfResult } from "../../store/records.js";
import { ObjectStore } from "../../store/store.js";
import type { Row, Table } from "../../store/table.js";

/** A commit blocks the thread, so it is small. */
const COMMIT_BYTES = 1 << 20;
const TURN_MS = 5;

/** The id of the object that a row belongs to, by table. */
const OWNERS = {
  objects: ({ id }: Row): string => id,
  results: ({ id }: Row): string => objectOfResult(id),
  effects: ({ record }: Row): string => decodeEffect(record).object,
  inboxes: ({ id }: Row): string => id,
  messages: ({ id }: Row): string => queueIn(id),
  notes: ({ record }: Row): string => (stateIn(record) as Failure | DeadLetter | Pin).object,
};

export interface Tools {
  readonly driver: SqliteDriver;
  readonly clock: Clock;
  readonly signal?: PlatformSignal;
}

export class Regrouping {
  /** The newest, with the early migrations of all, because no object may have a later shape than its catalog. */
  catalog: Catalog = EMPTY_CATALOG;
  /** The sum over the sources, so that it grows from one backup to the next. */
  slot = 0;
  /** Set it in `fill` to label the new databases as a backup that is not of one instant. */
  caveats: BackupCaveats | null = null;
  /** The label of the last source that had one. It is not passed on. */
  sourceCaveats: BackupCaveats | null = null;
  /** Set by `addExactly`: the head of the only source. */
  #exactHead: Head | null = null;
  #now = 0;
  #effectCount = 0;
  readonly #tools: Tools;
  readonly #incoming: string;
  readonly #targets: ObjectStore[] = [];
  /**
   * The numbers of the messages that were on their way between shards, and up to which they had arrived. By channel.
   */
  readonly #channels = new Map<string, Queue>();
  readonly #receipts = new Map<string, number>();
  #pausedAt = 0;

  private constructor(tools: Tools, incoming: string) {
    this.#tools = tools;
    this.#incoming = incoming;
  }

  /** Makes a database at each of `paths`, by shard, from what `fill` adds. The files are not synced. */
  static async into(
    paths: readonly string[],
    tools: Tools,
    fill: (rows: Regrouping) => Promise<void>,
  ): Promise<Regrouping> {
    const rows = new Regrouping(tools, `${paths[0]}.incoming`);
    try {
      for (const path of paths) {
        rows.#targets.push(
          new ObjectStore(
            new ObjectDatabase(tools.driver, path, false, { sharers: paths.length }),
            () => 0,
            0,
          ),
        );
        await rows.#pause();
      }
      await fill(rows);
      await rows.#deliverMessages();
      for (const target of rows.#targets) {
        rows.#commit(target);
        await rows.#pause();
      }
      return rows;
    } finally {
      for (const { database } of rows.#targets) database.close();
    }
  }

  /** `state` is the file of a database. */
  add(state: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#add(state, false);
  }

  /** For the only source of a single database. It keeps all that is needed to execute the source's log on the copy. */
  addExactly(state: AsyncIterable<Uint8Array>): Promise<void> {
    assert(this.#targets.length === 1 && this.slot === 0, "an exact copy has one source and one target");
    return this.#add(state, true);
  }

  /** What the replica has saved beside the state, if this is an exact copy. */
  get meta(): Uint8Array | undefined {
    return this.#exactHead?.meta;
  }

  async #add(state: AsyncIterable<Uint8Array>, isExact: boolean): Promise<void> {
    const { driver, signal } = this.#tools;
    await writeFile(this.#incoming, state, { signal });
    const source = new ObjectDatabase(driver, this.#incoming, false, { loadsLater: true });
    try {
      for (const _ of source.load()) if (this.#isTimeToPause) await this.#pause();
      const record = source.head();
      if (record === null) throw new Error("it is empty");
      const head = stateIn(record) as Head;
      const { slot, progress, catalog, effectCount, caveats } = head;
      if (isExact) this.#exactHead = head;
      // They may show the data of objects that have been removed.
      if (head.sessions !== undefined) dropOutcomes(head.sessions);
      if (caveats !== undefined) this.sourceCaveats = caveats;
      this.catalog = merged(this.catalog, catalog);
      this.slot += slot;
      this.#now = Math.max(this.#now, decodeProgress(progress).now);
      this.#effectCount = Math.max(this.#effectCount, effectCount);
      for (const { database } of this.#targets) database.usesAllTables ||= source.usesAllTables;
      for (const table of Object.keys(OWNERS) as (keyof typeof OWNERS)[])
        for (const row of rowsOf(source[table])) if (this.#copy(table, row)) await this.#pause();
      for (const { id, record } of rowsOf(source.channels)) this.#channels.set(id, stateIn(record) as Queue);
    } finally {
      source.close();
    }
    await rm(this.#incoming);
  }

  /** Returns whether it is time for a pause. */
  #copy(table: keyof typeof OWNERS, row: Row): boolean {
    if (table === "notes" && isTransientNote(row.id) && this.#exactHead === null) return false;
    if (table === "notes" && row.id.startsWith(RECEIPT_PREFIX)) {
      const { channel, upTo } = stateIn(row.record) as Receipt;
      this.#receipts.set(channel, upTo);
      return false;
    }
    // The messages of a channel wait where its name belongs, until all receipts are known.
    const target = this.#targetOf(this.#targets.length === 1 ? "" : OWNERS[table](row));
    // An object is packed when it is next changed.
    (table === "objects" ? target.database.objects.rows : target.database[table]).put(row);
    target.digest = (target.digest + row.sum) | 0;
    return this.#afterWrite(target);
  }

  /**
   * The new shards have no channels, so each message that its receiver lacked goes to the end of that one's inbox (O6).
   */
  async #deliverMessages(): Promise<void> {
    for (const [channel, { first, next }] of this.#channels) {
      const holder = this.#targetOf(channel);
      for (let number = first; number < next; number += 1) {
        const place = placeOf(channel, number);
        const record = holder.row("messages", place)?.record;
        assert(record !== undefined, "a channel has no gaps");
        holder.write("messages", place, null);
        if (number <= (this.#receipts.get(channel) ?? 0)) continue;
        const message = stateIn(record) as Message;
        const target = this.#targetOf(message.to);
        const draft = new Draft(target, new CallSessions(), 0);
        append(draft, "inboxes", message.to, { message, record }, 0);
        for (const { table, id, row } of draft.seal()) target.write(table, id, row);
        if (this.#afterWrite(target)) await this.#pause();
      }
    }
  }

  #targetOf(id: string): ObjectStore {
    const target = this.#targets[shardOf(id, this.#targets.length)];
    assert(target !== undefined, "every shard has a database");
    return target;
  }

  /** Returns whether it is time for a pause. */
  #afterWrite(target: ObjectStore): boolean {
    if (target.database.uncommittedBytes >= COMMIT_BYTES) this.#commit(target);
    return this.#isTimeToPause;
  }

  get #isTimeToPause(): boolean {
    return this.#tools.clock.now() - this.#pausedAt >= TURN_MS;
  }

  /** Ballots, batches and the sessions of calls mean nothing in another cluster, so only an exact copy has them. */
  #commit({ database, digest }: ObjectStore): void {
    const { slot, catalog, caveats } = this;
    const progress = encodeProgress({ ...NO_PROGRESS, now: this.#now });
    const head: Head = this.#exactHead ?? {
      slot,
      meta: new Uint8Array(0),
      progress,
      catalog,
      effectCount: this.#effectCount,
      digest,
      ...(caveats && { caveats }),
    };
    database.commit(stateBytes(head), this.#now, () => {});
  }

  async #pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#tools.clock.soon(resolve));
    this.#tools.signal?.throwIfAborted();
    this.#pausedAt = this.#tools.clock.now();
  }
}

function merged(one: Catalog, other: Catalog): Catalog {
  const [newer, older] = other.generation > one.generation ? [other, one] : [one, other];
  return {
    generation: newer.generation,
    sum: newer.sum,
    entries: keepingEarly(newer.entries, older.entries),
  };
}

function* rowsOf(table: Pick<Table, "verifyAfter">): Generator<Row> {
  for (let row = table.verifyAfter(0); row !== null; row = table.verifyAfter(row.position)) yield row;
}
