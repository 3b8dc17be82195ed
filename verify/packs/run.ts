// One run: random writes, reads and commits on the database of one copy of objects, and on a map. It begins without
// packs, as a file of Synod 0.4.0 does, and ends with flipped bits, which must give an error or no wrong answer.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isNoSpace } from "../../src/base/no-space.js";
import { ObjectDatabase } from "../../src/objects/store/database.js";
import { hashOf } from "../../src/objects/store/pack-format.js";
import type { PackSettings } from "../../src/objects/store/packs.js";
import { ObjectStore } from "../../src/objects/store/store.js";
import { type Row, rowOf } from "../../src/objects/store/table.js";
import { failingDriver } from "../../src/sqlite/machines-for-tests.js";
import { Dice } from "../dice.js";
import { injects, trace } from "../search/current-run.js";
import { imageOf, tornCheckpoint, tornLog, writeImage } from "./power-failure.js";

export const SITUATIONS = [
  "a directory is cleaned",
  "the disk is full during cleaning",
  "the disk is full after the commit",
  "a power failure loses a commit that has cleaned",
  "a commit that has cleaned survives a power failure",
  "an object from before the packs is read beside packed ones",
  "the file shrinks",
  "the disk is full while space is reclaimed",
  "a flipped bit is found",
  "a flipped bit of a time is found",
] as const;
type Situation = (typeof SITUATIONS)[number];

const ROUNDS = 60;
const ALL = 10_000;
/** Beside its id and its record. */
const MOST_ROW_BYTES = 14;

type Model = ReadonlyMap<string, Row>;

interface Bit {
  /** The offset of its byte in the file. */
  readonly at: number;
  readonly mask: number;
}

function drawSettings(dice: Dice): PackSettings {
  // With few bits, many objects have the same hash. The high ones choose a table, and the low ones a slot in it.
  const mask = dice.pick([0xffffffff, 0x00ffffff, 0x0000001f, 0x01000003]);
  const towardsTheEnd = dice.pick([0, 0xfff8]);
  return {
    packBytes: dice.pick([1, 60, 300, 4000]),
    directoryBytes: dice.pick([1, 200, 2000, 1 << 20]),
    directoryWeight: dice.pick([0, 20, 500]),
    hashOf: (id, seed) => ((hashOf(id, seed) & mask) | towardsTheEnd) >>> 0,
  };
}

class Run {
  readonly reached = new Set<Situation>();
  readonly #dice: Dice;
  readonly #path: string;
  readonly #settings: PackSettings;
  readonly #ids: readonly string[];
  #store: ObjectStore;
  #closed: ObjectStore | null = null;
  #model = new Map<string, Row>();
  #committed: { readonly number: number; readonly model: Model } = { number: 0, model: new Map() };
  /** How many more statements succeed before one finds the disk full. */
  #statementsLeft = Number.POSITIVE_INFINITY;
  #hasCleaned = false;
  #mostLiveBytes = 0;
  /** Since the packs were last within their bound. The commit after each hardly cleans. */
  #rollbacks = 0;

