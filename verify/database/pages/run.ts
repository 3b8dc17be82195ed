// One run of the pages without SQL: writers that take no lock, slow readers and backups on all replicas, under all
// faults. The model is one array of bytes for each id.

import assert from "node:assert/strict";
import { isNoSpace } from "../../../src/base/no-space.js";
import {
  BLOCK_BYTES,
  type BlockSource,
  FIRST_ID,
  type Snapshot,
  type StateId,
  Unreadable,
} from "../../../src/database/blocks/blocks.js";
import { Overlay, type Piece } from "../../../src/database/blocks/changes/overlay.js";
import { ScratchFile } from "../../../src/database/blocks/files/scratch-file.js";
import { isRetired, readShared } from "../../../src/database/blocks/sharing/shared-table.js";
import type { Outcome } from "../../../src/database/replica/pages/proposing/commit.js";
import { StateClosed, StateCorrupt } from "../../../src/library/machine/machine.js";
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import type { PageLife } from "../../../test/support/page-cluster.js";
import { type Dice, streamOf } from "../../dice.js";
import { trace } from "../../search/current-run.js";
import { drawShape, SHAPE_SITUATIONS } from "../cluster-shape.js";
import { FAULT_SITUATIONS, Faults } from "../faults.js";
import {
  checkLog,
  contentOf,
  fileAtRest,
  MACHINE_SITUATIONS,
  restoredFrom,
  untilMended,
  watchMachine,
} from "../machine-checks.js";
import { tinySizes } from "../tiny-sizes.js";
import { DatabaseCluster } from "../world/cluster.js";
import { assertSame, editAtRandom } from "./edits.js";

export const PAGE_SITUATIONS = [
  ...SHAPE_SITUATIONS,
  ...FAULT_SITUATIONS,
  ...MACHINE_SITUATIONS,
  "the outcome of a commit is unknown",
  "a transaction finds no room",
  "a transaction commits on a full disk",
  "a reader is ended for lack of room",
  "a reader outlives an installed snapshot",
  "a backup with pieces is restored",
] as const;

type Situation = (typeof PAGE_SITUATIONS)[number];
type Act = (life: PageLife) => Promise<unknown>;

const FAULTS = 6;

export class PagesRun {
  readonly reached = new Set<Situation>();
  readonly #reach = (situation: Situation): void => void this.reached.add(situation);
  readonly #dice: Dice;
  readonly #world: DatabaseCluster;
  readonly #faults: Faults;
  /** Even after an import, a new member has the empty file until it has caught up. */
  readonly #contents = new Map<StateId, Uint8Array>([[FIRST_ID, new Uint8Array(0)]]);
  readonly #firstContent: Uint8Array;
  readonly #outcomes = new Map<StateId, Outcome["kind"]>();
  #isOver = false;

