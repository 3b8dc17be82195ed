// Long loops over blocks, in steps between which the replica does its other work.
import { BLOCK_BYTES } from "../blocks.js";
import type { PageSizes } from "../sizes.js";
import type { PageDisk, StoredFile } from "./disk.js";

/** The numbers from `from` up to, and without, `to`. */
export function* range(from: number, to: number): Generator<number> {
  for (let number = from; number < to; number += 1) yield number;
}

export async function inSteps(
  disk: PageDisk,
  { stepBlocks }: PageSizes,
  blocks: Iterable<number>,
  visit: (block: number) => void,
): Promise<void> {
  let count = 0;
  for (const block of blocks) {
    visit(block);
    count += 1;
    if (count % stepBlocks === 0) await disk.pause();
  }
}

/** Writes blocks to their places, neighbours in one call, and makes them durable. `read` is as in `BlockHolder`. */
export async function writeBlocks(
  file: StoredFile,
  { stepBlocks, syncBytes }: PageSizes,
  blocks: readonly number[],
  read: (block: number, buffer: Uint8Array) => Uint8Array,
): Promise<void> {
  const buffer = new Uint8Array(Math.min(stepBlocks, blocks.length) * BLOCK_BYTES);
  let unsynced = 0;
  for (let done = 0; done < blocks.length; done += stepBlocks) {
    const step = blocks.slice(done, done + stepBlocks);
    fill(buffer, step, read);
    await writeRuns(file, step, buffer);
    unsynced += step.length * BLOCK_BYTES;
    if (unsynced < syncBytes) continue;
    await file.sync();
    unsynced = 0;
  }
  if (unsynced > 0) await file.sync();
}

/** Puts the blocks into `buffer`, one after the other. */
export function fill(
  buffer: Uint8Array,
  blocks: readonly number[],
  read: (block: number, buffer: Uint8Array) => Uint8Array,
): Uint8Array {
  blocks.forEach((block, i) => {
    const place = buffer.subarray(i * BLOCK_BYTES, (i + 1) * BLOCK_BYTES);
    const bytes = read(block, place);
    if (bytes !== place) place.set(bytes);
  });
  return buffer.subarray(0, blocks.length * BLOCK_BYTES);
}

/** All at once, because on a busy replica each wait costs a whole turn of the event loop. */
async function writeRuns(file: StoredFile, blocks: readonly number[], buffer: Uint8Array): Promise<void> {
  const writes: Promise<void>[] = [];
  let first = 0;
  blocks.forEach((block, i) => {
    if (blocks[i + 1] === block + 1) return;
    writes.push(
      file.write(blocks[first]! * BLOCK_BYTES, buffer.subarray(first * BLOCK_BYTES, (i + 1) * BLOCK_BYTES)),
    );
    first = i + 1;
  });
  // None may be left running when the caller goes on after an error.
  for (const outcome of await Promise.allSettled(writes))
    if (outcome.status === "rejected") throw outcome.reason;
}

/** Writes `chunks` from the start of the file. The caller syncs the last of them. */
export async function writeChunks(
  file: StoredFile,
  { syncBytes }: PageSizes,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  let position = 0;
  let synced = 0;
  for await (const chunk of chunks) {
    await file.write(position, chunk);
    position += chunk.length;
    if (position - synced < syncBytes) continue;
    await file.sync();
    synced = position;
  }
}

/** Appends zeros until the file has `size` bytes, durably. */
export async function extend(file: StoredFile, size: number): Promise<void> {
  const present = await file.size();
  if (present >= size) return;
  await file.write(present, new Uint8Array(size - present));
  await file.sync();
}

/** In steps, because reads of the file wait for a truncation, also on an event loop, and so may the log's syncs. */
export async function shorten(file: StoredFile, { syncBytes }: PageSizes, size: number): Promise<void> {
  for (let left = await file.size(); left > size; left -= syncBytes)
    await file.truncate(Math.max(size, left - syncBytes));
}
