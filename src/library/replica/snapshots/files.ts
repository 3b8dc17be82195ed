// The snapshot files of a replica, each with the state after one slot (A5, L4; docs/internals/format.md).
// Rule: a file gets the name of a snapshot only when all of it is durable, and a damaged file is never used again.
import { assert } from "../../../base/assert.js";
import { concatBytes } from "../../../base/bytes.js";
import { isNoSpace } from "../../../base/no-space.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Disk, DiskFile } from "../../wal/disk.js";
import { readPart } from "../../wal/unreadable.js";
import { StateNotHeld } from "../state/committer.js";
import {
  checkFirstSector,
  encodeFirstSector,
  type FirstSector,
  framesOf,
  isSame,
  META,
  payloadOf,
  SnapshotDamaged,
  type SnapshotInfo,
  wholeSector,
} from "./format.js";
import { readFirst } from "./heads.js";
import { Incoming } from "./incoming-snapshot.js";
import { DAMAGED, NAME, NEW, PART, snapshotName } from "./names.js";
import type { SplitFile } from "./split-file.js";
import { SteppedFile, writeFrames } from "./writer.js";

/** How many damaged files are kept, and how many intact ones of a machine whose only durable state they are. */
const KEPT = 2;
/** So many times its length are enough for a snapshot, the store that is made of it, and the log meanwhile. */
const ROOMY = 4;

/** A file that can be used. */
interface Held {
  readonly first: FirstSector;
  /** The file keeps its name until these are done. An open file can still be read after that. */
  readonly opening: Set<Promise<DiskFile>>;
  /** This process has written it or read it completely. */
  isChecked: boolean;
}

export class SnapshotFiles {
  readonly #disk: Disk;
  readonly #held = new Map<Slot, Held>();
  #isWriting = false;
  #isReceiving = false;
  /** A snapshot that has arrived as a split file. It can be loaded once, and is offered to nobody. */
  #split: { readonly info: SnapshotInfo; readonly file: SplitFile } | null = null;
  /** The machine has had no room beside a whole file, whatever the disk says of its free space. */
  #wasTight = false;
  /** Resolves after the last change of names. */
  #renamed: Promise<unknown> = Promise.resolve();
  /** The files that this process has set aside because they were damaged. */
  readonly damaged: string[] = [];
  /** Whether another replica is fetching the snapshot of a slot. `removeOld` keeps it then. */
  isFetched: (slot: Slot) => boolean;

  private constructor(disk: Disk) {
    this.#disk = disk;
    this.isFetched = () => false;
  }

  /**
   * Finds the snapshots on disk, and deletes unfinished files. Throws `DataDirectoryError` if a newer version wrote a
   * file; nothing has been changed then.
   */
  static async open(disk: Disk): Promise<SnapshotFiles> {
    const files = new SnapshotFiles(disk);
    const names = await disk.list();
    const bad: string[] = [];
    for (const name of names.filter((name) => NAME.test(name))) {
      const first = await readFirst(disk, name);
      if (first === null || snapshotName(first.slot) !== name) bad.push(name);
      else files.#held.set(first.slot, { first, opening: new Set(), isChecked: false });
    }
    for (const name of bad) await files.#renameDamaged(name);
    for (const name of names) {
      if (NEW.test(name) || PART.test(name)) await disk.remove(name);
    }
    // The process that renamed a file may have died before the name was durable. The log is about to rely on it.
    await disk.syncDirectory();
    await files.#removeOldDamaged();
    return files;
  }

