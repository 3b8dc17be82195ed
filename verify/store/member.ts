// One store on lmdb, used as a replica uses it: it executes the log, and between two commands it begins whatever may
// run beside them. Rule: one commit at a time, and neither commands nor commits during an install.

import assert from "node:assert/strict";
import { basename } from "node:path";
import { StateClosed } from "../../src/library/machine/machine.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { decodeHead } from "../../src/server/kv/persistence/head.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { injects, trace } from "../search/current-run.js";
import { drawStoreSizes } from "../sizes.js";
import { Life, META } from "./life.js";
import { Readers } from "./readers.js";
import { type Scene, SLOTS } from "./scene.js";

/** Begun before each compaction. */
const BACKUPS = 3;

export class Member {
  readonly #scene: Scene;
  readonly #directory: string;
  #life!: Life;
  #commit: Promise<void> | null = null;
  #commits = 0;
  #isDefragmenting = false;

  constructor(scene: Scene, directory: string) {
    this.#scene = scene;
    this.#directory = directory;
  }

  async run(peer: Member): Promise<void> {
    const scene = this.#scene;
    const commitEvery = 2 + scene.random.below(30);
    await this.#open();
    try {
      while (this.#life.slot < SLOTS && scene.failure === null) {
        await this.#life.execute();
        trace?.(`store ${basename(this.#directory)} has executed slot ${this.#life.slot}`);
        if (scene.oneIn(commitEvery)) this.#beginCommit();
        if (scene.oneIn(10)) this.#beginRead();
        if (scene.oneIn(10)) this.#life.machine.scrub(() => scene.oneIn(20));
        if (scene.oneIn(30) && injects("a defragmentation")) this.#beginDefragmenting();
        if (scene.oneIn(3)) await scene.pause();
        // Otherwise the commands would be over before lmdb has written much.
        if (scene.oneIn(20)) await this.#commit;
        if (scene.oneIn(25) && injects("an install")) await this.#install(peer);
        if (scene.oneIn(100) && injects("a restart")) await this.#reopen();
      }
      if (scene.failure === null) await this.#reopen();
    } finally {
      await this.#commit;
      await this.#life.close();
    }
  }

  /** Each life has other sizes, because what one has written must not depend on them. */
  async #open(): Promise<void> {
    const scene = this.#scene;
    const sizes = drawStoreSizes(scene.random);
    const records = await LmdbRecordStore.open(this.#directory, undefined, undefined, undefined, sizes);
    records.yieldToLoop = () => scene.pause();
    records.rest = () => scene.pause();
    const commit = records.commit.bind(records);
    records.commit = (batch) => commit(batch).then(() => this.#beforeCompactor());
    records.mayPack = () => this.#life.slot >= scene.upgradeSlot;
    try {
      this.#life = await Life.of(scene, await KvMachine.open(records, sizes));
    } catch (error) {
      await records.close();
      throw error;
    }
    const head = records.head();
    if (head !== undefined && decodeHead(head).checkpoint.chunks > 0)
      scene.reached.add("a store opens from a checkpoint");
  }

  async #reopen(): Promise<void> {
    await this.#commit;
    const before = this.#life;
    await before.close();
    await this.#open();
    assert.equal(this.#life.slot, before.machine.held().slot, "the store opens at its last commit");
    if (this.#life.slot < before.slot) this.#scene.reached.add("a store opens without its last commands");
    await this.#scene.begin("after reopening", new Readers(this.#scene, this.#life).everything());
  }

  #beginCommit(): void {
    if (this.#commit !== null) return;
    const life = this.#life;
    this.#commit = this.#scene.begin("a commit", life.machine.commit(life.slot, META)).then(() => {
      this.#commit = null;
      this.#commits += 1;
    });
  }

  /** The compactor begins when the store hears of its commit. Snapshots get a head start, so that it overtakes them. */
  async #beforeCompactor(): Promise<void> {
    const scene = this.#scene;
    if (!this.#life.machine.hasUnsavedCompaction) return;
    for (let backups = 0; backups < BACKUPS; backups += 1) {
      void scene.begin("a backup", this.#backUp(this.#life));
      for (let pauses = scene.random.below(20); pauses > 0; pauses -= 1) await scene.pause();
    }
  }

  /** Like an install at the peer, but in memory, which is cheap enough to be done often. */
  async #backUp(source: Life): Promise<void> {
    const scene = this.#scene;
    const copy = await Life.of(
      scene,
      await KvMachine.open(new MemoryRecordStore(), drawStoreSizes(scene.random)),
    );
    if (source.canSend && (await copy.install(source))) await new Readers(scene, copy).everything();
    await copy.close();
  }

  /** Fetches the peer's state while the peer goes on, unless the peer is behind. */
  async #install(peer: Member): Promise<void> {
    await this.#commit;
    const life = this.#life;
    const source: Life | undefined = peer.#life;
    if (!source?.canSend || source.slot < life.slot) return;
    const installed = life.install(source);
    // Other lists are mostly over by the time that the state is replaced.
    this.#beginRead(() => installed);
    if (!(await installed)) return;
    const hasIndex = life.slot >= this.#scene.upgradeSlot;
    this.#scene.reached.add(
      hasIndex ? "a snapshot with an index is installed" : "a snapshot of records is installed",
    );
    this.#beginCommit();
    await this.#scene.begin("after an install", new Readers(this.#scene, life).everything());
  }

  /** Resolves with false if closing has ended the task. */
  async #unlessClosed(task: Promise<void>): Promise<boolean> {
    const life = this.#life;
    try {
      await task;
      return true;
    } catch (error) {
      if (error instanceof StateClosed && life.isClosed) return false;
      throw error;
    }
  }

  /** With `dawdle`, it is a list, which waits for that after each piece. */
  #beginRead(dawdle?: () => Promise<unknown>): void {
    const kinds = ["range", "list", "whole", "watch"] as const;
    const kind = dawdle === undefined ? kinds[this.#scene.random.below(kinds.length)]! : "list";
    void this.#scene.begin(
      `a read (${kind})`,
      this.#unlessClosed(new Readers(this.#scene, this.#life, dawdle)[kind]()),
    );
  }

  #beginDefragmenting(): void {
    if (this.#isDefragmenting) return;
    this.#isDefragmenting = true;
    const { reached } = this.#scene;
    const life = this.#life;
    const commits = this.#commits;
    const installs = life.installs;
    const done = this.#unlessClosed(life.machine.defragment()).then((isComplete) => {
      this.#isDefragmenting = false;
      if (!isComplete) reached.add("a defragmentation is interrupted");
      if (isComplete && this.#commits > commits + 1) reached.add("a defragmentation outlasts a commit");
      if (isComplete && life.installs > installs + 1) reached.add("a defragmentation outlasts an install");
    });
    void this.#scene.begin("a defragmentation", done);
  }
}
