// Copies the rows of any number of databases of objects into any number of new ones, a few at a time.
import { rm, writeFile } from "node:fs/promises";
import { assert } from "../../../base/assert.js";
import type { Clock } from "../../../base/clock.js";
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import { decodeProgress, encodeProgress, NO_PROGRESS } from "../../../library/machine/progress.js";
import type { SqliteDriver } from "../../../sqlite/driver.js";
import { type Catalog, EMPTY_CATALOG } from "../../machine/catalog.js";
import type { BackupCaveats } from "../../machine/caveats.js";
import { shardOf } from "../../machine/ids.js";
import type { Head } from "../../machine/saved-objects.js";
import { ObjectDatabase } from "../../store/database.js";
import { effectIn, objectOfResult } from "../../store/records.js";
import type { Row } from "../../store/table.js";

/** A commit blocks the thread, so it is small. */
const COMMIT_BYTES = 1 << 20;
const TURN_MS = 5;

/** The id of the object that a row belongs to, by table. */
const OWNERS = {
  objects: ({ id }: Row): string => id,
  results: ({ id }: Row): string => objectOfResult(id),
  effects: ({ record }: Row): string => effectIn(record).object,
};

export interface Tools {
  readonly driver: SqliteDriver;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

interface Target {
  readonly database: ObjectDatabase;
  digest: number;
}

export class Regrouping {
  /** The newest, because no object may have a later shape than its catalog. */
  catalog: Catalog = EMPTY_CATALOG;
  /** The sum over the sources, so that it grows from one backup to the next. */
  slot = 0;
  /** Set it in `fill` to label the new databases as a backup that is not of one instant. */
  caveats: BackupCaveats | null = null;
  /** The label of the last source that had one. It is not passed on. */
  sourceCaveats: BackupCaveats | null = null;
  #now = 0;
  #effectCount = 0;
  readonly #tools: Tools;
  readonly #incoming: string;
  readonly #targets: Target[] = [];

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
        rows.#targets.push({
          database: new ObjectDatabase(tools.driver, path, false, paths.length),
          digest: 0,
        });
        await rows.#pause();
      }
      await fill(rows);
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
  async add(state: AsyncIterable<Uint8Array>): Promise<void> {
    const { driver, signal } = this.#tools;
    await writeFile(this.#incoming, state, { signal });
    const source = new ObjectDatabase(driver, this.#incoming, false);
    try {
      const record = source.head();
      if (record === null) throw new Error("it is empty");
      const { slot, progress, catalog, effectCount, caveats } = stateIn(record) as Head;
      if (caveats !== undefined) this.sourceCaveats = caveats;
      if (catalog.generation > this.catalog.generation) this.catalog = catalog;
      this.slot += slot;
      this.#now = Math.max(this.#now, decodeProgress(progress).now);
      this.#effectCount = Math.max(this.#effectCount, effectCount);
      for (const table of ["objects", "results", "effects"] as const) await this.#copy(source, table);
    } finally {
      source.close();
    }
    await rm(this.#incoming);
  }

  async #copy(source: ObjectDatabase, table: keyof typeof OWNERS): Promise<void> {
    const { clock } = this.#tools;
    let pausedAt = clock.now();
    for (
      let row = source[table].verifyAfter(0);
      row !== null;
      row = source[table].verifyAfter(row.position)
    ) {
      const target = this.#targets[shardOf(OWNERS[table](row), this.#targets.length)];
      assert(target !== undefined, "every shard has a database");
      target.database[table].put(row);
      target.digest = (target.digest + row.sum) | 0;
      if (target.database.uncommittedBytes >= COMMIT_BYTES) this.#commit(target);
      if (clock.now() - pausedAt < TURN_MS) continue;
      await this.#pause();
      pausedAt = clock.now();
    }
  }

  /** Ballots and the sessions of routed calls mean nothing in another cluster, so they are left out. */
  #commit({ database, digest }: Target): void {
    const { slot, catalog, caveats } = this;
    const progress = encodeProgress({ ...NO_PROGRESS, now: this.#now });
    const head: Head = {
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
  }
}
