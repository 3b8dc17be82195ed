// The file `digests`, with the last digests of this replica's state. After a crash, they show whether the replay of the
// log gives the same state as before (C2). The older ones are for a log that has not yet marked the slots of the newer
// ones as chosen. Rule: writes are not synced, because a process that is killed loses none of them, and an older digest
// is as true as a newer one.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { isNoSpace } from "../../../base/no-space.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Disk, DiskFile } from "../../wal/disk.js";
import { replaceFile } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";
import type { NotedDigest } from "./meta.js";

const NAME = "digests";
const FORMAT = 1;
const KEPT = 2;
/** Always the same and within one sector, so that a write replaces all of it. */
const FILE_BYTES = 64;

/** Oldest first. None if there is no such file, or if it is damaged: then a replay is compared with the others only. */
export async function readDigests(disk: Disk): Promise<readonly NotedDigest[]> {
  if (!(await disk.list()).includes(NAME)) return [];
  return decode((await readIntact(disk, NAME)) ?? new Uint8Array(0));
}

export class DigestFile {
  readonly #disk: Disk;
  readonly #onFailed: (error: Error) => void;
  #digests: readonly NotedDigest[];
  /** Null until this process has created the file. */
  #file: DiskFile | null = null;
  /** Settles when all writes have ended. */
  #written: Promise<void> = Promise.resolve();
  #isWriteQueued = false;

  constructor(disk: Disk, found: readonly NotedDigest[], onFailed: (error: Error) => void) {
    this.#disk = disk;
    this.#digests = found;
    this.#onFailed = onFailed;
  }

  /** Writes it in the background. A replay would reach `markedUpTo`, so the last digest up to there stays too. */
  note(digest: NotedDigest, markedUpTo: Slot): void {
    const all = [...this.#digests.filter(({ slot }) => slot < digest.slot), digest];
    const reachable = all.findLast(({ slot }) => slot <= markedUpTo);
    this.#digests = all.filter((one, i) => one === reachable || i >= all.length - KEPT);
    if (this.#isWriteQueued) return;
    this.#isWriteQueued = true;
    void this.#enqueue(() => {
      this.#isWriteQueued = false;
      return this.#write(encode(this.#digests));
    });
  }

  /** Call this when the digests no longer describe the past that counts. Resolves when that is durable. */
  forget(): Promise<void> {
    this.#digests = [];
    return this.#enqueue(async () => {
      await this.#closeFile();
      if ((await this.#disk.list()).includes(NAME)) await this.#disk.remove(NAME);
      await this.#disk.syncDirectory();
    });
  }

  async close(): Promise<void> {
    await this.#written;
    await this.#closeFile();
  }

  #enqueue(step: () => Promise<void>): Promise<void> {
    this.#written = this.#written.then(step).catch((error: Error) => {
      // The file keeps what it had, and the next digest is another attempt.
      if (!isNoSpace(error)) this.#onFailed(error);
    });
    return this.#written;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    const file = this.#file;
    if (file !== null)
      return new Promise((resolve, reject) =>
        file.write(0, bytes, (error) => (error ? reject(error) : resolve())),
      );
    // A new file, because the old one may be on a bad sector.
    await replaceFile(this.#disk, NAME, bytes);
    this.#file = await this.#disk.open(NAME, false);
  }

  async #closeFile(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
  }
}

function encode(digests: readonly NotedDigest[]): Uint8Array {
  const writer = new ByteWriter(FILE_BYTES);
  writer.u32(0);
  writer.u8(FORMAT);
  writer.u8(digests.length);
  for (const { slot, digest, isOfSteps } of digests) {
    writer.varint(slot);
    writer.varint(digest);
    writer.u8(isOfSteps === true ? 1 : 0);
  }
  while (writer.finish().length < FILE_BYTES) writer.u8(0);
  writer.patchU32(0, crc32(writer.finish().subarray(4)));
  return writer.finish();
}

function decode(bytes: Uint8Array): NotedDigest[] {
  const reader = new ByteReader(bytes);
  const isIntact = bytes.length === FILE_BYTES && reader.u32() === crc32(bytes.subarray(4));
  if (!isIntact || reader.u8() !== FORMAT) return [];
  return Array.from({ length: reader.u8() }, () => ({
    slot: reader.varint(),
    digest: reader.varint(),
    isOfSteps: reader.u8() === 1,
  }));
}