  /** In ascending order of slots. */
  get all(): readonly SnapshotInfo[] {
    return [...this.#held.values()].map(({ first }) => infoOf(first)).sort((a, b) => a.slot - b.slot);
  }

  get newest(): SnapshotInfo | null {
    // Called with every sync of the log, so it does not sort.
    let newest: FirstSector | null = null;
    for (const { first } of this.#held.values()) {
      if (newest === null || first.slot > newest.slot) newest = first;
    }
    return newest === null ? null : infoOf(newest);
  }

  /** Writes a snapshot, which is durable when this resolves. One at a time. */
  async write(slot: Slot, meta: Uint8Array, chunks: AsyncIterable<Uint8Array>): Promise<SnapshotInfo> {
    assert(!this.#isWriting, "one snapshot is written at a time");
    assert(Number.isSafeInteger(slot) && slot > 0, "a snapshot has a slot from 1");
    this.#isWriting = true;
    const name = `${snapshotName(slot)}.new`;
    const source = chunks[Symbol.asyncIterator]();
    try {
      // Left by a write that failed.
      for (const left of (await this.#disk.list()).filter((left) => NEW.test(left))) {
        await this.#disk.remove(left);
      }
      const each = { [Symbol.asyncIterator]: () => source };
      const first = await this.#writeFile(name, slot, meta, each);
      await this.#place(name, first);
      return infoOf(first);
    } catch (error) {
      // The source holds on to the state of that moment until it is told to stop, even if it was never read.
      await source.return?.();
      const isLeft = isNoSpace(error) || error instanceof StateNotHeld;
      if (isLeft && (await this.#disk.list()).includes(name)) await this.#disk.remove(name);
      throw error;
    } finally {
      this.#isWriting = false;
    }
  }

  async #writeFile(
    name: string,
    slot: Slot,
    meta: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<FirstSector> {
    const stepped = new SteppedFile(await this.#disk.open(name, true));
    try {
      const { bytes, frames, sum } = await writeFrames(stepped, meta, chunks);
      const first = wholeSector({ slot, bytes, sum }, frames);
      await stepped.write(0, encodeFirstSector(first));
      await stepped.sync();
      return first;
    } finally {
      await stepped.close();
    }
  }

  /** Gives a complete file its name. It replaces a file of the same slot. */
  #place(from: string, first: FirstSector): Promise<void> {
    return this.#serialized(async () => {
      await this.#letGo(first.slot);
      await this.#disk.rename(from, snapshotName(first.slot));
      await this.#disk.syncDirectory();
      this.#held.set(first.slot, { first, opening: new Set(), isChecked: true });
    });
  }

  /** Names are changed one after the other. */
  #serialized(step: () => Promise<void>): Promise<void> {
    const done = this.#renamed.then(step);
    this.#renamed = Promise.allSettled([done]);
    return done;
  }

  /** Resolves when the name of the file can be changed. */
  async #letGo(slot: Slot): Promise<void> {
    const held = this.#held.get(slot);
    this.#held.delete(slot);
    if (held !== undefined) await Promise.allSettled(held.opening);
  }

  /**
   * Checks a snapshot and opens it to restore it. Throws `SnapshotDamaged`, and so does `chunks` if the file is damaged
   * later.
   */
  async load(info: SnapshotInfo): Promise<{ meta: Uint8Array; chunks: AsyncIterable<Uint8Array> }> {
    const split = this.#split !== null && isSame(this.#split.info, info) ? this.#split.file : null;
    // A machine could already use what it gets before the damaged frame.
    if (split === null && !this.isChecked(info)) await this.verify(info);
    const meta: Uint8Array[] = [];
    for await (const frame of split === null ? this.#frames(info) : framesOf(split, info, true)) {
      if (frame.kind !== META) break;
      meta.push(payloadOf(frame));
    }
    return { meta: concatBytes(meta), chunks: split === null ? this.#chunks(info) : consume(split, info) };
  }

  async *#chunks(info: SnapshotInfo): AsyncGenerator<Uint8Array> {
    for await (const frame of this.#frames(info)) {
      if (frame.kind !== META) yield payloadOf(frame);
    }
  }

  /** Whether this process has written the file or read it completely. */
  isChecked(info: SnapshotInfo): boolean {
    return this.#heldAs(info)?.isChecked === true;
  }

  /** Reads and checks the whole file, as long as `goesOn`, asked after each frame. Throws `SnapshotDamaged`. */
  async verify(info: SnapshotInfo, goesOn?: () => Promise<boolean>): Promise<void> {
    const held = this.#heldAs(info);
    for await (const _ of this.#frames(info, false)) if (goesOn !== undefined && !(await goesOn())) return;
    if (held !== null) held.isChecked = true;
  }

  /**
   * Does the same, and sets a damaged file aside. Resolves with what is wrong or why the file cannot be read, or null
   * if it is intact or no longer there.
   */
  async check(info: SnapshotInfo, goesOn?: () => Promise<boolean>): Promise<Error | null> {
    const held = this.#heldAs(info);
    // Another file may replace it meanwhile.
    const isHeld = () => held !== null && this.#held.get(info.slot) === held;
    try {
      // The disk space of a removed file is free only after the file is closed.
      await this.verify(info, async () => (goesOn === undefined || (await goesOn())) && isHeld());
      return null;
    } catch (error) {
      const isThere = error instanceof SnapshotDamaged ? await this.#setAside(held) : isHeld();
      return isThere ? (error as Error) : null;
    }
  }

  async *#frames(info: SnapshotInfo, areKept = true) {
    const first = this.#heldAs(info)?.first;
    const file = await this.#open(info);
    try {
      await checkFirstSector(file, first!);
      yield* framesOf(file, info, areKept);
    } finally {
      await file.close();
    }
  }

  /** Raw bytes for another replica, which checks them. Fewer than `length` at the end, or before a bad sector. */
  async read(info: SnapshotInfo, offset: number, length: number): Promise<Uint8Array> {
    const file = await this.#open(info);
    try {
      return await readPart(file, offset, length);
    } finally {
      await file.close();
    }
  }

  /**
   * The raw bytes of the whole file, in pieces. Ends early if the file has become shorter or cannot be read.
   * `areLent`: a piece is valid only until the next one is requested, which saves a buffer per piece.
   */
  async *pieces(info: SnapshotInfo, length: number, areLent = false): AsyncGenerator<Uint8Array> {
    const file = await this.#open(info);
    // The next piece is read while the caller uses this one.
    const memory = areLent ? [new Uint8Array(length), new Uint8Array(length)] : [];
    let count = 0;
    const read = () => {
      const reading = readPart(file, offset, length, memory[count % 2]);
      count += 1;
      // A failure is reported when the piece is requested.
      reading.catch(() => {});
      return reading;
    };
    let offset = 0;
    let reading = read();
    try {
      while (offset < info.bytes) {
        const piece = await reading;
        if (piece.length === 0) return;
        offset += piece.length;
        reading = read();
        yield piece;
      }
    } finally {
      await Promise.allSettled([reading]);
      await file.close();
    }
  }

  /** The file can be read to its end even if it is removed or renamed meanwhile. */
  async #open(info: SnapshotInfo): Promise<DiskFile> {
    const held = this.#heldAs(info);
    const name = snapshotName(info.slot);
    if (held === null) throw new Error(`${name} is not held any more: ask for the newest snapshot`);
    const opened = this.#disk.open(name, false);
    held.opening.add(opened);
    try {
      return await opened;
    } finally {
      held.opening.delete(opened);
    }
  }

