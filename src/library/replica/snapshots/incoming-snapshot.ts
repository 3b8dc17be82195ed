// A snapshot that is being received, in a file of its own, which the next start deletes.
// Rule: the file gets the name of a snapshot only after all of it has been checked and synced.
import { assert } from "../../../base/assert.js";
import { isNoSpace } from "../../../base/no-space.js";
import type { Disk, DiskFile } from "../../wal/disk.js";
import {
  damaged,
  encodeFirstSector,
  type FirstSector,
  FrameRow,
  framesOf,
  SMALLEST_FILE,
  SnapshotDamaged,
  type SnapshotInfo,
  wholeSector,
} from "./format.js";
import { PART, partName } from "./names.js";
import { SplitFile } from "./split-file.js";
import { SteppedFile } from "./writer.js";

export interface IncomingPorts {
  readonly disk: Disk;
  /** Durably renames a complete file to the name of its snapshot. */
  place(from: string, first: FirstSector): Promise<void>;
  /** If this is set, the file is split, and is handed over here when it is complete, in place of `place`. */
  readonly takeSplit?: ((file: SplitFile) => void) | undefined;
  /** The file is closed. */
  onEnd(): void;
}

export class Incoming {
  readonly info: SnapshotInfo;
  readonly #ports: IncomingPorts;
  readonly #file: DiskFile;
  readonly #stepped: SteppedFile;
  /** The frames in the file, all complete. */
  readonly #row: FrameRow;
  /** The beginning of the next frame, as a view of `#memory`. */
  #begun: Uint8Array;
  /** Reused to join pieces: a new buffer for each would produce as much garbage as the snapshot is long. */
  #memory: Uint8Array;
  #isBusy = false;
  #isClosed = false;

  private constructor(info: SnapshotInfo, ports: IncomingPorts, file: DiskFile) {
    this.info = info;
    this.#ports = ports;
    this.#file = file;
    this.#stepped = new SteppedFile(file);
    this.#row = new FrameRow();
    this.#begun = new Uint8Array(0);
    this.#memory = new Uint8Array(0);
  }

  static async begin(info: SnapshotInfo, ports: IncomingPorts): Promise<Incoming> {
    assert(
      Number.isSafeInteger(info.slot) && info.slot > 0 && info.bytes >= SMALLEST_FILE,
      "a snapshot that is received has a slot from 1 and a length",
    );
    const { disk } = ports;
    // Left if there was no space to rename the last one.
    for (const left of await disk.list()) if (PART.test(left)) await disk.remove(left);
    if (ports.takeSplit !== undefined) return new Incoming(info, ports, await SplitFile.create(disk, info));
    return new Incoming(info, ports, await disk.open(partName(info.slot), true));
  }

  /** Offset of the next byte to receive. The first sector is not sent: it follows from `info` and the frames. */
  get offset(): number {
    return this.#row.position + this.#begun.length;
  }

  /** Takes the bytes at `offset`. Throws `SnapshotDamaged` if they do not belong to this snapshot. */
  append(bytes: Uint8Array): Promise<void> {
    return this.#alone(async () => {
      const { offset, info } = this;
      const end = offset + bytes.length;
      if (bytes.length === 0)
        throw damaged(this.#file.name, `the sender cannot read it from byte ${offset} on`);
      if (end > info.bytes) {
        throw damaged(this.#file.name, `received ${end} bytes instead of ${info.bytes}`);
      }
      let rest = this.#joined(bytes);
      for (let frame = this.#row.take(rest); frame !== undefined; frame = this.#row.take(rest)) {
        if (frame === null) throw damaged(this.#file.name, `no intact frame at byte ${this.#row.position}`);
        await this.#stepped.write(frame.position, frame.raw);
        rest = rest.subarray(frame.raw.length);
      }
      this.#begun = rest;
    });
  }

  /** The beginning of the next frame, followed by `bytes`. */
  #joined(bytes: Uint8Array): Uint8Array {
    const begun = this.#begun;
    const length = begun.length + bytes.length;
    const memory = length <= this.#memory.length ? this.#memory : new Uint8Array(length);
    memory.set(begun);
    memory.set(bytes, begun.length);
    this.#memory = memory;
    return memory.subarray(0, length);
  }

  /**
   * Checks the complete file and durably makes it a snapshot. Throws `SnapshotDamaged` and deletes the file if it is
   * not the announced snapshot.
   */
  finish(): Promise<SnapshotInfo> {
    return this.#alone(async () => {
      assert(this.offset === this.info.bytes, "a snapshot is finished when all of it is there");
      const { slot, bytes, sum } = this.info;
      const first = wholeSector(this.info, this.#row.frames);
      try {
        for await (const _ of framesOf(this.#file, this.info, false));
        await this.#stepped.write(0, encodeFirstSector(first));
        await this.#stepped.sync();
      } catch (error) {
        if (error instanceof SnapshotDamaged || isNoSpace(error)) await this.#end(true);
        throw error;
      }
      if (this.#file instanceof SplitFile) {
        this.#isClosed = true;
        this.#ports.takeSplit!(this.#file);
      } else {
        await this.#end(false);
        await this.#ports.place(this.#file.name, first);
      }
      return { slot, bytes, sum };
    });
  }

  /** Stops and deletes the file. */
  abandon(): Promise<void> {
    return this.#alone(() => this.#end(true));
  }

  async #end(removes: boolean): Promise<void> {
    this.#isClosed = true;
    await this.#stepped.close();
    if (removes && !(this.#file instanceof SplitFile)) await this.#ports.disk.remove(this.#file.name);
    this.#ports.onEnd();
  }

  async #alone<T>(step: () => Promise<T>): Promise<T> {
    assert(
      !this.#isBusy && !this.#isClosed,
      "an incoming snapshot takes one step at a time, until it has ended",
    );
    this.#isBusy = true;
    try {
      return await step();
    } finally {
      this.#isBusy = false;
    }
  }
}
