// The durable side of the page machine: it opens, saves and replaces the state, and turns damage into `StateCorrupt`.
// A state that has been replaced stays open for as long as a snapshot of it is pinned.

import { formatSize } from "../../../base/byte-size.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { noSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import { StateClosed, StateCorrupt } from "../../../library/for-products/errors.js";
import { SQLITE_MAGIC } from "../../../library/for-products/files.js";
import type { DurableState, ScrubStep, StatePlace } from "../../../library/for-products/machines.js";
import { BLOCK_BYTES, released, type Snapshot, Unreadable } from "../../blocks/blocks.js";
import type { Entry } from "../../blocks/changes/entry.js";
import { MalformedEntry } from "../../blocks/changes/patches.js";
import { ChunkReader } from "../../blocks/files/chunk-reader.js";
import { Damaged, type PageDisk, waitingPageDisk } from "../../blocks/files/disk.js";
import type { SharedFile } from "../../blocks/sharing/link.js";
import type { PageSizes } from "../../blocks/sizes.js";
import { LatestTime } from "../../border/latest-time.js";
import { checkContent, type Inspector, importFile } from "./plain-files.js";
import { Generation } from "./saved/generation.js";
import type { Journal } from "./saved/journal.js";
import { DAMAGED_NAME, keptPagesAmong, recover, remainsBefore, setAside } from "./saved/recovery.js";
import { SavedFile } from "./saved/saved-file.js";
import { PageState } from "./state/page-state.js";
import { encodeSnapshot, receiveSnapshot, type SnapshotForm } from "./state/snapshot-format.js";

export interface StoreOptions {
  readonly openDisk: (place: StatePlace) => Promise<PageDisk>;
  readonly sizes: PageSizes;
  readonly inspector: Inspector;
  /** Says how to save the rows of a state whose pages are set aside as `name`. */
  readonly salvageAdvice?: (place: StatePlace, name: string) => string;
  /** Whether the log lacks its first slots. */
  readonly isLogCompacted?: (place: StatePlace) => Promise<boolean>;
}

export class PageStore implements DurableState {
  readonly sizes: PageSizes;
  readonly commitAfter: { readonly bytes: number; readonly ms: number };
  readonly pauseAboveBytes: number;
  readonly time = new LatestTime();
  readonly #options: StoreOptions;
  /** The present state comes last. Empty before `openIn` and after `close`. */
  #states: PageState[] = [];
  /** The files of replaced states, which a restart needs until the present state has been saved. */
  readonly #superseded: Generation[] = [];
  #damaged: PageState | null = null;
  /** The files of a damaged state, which a salvage needs until the present state has been saved. */
  #remains: string[] = [];
  #salvageAdvice: string | undefined;
  /** That advice, for as long as the damaged state may be the last copy. */
  alarms: readonly string[] = [];

  constructor(options: StoreOptions) {
    this.#options = options;
    this.sizes = options.sizes;
    this.commitAfter = { bytes: this.sizes.saveBytes, ms: this.sizes.saveMs };
    this.pauseAboveBytes = this.sizes.mostUnsavedBytes;
  }

  async openIn(place: StatePlace): Promise<void> {
    const { openDisk, salvageAdvice, isLogCompacted } = this.#options;
    const wait = place.waitForDescriptors;
    const bareDisk = await openDisk(place);
    const disk = wait === undefined ? bareDisk : waitingPageDisk(bareDisk, wait);
    const stored = await recover(disk, this.sizes, ({ message }) =>
      place.tell(`${message}. The database has been set aside as ${DAMAGED_NAME} in that folder`),
    );
    try {
      this.#states = [new PageState(stored, 1, this.sizes)];
      this.#remains = await remainsBefore(this.state.saved.generation);
      this.#salvageAdvice = salvageAdvice?.(place, DAMAGED_NAME);
      const kept = this.held().slot === 0 ? keptPagesAmong(await disk.list()) : null;
      // Only a save lets the log be compacted. Until then, unsaved pages are what a kill leaves, and nothing is lost.
      const isLost = kept !== null && (kept === DAMAGED_NAME || (await isLogCompacted?.(place)) === true);
      if (isLost && salvageAdvice !== undefined) this.alarms = [salvageAdvice(place, kept)];
      for (const alarm of this.alarms) place.tell(alarm);
    } catch (error) {
      this.#states = [];
      await stored.saved.generation.close();
      throw error;
    }
  }

  get state(): PageState {
    const state = this.#states.at(-1);
    if (state === undefined) throw new StateClosed("the database is closed");
    return state;
  }

  get disk(): PageDisk {
    return this.state.saved.generation.disk;
  }

  /** The free bytes of the disk that the next save will leave. */
  room(): number {
    const { current, saved, unsavedBytes } = this.state;
    return this.disk.freeBytes() - Math.max(unsavedBytes, current.size - saved.head.summary.size);
  }

  /** Rule 7: the replica takes any other error for a refusal that all replicas share, and would go on. */
  apply(entry: Entry): boolean {
    if (entry.kind === "commit") this.time.note(entry.time);
    try {
      return this.state.apply(entry);
    } catch (error) {
      if (error instanceof MalformedEntry) throw error;
      if (error instanceof Damaged) throw this.#judged(error, this.state);
      throw new StateCorrupt(`an entry cannot be applied: ${messageOf(error)}`, { cause: error });
    }
  }

  /** Throws `StateCorrupt` if the present state is damaged, and `Unreadable` if only this snapshot is affected. */
  readBlock(snapshot: Snapshot, block: number): Uint8Array {
    const state = this.#stateOf(snapshot);
    if (state === undefined) throw released();
    try {
      return state.read(snapshot, block);
    } catch (error) {
      throw this.#judged(error, state);
    }
  }