  /** Renames a damaged file. It is kept for inspection and never used again. */
  async setAside(info: SnapshotInfo): Promise<void> {
    await this.#setAside(this.#heldAs(info));
  }

  /** False: the file was no longer there. Somebody else may have found the same damage, or replaced the file. */
  async #setAside(held: Held | null): Promise<boolean> {
    let isThere = false;
    await this.#serialized(async () => {
      if (held === null || this.#held.get(held.first.slot) !== held) return;
      isThere = true;
      const { slot } = held.first;
      await this.#letGo(slot);
      await this.#renameDamaged(snapshotName(slot));
      await this.#disk.syncDirectory();
      await this.#removeOldDamaged();
    });
    return isThere;
  }

  #heldAs(info: SnapshotInfo): Held | null {
    const held = this.#held.get(info.slot);
    return held !== undefined && isSame(held.first, info) ? held : null;
  }

  async #renameDamaged(name: string): Promise<void> {
    await this.#disk.rename(name, `${name}.damaged`);
    this.damaged.push(`${name}.damaged`);
  }

  /** Keeps those with the highest slots. */
  async #removeOldDamaged(): Promise<void> {
    const names = (await this.#disk.list()).filter((name) => DAMAGED.test(name));
    for (const old of names.sort().slice(0, -KEPT)) await this.#disk.remove(old);
  }

  /** Deletes all but the newest two and those that others are fetching. */
  async removeOld(): Promise<void> {
    for (const info of this.all.slice(0, -KEPT)) if (!this.isFetched(info.slot)) await this.remove(info);
  }

  /** Does nothing if the file has been removed or set aside meanwhile. */
  remove({ slot }: SnapshotInfo): Promise<void> {
    const isHeld = this.#held.has(slot);
    const free = this.#letGo(slot);
    return this.#serialized(async () => {
      await free;
      if (!isHeld || this.#held.has(slot)) return;
      await this.#disk.remove(snapshotName(slot));
      await this.#disk.syncDirectory();
    });
  }

  /** Call this after a snapshot has arrived, whether it was installed or not. */
  async dropSplit(): Promise<void> {
    if (this.#split === null) return;
    await this.#split.file.close();
    this.#split = null;
    this.#isReceiving = false;
  }

  /** The machine has had no room for its copy of this snapshot, so the next one is split. */
  async makeRoom(info: SnapshotInfo): Promise<void> {
    this.#wasTight = true;
    await this.remove(info);
  }

  /** A whole file outlasts a restart, and can be passed on. So it is preferred if there is room to spare. */
  async #isTight({ bytes }: SnapshotInfo): Promise<boolean> {
    return this.#wasTight || ((await this.#disk.freeBytes?.()) ?? Number.POSITIVE_INFINITY) < ROOMY * bytes;
  }

  /**
   * Starts receiving a snapshot. One at a time. The caller has checked the slot and the length. `isCopied`: the machine
   * copies it into a store of its own, and then needs the file no more.
   */
  async receive(info: SnapshotInfo, isCopied = false): Promise<Incoming> {
    assert(!this.#isReceiving, "one snapshot is received at a time");
    this.#isReceiving = true;
    const onEnd = () => {
      this.#isReceiving = false;
    };
    const place = (from: string, first: FirstSector) => this.#place(from, first);
    const keepSplit = (file: SplitFile): void => {
      this.#split = { info, file };
    };
    try {
      const takeSplit = isCopied && (await this.#isTight(info)) ? keepSplit : undefined;
      return await Incoming.begin(infoOf(info), { disk: this.#disk, place, takeSplit, onEnd });
    } catch (error) {
      onEnd();
      throw error;
    }
  }
}

async function* consume(file: SplitFile, info: SnapshotInfo): AsyncGenerator<Uint8Array> {
  for await (const frame of framesOf(file, info, true)) {
    await file.dropBefore(frame.position + frame.raw.length);
    if (frame.kind !== META) yield payloadOf(frame);
  }
}

function infoOf({ slot, bytes, sum }: SnapshotInfo): SnapshotInfo {
  return { slot, bytes, sum };
}