  constructor(seed: number, path: string) {
    const dice = new Dice(seed);
    this.#dice = dice;
    this.#path = path;
    this.#settings = drawSettings(dice);
    this.#ids = Array.from(
      { length: dice.pick([3, 20, 100]) },
      (_, i) => `t/${dice.pick(["", "ü", "😀"])}${i}`,
    );
    this.#store = this.#open();
  }

  #open(): ObjectStore {
    const driver = failingDriver((sql) => {
      this.#hasCleaned ||= sql.startsWith("DELETE FROM directories");
      this.#statementsLeft -= 1;
      if (this.#statementsLeft === -1)
        throw Object.assign(new Error("the disk is full"), { code: "SQLITE_FULL" });
    });
    const cacheSize = this.#dice.pick([0, 1, 5, 1000]);
    return new ObjectStore(
      new ObjectDatabase(driver, this.#path, false, { packs: this.#settings }),
      () => cacheSize,
      0,
    );
  }

  all(): void {
    const dice = this.#dice;
    const packedFrom = dice.below(5);
    for (let round = 0; round < ROUNDS; round += 1) {
      if (round >= packedFrom) this.#store.database.usesAllTables = true;
      // Cleaning has to get past objects that never change.
      const busy = this.#ids.slice(0, dice.pick([2, 10, ALL]));
      const deletions = dice.pick([0, 0.1, 0.1, 0.9]);
      for (let left = dice.pick([1, 5, 40]); left > 0; left -= 1) this.#step(dice.pick(busy), deletions);
      if (dice.chance(0.2)) this.#reclaim();
      const ending = dice.weighted({ commit: 6, full: 2, power: 2 });
      if (ending === "power" && injects("a power failure")) this.#losePower();
      else if (ending === "full" && injects("a full disk")) this.#commit(dice.below(dice.pick([5, 50])));
      else this.#commit(Number.POSITIVE_INFINITY);
      if (dice.chance(0.2)) this.#compareAll();
    }
    this.#commit(Number.POSITIVE_INFINITY);
    this.#compareAll();
    this.close();
    this.#flipBit((file) => this.#anyBit(file), "a flipped bit is found");
    this.#flipBit((file) => this.#bitOfTime(file), "a flipped bit of a time is found");
  }

  #step(id: string, deletions: number): void {
    const dice = this.#dice;
    if (dice.chance(0.3)) this.#compare(dice.pick(this.#ids));
    // This writes rows to the transaction before the commit.
    if (dice.chance(0.05)) this.#compareLists();
    const length = dice.weighted({ 20: 10, 21: 5, 200: 3, 5000: 0.3 });
    const record = Uint8Array.from({ length: Number(length) }, (_, i) => (i < 8 ? dice.below(256) : i));
    const row = dice.chance(deletions)
      ? null
      : rowOf(id, dice.pick([null, null, null, 0, 5, 2 ** 45]), record);
    trace?.(row === null ? `delete ${id}` : `write ${length} bytes to ${id}`);
    this.#store.write("objects", id, row);
    if (row === null) this.#model.delete(id);
    else this.#model.set(id, row);
  }

  /** The head is the number of the commit. */
  #commit(statements: number, onLogged = (): void => {}): void {
    const number = this.#committed.number + 1;
    trace?.(`commit ${number}`);
    this.#statementsLeft = statements;
    this.#hasCleaned = false;
    try {
      this.#store.database.commit(Uint8Array.of(number), 0, () => {
        this.#committed = { number, model: new Map(this.#model) };
        onLogged();
      });
      if (this.#hasCleaned) this.reached.add("a directory is cleaned");
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      if (this.#committed.number === number) this.reached.add("the disk is full after the commit");
      else if (this.#hasCleaned) this.reached.add("the disk is full during cleaning");
    }
    this.#statementsLeft = Number.POSITIVE_INFINITY;
    this.#checkSize(this.#committed.number !== number);
  }

  /** It must neither save nor lose what is not committed. */
  #reclaim(): void {
    const dice = this.#dice;
    const { database } = this.#store;
    const { size } = statSync(this.#path);
    try {
      for (let steps = 0; database.hasSpaceToReclaim(true); steps += 1) {
        assert.ok(steps < ALL, "reclaiming ends");
        if (dice.chance(0.1)) this.#statementsLeft = dice.below(20);
        database.reclaim(true, () => {});
        this.#statementsLeft = Number.POSITIVE_INFINITY;
      }
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      this.#rollbacks += 1;
      this.reached.add("the disk is full while space is reclaimed");
    }
    this.#statementsLeft = Number.POSITIVE_INFINITY;
    if (statSync(this.#path).size < size) this.reached.add("the file shrinks");
    if (dice.chance(0.7)) return;
    const image = imageOf(this.#path);
    this.close();
    writeImage(this.#path, image);
    this.#store = this.#open();
    this.#model = new Map(this.#committed.model);
    assert.equal(this.#store.database.head()?.[0] ?? 0, this.#committed.number, "the last commit");
    this.#compareAll();
  }

  #losePower(): void {
    const dice = this.#dice;
    // An earlier commit may be only in the log, which this one's sync would have covered.
    this.#commit(Number.POSITIVE_INFINITY);
    const before = this.#committed;
    for (let left = dice.below(20); left > 0; left -= 1) this.#step(dice.pick(this.#ids), 0.2);
    let logged = imageOf(this.#path);
    this.#commit(Number.POSITIVE_INFINITY, () => {
      logged = imageOf(this.#path);
    });
    const isSynced = dice.chance(0.4);
    const image = isSynced ? tornCheckpoint(dice, logged, imageOf(this.#path)) : tornLog(dice, logged);
    this.close();
    writeImage(this.#path, image);
    this.#store = this.#open();
    const [number] = this.#store.database.head() ?? [];
    const isLost = !isSynced && number === before.number;
    if (isLost) this.#committed = before;
    assert.equal(number, this.#committed.number, "the last commit");
    if (this.#hasCleaned)
      this.reached.add(
        isLost
          ? "a power failure loses a commit that has cleaned"
          : "a commit that has cleaned survives a power failure",
      );
    this.#model = new Map(this.#committed.model);
    this.#compareAll();
  }

  #compare(id: string): void {
    assert.deepEqual(plain(this.#store.row("objects", id)), plain(this.#model.get(id) ?? null), id);
  }

  #compareLists(): void {
    const { objects } = this.#store.database;
    assert.deepEqual(objects.ids("", "", ALL).sort(), [...this.#model.keys()].sort());
    const due = [...this.#model.values()].filter((row) => row.due !== null);
    const names = (rows: readonly Pick<Row, "id" | "due">[]) =>
      rows.map(({ id, due }) => `${id} ${due}`).sort();
    assert.deepEqual(names(objects.nextDue(ALL)), names(due));
  }

  #compareAll(): void {
    const { database } = this.#store;
    if (this.#dice.chance(0.5)) this.#store.clearCache();
    for (const id of this.#ids) this.#compare(id);
    this.#compareLists();
    assert.ok(database.scrub(() => false).isEnd);
    if (this.#sum("length(record) > 1", "objects") > 0 && this.#sum("1", "packs") > 0)
      this.reached.add("an object from before the packs is read beside packed ones");
  }

  /** A commit cleans only so much, so the packs may grow while it goes through objects that have not changed. */
  #checkSize(wasRolledBack: boolean): void {
    const { directoryWeight, directoryBytes } = this.#settings;
    let liveBytes = 0;
    for (const { id, record } of this.#committed.model.values())
      liveBytes += 2 * id.length + record.length + MOST_ROW_BYTES;
    this.#mostLiveBytes = Math.max(this.#mostLiveBytes, liveBytes);
    const bytes = this.#sum("length(bytes)", "packs");
    // Cleaning cannot merge tiny directories, so each object may need one of its own.
    const directories = 8 + (directoryBytes < 2000 ? this.#ids.length : 0);
    const most = 2.5 * this.#mostLiveBytes + directories * directoryWeight;
    if (bytes <= most) this.#rollbacks = 0;
    if (wasRolledBack) this.#rollbacks += 1;
    const mostAfterRollbacks = most + this.#rollbacks * this.#mostLiveBytes;
    assert.ok(
      bytes <= mostAfterRollbacks,
      `the packs have ${bytes} bytes, for at most ${this.#mostLiveBytes} in use`,
    );
  }

  #sum(what: string, table: string): number {
    const sql = `SELECT total(${what}) AS sum FROM ${table}`;
    return (this.#store.database.statement(sql).get() as { sum: number }).sum;
  }

  #anyBit(file: Buffer): Bit {
    const dice = this.#dice;
    // Skip the zeros, because most of them are unused space.
    let at = dice.below(file.length);
    while (file[at] === 0) at = dice.below(file.length);
    return { at, mask: 1 << dice.below(8) };
  }

  /** In a pack, the time is right before the record, and its lowest bit tells null from 0. */
  #bitOfTime(file: Buffer): Bit | null {
    const row = this.#model.get(this.#dice.pick(this.#ids));
    const recordAt = row === undefined ? -1 : file.lastIndexOf(row.record);
    return recordAt === -1 ? null : { at: recordAt - 1, mask: 1 };
  }

  /** The database is closed before and after, and its file is whole again. */
  #flipBit(choose: (file: Buffer) => Bit | null, ifFound: Situation): void {
    const image = imageOf(this.#path);
    const file = Buffer.from(image.file);
    const bit = choose(file);
    if (bit === null) return;
    const { at, mask } = bit;
    file[at]! ^= mask;
    writeImage(this.#path, { ...image, file });
    const found = new Map<string, unknown>();
    try {
      this.#store = this.#open();
      for (const id of this.#ids) found.set(id, plain(this.#store.row("objects", id)));
    } catch {
      this.reached.add(ifFound);
    }
    for (const [id, row] of found)
      assert.deepEqual(row, plain(this.#model.get(id) ?? null), `${id}, with a flipped bit at ${at}`);
    this.close();
    writeImage(this.#path, image);
  }

  close(): void {
    if (this.#closed !== this.#store) this.#store.database.close();
    this.#closed = this.#store;
  }
}

function plain(row: Row | null): unknown {
  return row && { id: row.id, due: row.due, sum: row.sum, record: Buffer.from(row.record).toString("hex") };
}

export async function runPacks(seed: number): Promise<{ failure: Error | null; reached: Set<Situation> }> {
  const folder = mkdtempSync(join(tmpdir(), "synod-packs-"));
  const run = new Run(seed, join(folder, "state.db"));
  try {
    run.all();
    return { failure: null, reached: run.reached };
  } catch (error) {
    return { failure: error as Error, reached: run.reached };
  } finally {
    run.close();
    rmSync(folder, { recursive: true });
  }
}
