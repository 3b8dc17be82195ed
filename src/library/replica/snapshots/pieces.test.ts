// Reading a snapshot file in pieces, as a backup does: the next piece is read while one is used.
import assert from "node:assert/strict";
import { test } from "node:test";
import { diskWith, sample, write } from "../../../../test/support/snapshot-samples.js";
import { concatBytes } from "../../../base/bytes.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { SnapshotFiles } from "./files.js";

test("pieces can be kept, and lent pieces do not change until the next one is requested", async () => {
  const files = await SnapshotFiles.open(await diskWith(sample(9, 5000)));
  const [info] = files.all;
  const whole = await files.read(info!, 0, info!.bytes);
  const kept: Uint8Array[] = [];
  for await (const piece of files.pieces(info!, 777)) kept.push(piece);
  assert.deepEqual(concatBytes(kept), whole);
  const memory = new Set<ArrayBufferLike>();
  let at = 0;
  for await (const piece of files.pieces(info!, 777, true)) {
    // Meanwhile the next piece is read.
    await new Promise(setImmediate);
    assert.deepEqual(piece.slice(), whole.slice(at, at + 777));
    at += piece.length;
    memory.add(piece.buffer);
  }
  assert.deepEqual([at, memory.size], [whole.length, 2]);
});

/** Each read waits until the test lets it continue. Counts closed files. */
class HeldDisk extends MemoryDisk {
  readonly reads: ((error?: Error) => void)[] = [];
  isHolding = false;
  closed = 0;

  override async open(file: string, create: boolean) {
    const opened = await super.open(file, create);
    const read = async (...place: Parameters<typeof opened.read>) => {
      if (this.isHolding) {
        await new Promise<void>((resolve, reject) => {
          this.reads.push((error) => (error === undefined ? resolve() : reject(error)));
        });
      }
      return opened.read(...place);
    };
    const close = async () => {
      this.closed += 1;
    };
    return { ...opened, read, close };
  }
}

test("a failed read is reported when that piece is requested, and the file is closed after the last read", async () => {
  const disk = new HeldDisk();
  const files = await SnapshotFiles.open(disk);
  const info = await write(files, sample(9, 5000));
  disk.isHolding = true;
  for (const isGivenUp of [false, true]) {
    disk.closed = 0;
    const pieces = files.pieces(info, 777, true);
    const first = pieces.next();
    await new Promise(setImmediate);
    disk.reads.pop()!();
    assert.equal((await first).value!.length, 777);
    const end = isGivenUp ? pieces.return(undefined) : null;
    await new Promise(setImmediate);
    assert.equal(disk.closed, 0, "the second one is being read");
    disk.reads.pop()!(new Error("no disk"));
    await new Promise(setImmediate);
    if (end === null) await assert.rejects(pieces.next(), /no disk/);
    else assert.equal((await end).done, true);
    assert.equal(disk.closed, 1);
  }
});