  release(snapshot: Snapshot): void {
    this.#stateOf(snapshot)?.pins.release(snapshot, "reader");
  }

  share(): SharedFile {
    const state = this.#states.at(-1);
    if (state === undefined) throw released();
    return { path: state.saved.pages.path, memory: state.table.memory };
  }

  #stateOf({ version }: Snapshot): PageState | undefined {
    return this.#states.find(({ current }) => version <= current.version);
  }

  /** Returns the error to throw. Damage in a scratch file or in a replaced state is no reason to give up the state. */
  #judged(error: unknown, state: PageState): unknown {
    if (
      !(error instanceof Damaged) ||
      state !== this.#states.at(-1) ||
      !state.saved.generation.owns(error.file)
    )
      return error;
    this.#damaged = state;
    const advice = this.#salvageAdvice === undefined ? "" : `; ${this.#salvageAdvice}`;
    return new StateCorrupt(error.message + advice, { cause: error });
  }

  held(): { readonly slot: number; readonly meta: Uint8Array } {
    const { slot, meta } = this.state.saved.head;
    return { slot, meta };
  }

  uncommittedBytes(): number {
    return this.#states.at(-1)?.unsavedBytes ?? 0;
  }

  stateBytes(): number {
    return this.#states.at(-1)?.current.size ?? 0;
  }

  /** Whether so much is unsaved that execution may soon pause, and proposals be refused. */
  get isBehind(): boolean {
    return this.uncommittedBytes() > Math.max(this.sizes.saveBytes, this.sizes.mostUnsavedBytes / 4);
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    const { state } = this;
    try {
      await state.save(slot, meta);
    } catch (error) {
      throw this.#judged(error, state);
    }
    if (slot > 0) {
      this.alarms = [];
      for (const name of this.#remains.splice(0)) await this.disk.remove(name);
    }
    for (const generation of this.#superseded.splice(0)) await generation.remove();
    for (const old of this.#states.filter((each) => each !== state && each.pins.isEmpty)) {
      this.#states = this.#states.filter((each) => each !== old);
      // An idle worker may still have the file open, which would keep its space.
      await old.saved.pages.truncate(0).finally(() => old.close());
    }
  }

  /** Not a generator, because the state must be captured now, and released even if the first chunk is never taken. */
  snapshot(form: SnapshotForm = { omitsFreePages: false }): AsyncIterable<Uint8Array> {
    const { state } = this;
    const capture = state.capture();
    const chunks = encodeSnapshot(state, capture, this.sizes, form);
    const end = async (): Promise<IteratorResult<Uint8Array>> => {
      capture.release();
      return chunks.return(undefined);
    };
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      try {
        if (this.#states.length === 0) throw new StateClosed("the database is closed");
        const step = chunks.next();
        if (step.done === true) return end();
        // A reader pauses only when it has enough to write, and free pages give next to nothing.
        if (form.omitsFreePages && step.value.length < BLOCK_BYTES) await state.saved.generation.disk.pause();
        return step;
      } catch (error) {
        capture.release();
        const isEvicted = error instanceof Unreadable && error.reason === "evicted";
        throw isEvicted ? noSpace(error.message, error) : this.#judged(error, state);
      }
    };
    return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
  }

  /** A backup of the other machines on SQLite is a plain file. A running cluster of theirs cannot be joined. */
  restore(chunks: AsyncIterable<Uint8Array>, isBackup: boolean): Promise<void> {
    return ChunkReader.over(chunks, async (reader) => {
      if (isBackup && (await reader.startsWith(SQLITE_MAGIC)))
        await this.importDatabase(reader.stream(), undefined);
      else await this.#replace((saved) => receiveSnapshot(reader, saved, this.sizes));
    });
  }

  async importDatabase(chunks: AsyncIterable<Uint8Array>, migrations: number | undefined): Promise<void> {
    if (migrations !== undefined)
      throw new Error("openDatabase does not count migrations: remove migrations from the restore option");
    await this.#replace(async (saved) => {
      await importFile(chunks, saved, this.sizes, this.#options.inspector);
      return null;
    });
  }

  /** `fill` resolves with the staged pieces. If it rejects, nothing has changed. */
  async #replace(fill: (saved: SavedFile) => Promise<Journal | null>): Promise<void> {
    const generation = new Generation(this.disk, this.state.saved.generation.number + 1);
    try {
      const saved = await SavedFile.open(generation, this.sizes);
      const staged = await fill(saved);
      const old = this.state;
      this.#states.push(new PageState({ saved, staged }, old.current.version + 1, this.sizes));
      this.#superseded.push(old.saved.generation);
      old.retire();
    } catch (error) {
      await generation.remove().finally(() => generation.close());
      throw error;
    }
  }

  async checkSnapshot(chunks: AsyncIterable<Uint8Array>, signal: CancelSignal): Promise<void> {
    // Filling the disk would stop the log too.
    const missing = this.state.current.size + this.sizes.spareBytes - this.room();
    if (missing > 0)
      throw new Error(
        `checking it requires a copy of the database in the data directory: free ${formatSize(missing)} on that disk`,
      );
    return checkContent(chunks, this.disk, this.sizes, this.#options.inspector, signal);
  }

  scrub(isOver: () => boolean): ScrubStep {
    try {
      return this.state.scrub(isOver);
    } catch (error) {
      throw this.#judged(error, this.state);
    }
  }

  /** The replica also calls this after errors that have left the files intact. */
  async condemn(): Promise<void> {
    if (this.#damaged === this.#states.at(-1)) await setAside(this.state.saved.generation);
  }

  async close(): Promise<void> {
    await Promise.all(this.#states.splice(0).map((state) => state.close()));
  }
}