  constructor(seed: number) {
    this.#dice = streamOf(seed, "workload");
    const shape = drawShape(this.#dice.fork("shape"), () => ({ bytes: this.#drawFile() }), this.#reach);
    this.#firstContent = shape.imported?.bytes ?? new Uint8Array(0);
    this.#world = new DatabaseCluster({
      ...shape,
      dice: streamOf(seed, "cluster"),
      sizes: tinySizes(this.#dice.fork("sizes")),
      launch: (process) => {
        const life = process.runReplica();
        watchMachine(this.#world, life, this.#reach);
        return life;
      },
    });
    this.#faults = new Faults(this.#world, this.#dice.fork("faults"), this.#reach);
  }

  run(): Promise<void> {
    const write: Act = (life) => this.#write(life);
    const read: Act = (life) => this.#read(life);
    const acts = [write, write, read, read, read, (life: PageLife) => this.#backUp(life)];
    const work = async (): Promise<void> => {
      this.#contents.set(this.#world.firstId, this.#firstContent);
      this.#useScratchFile();
      await Promise.all([this.#disturb(), ...acts.map((act) => this.#repeat(act))]);
      await this.#checkAtRest();
    };
    return this.#world.run(work, () => this.#faults.whileForming());
  }

  /** An import sets two bytes of SQLite's header to 1, so the file has that value there already. */
  #drawFile(): Uint8Array {
    const length = 512 * (1 + this.#dice.below(80));
    return Uint8Array.from({ length }, () => this.#dice.below(256)).fill(1, 18, 20);
  }

  #useScratchFile(): void {
    const file = new ScratchFile(this.#world.life(1).pages, this.#world.sizes);
    let model: Uint8Array = new Uint8Array(0);
    for (let i = 0; i < 20; i += 1) model = editAtRandom(this.#dice, file, model);
    file.close();
  }

  async #disturb(): Promise<void> {
    for (let i = 0; i < FAULTS; i += 1) {
      await this.#world.sleep(this.#dice.below(800));
      await this.#faults.some();
    }
    this.#isOver = true;
  }

  async #repeat(act: Act): Promise<void> {
    for (; !this.#isOver; await this.#world.sleep(this.#dice.pick([1, 1, 20, 150]))) {
      const { serving } = this.#world;
      if (serving.length === 0) continue;
      const life = this.#dice.pick(serving);
      await Promise.race([life.ended, act(life).catch((error: unknown) => this.#excuse(life, error))]);
    }
  }

  /** Throws unless a fault explains the error. */
  #excuse({ id, replica, process }: PageLife, error: unknown): void {
    const reason = error instanceof Unreadable ? error.reason : null;
    if (reason === "evicted") this.#reach("a reader is ended for lack of room");
    if (isBusy(error) || !process.isAlive) return;
    if ((isNoSpace(error) || reason === "evicted") && this.#faults.hasFilledDisk) return;
    if ((error instanceof StateCorrupt || reason === "damaged") && this.#world.damaged.has(id)) return;
    if ((error instanceof StateClosed || reason === "released") && !replica.isOpen) return;
    throw error;
  }

  /** Reads as the main thread does, or as a worker. */
  #sourceOf({ pages, machine }: PageLife): BlockSource {
    if (this.#dice.chance(0.5)) return pages;
    const { memory } = pages.share();
    const file = machine.durable.state.saved.pages;
    const buffer = new Uint8Array(BLOCK_BYTES);
    return {
      readBlock: (snapshot, block) =>
        !isRetired(memory) && readShared(memory, file, snapshot, block, buffer)
          ? buffer
          : pages.readBlock(snapshot, block),
    };
  }

  /** Resolves with null if the edits have changed nothing. */
  async #write(life: PageLife): Promise<Outcome | null> {
    const base = life.pages.pin();
    const overlay = new Overlay(this.#sourceOf(life), base, life.pages, this.#world.sizes);
    try {
      let content = this.#contents.get(base.id)!;
      do content = this.#transact(life, overlay, content);
      while (this.#dice.chance(0.4));
      return await this.#commit(life, overlay, content);
    } finally {
      overlay.close();
      life.pages.release(base);
    }
  }

  /** A transaction that fails half-way must leave the earlier ones in its overlay intact. */
  #transact(life: PageLife, overlay: Overlay, before: Uint8Array): Uint8Array {
    try {
      const after = editAtRandom(this.#dice, overlay, before);
      if (this.#dice.chance(0.15)) return before;
      overlay.commit();
      return after;
    } catch (error) {
      this.#excuse(life, error);
      return before;
    } finally {
      overlay.rollback();
    }
  }

  async #commit(life: PageLife, overlay: Overlay, content: Uint8Array): Promise<Outcome | null> {
    const changes = overlay.seal();
    if (changes === null) {
      assertSame(content, this.#contents.get(overlay.base.id)!, "losesNothing: a change has given no entry");
      return null;
    }
    const id = this.#dice.hex(8);
    this.#contents.set(id, content);
    const gone = new AbortController();
    const nextPiece = async (): Promise<Piece> => {
      await this.#world.sleep(this.#dice.pick([0, 0, 3, 40]));
      if (!this.#isOver && this.#dice.chance(0.03)) gone.abort();
      return overlay.nextPiece();
    };
    const isFull = life.replica.lackOfSpace !== null;
    const outcome = await life.pages.commit({ changes, id, tables: null, nextPiece, signal: gone.signal });
    trace?.(`replica ${life.id} commits ${id} on ${overlay.base.id}: ${outcome.kind}`);
    this.#outcomes.set(id, outcome.kind);
    if (outcome.kind === "refused" && outcome.error !== gone.signal.reason) throw outcome.error;
    if (outcome.kind === "unknown") this.#reach("the outcome of a commit is unknown");
    if (outcome.kind === "noRoom") this.#reach("a transaction finds no room");
    if (outcome.kind === "applied" && isFull) this.#reach("a transaction commits on a full disk");
    return outcome;
  }

  async #read(life: PageLife): Promise<void> {
    const snapshot = life.pages.pin();
    const { state } = life.machine.durable;
    try {
      do {
        await this.#world.sleep(this.#dice.pick([0, 2, 50, 600]));
        this.#checkContent(this.#sourceOf(life), snapshot);
        if (state !== life.machine.durable.state) this.#reach("a reader outlives an installed snapshot");
      } while (!this.#isOver && this.#dice.chance(0.7));
    } finally {
      life.pages.release(snapshot);
    }
  }

  #checkContent(source: BlockSource, snapshot: Snapshot): void {
    const expected = this.#contents.get(snapshot.id)!;
    assertSame(contentOf(source, snapshot), expected, `keepsSnapshots: ${snapshot.id} has wrong bytes`);
  }

  async #backUp({ machine }: PageLife): Promise<void> {
    const digest = machine.digest();
    const restored = await restoredFrom(this.#world, this.#slowly(machine.snapshot()));
    assert.equal(restored.digest(), digest, "keepsSnapshots: a backup has another digest");
    const { state } = restored.durable;
    this.#checkContent(restored.durable, state.pin("reader"));
    if (state.summary.staged !== null) this.#reach("a backup with pieces is restored");
    await this.#world.sleep(this.#dice.below(1000));
  }

  async *#slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      await this.#world.sleep(this.#dice.pick([0, 5, 60]));
      const split = this.#dice.below(chunk.length);
      yield chunk.subarray(0, split);
      yield chunk.subarray(split);
    }
  }

  async #checkAtRest(): Promise<void> {
    const world = this.#world;
    await untilMended(world, this.#reach);
    let outcome: Outcome | null = null;
    while (outcome === null) outcome = await this.#write(this.#dice.pick(world.serving));
    assert.equal(outcome.kind, "applied", `recovers: a lone writer's outcome is ${outcome.kind}`);
    await untilMended(world, this.#reach);
    const states = checkLog(world, this.#reach);
    for (const [id, kind] of this.#outcomes)
      if (kind !== "unknown")
        assert.equal(states.includes(id), kind === "applied", `tellsOutcome: ${id} was called ${kind}`);
    for (const life of world.serving)
      assertSame(
        fileAtRest(world, life),
        this.#contents.get(states.at(-1)!)!,
        `savesAll: the file of replica ${life.id}`,
      );
  }
}
