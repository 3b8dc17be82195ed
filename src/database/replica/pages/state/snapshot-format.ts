// The state as a stream, for backups and other replicas: a mark, the summary, the plain file, and the staged blocks.
import { ByteReader, ByteWriter, u32At } from "../../../../base/bytes.js";
import { crc32 } from "../../../../base/crc32.js";
import { BLOCK_BYTES, blockCount } from "../../../blocks/blocks.js";
import type { ChunkReader } from "../../../blocks/files/chunk-reader.js";
import { fill, range, writeChunks } from "../../../blocks/files/copying.js";
import { Damaged } from "../../../blocks/files/disk.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import { Journal } from "../saved/journal.js";
import type { SavedFile } from "../saved/saved-file.js";
import { decodeSummary, encodeSummary, type Staged, type Summary } from "../saved/summary.js";
import type { Capture, PageState } from "./page-state.js";

export const SNAPSHOT_MARK = "Synod pages 1\n";
const NUMBER_BYTES = 4;

/** The memory of a chunk is reused for the next one. */
export function* encodeSnapshot(
  state: PageState,
  { snapshot, summary, staged }: Capture,
  { stepBlocks }: PageSizes,
): Generator<Uint8Array> {
  const writer = new ByteWriter();
  encodeSummary(writer, summary);
  yield Uint8Array.of(
    ...Array.from(SNAPSHOT_MARK, (char) => char.charCodeAt(0)),
    writer.length,
    ...writer.finish(),
  );
  const buffer = new Uint8Array(stepBlocks * BLOCK_BYTES);
  const blocks = blockCount(summary.size);
  for (let first = 0; first < blocks; first += stepBlocks) {
    const step = [...range(first, Math.min(first + stepBlocks, blocks))];
    const chunk = fill(buffer, step, (block, place) => state.read(snapshot, block, place));
    yield chunk.subarray(0, summary.size - first * BLOCK_BYTES);
  }
  if (staged === null || summary.staged === null) return;
  for (const block of staged.numbers.slice(0, summary.staged.blocks)) {
    writer.clear();
    writer.u32(block);
    writer.raw(staged.read(block, buffer.subarray(0, BLOCK_BYTES)));
    yield writer.finish();
  }
}

/** The plain file follows, with `size` bytes. */
async function readSummary(reader: ChunkReader): Promise<Summary> {
  if (!(await reader.startsWith(SNAPSHOT_MARK))) throw new Error("it was not written by openDatabase");
  const head = await reader.take(SNAPSHOT_MARK.length + 1);
  const fields = new ByteReader(await reader.take(head[SNAPSHOT_MARK.length] ?? 0));
  const summary = decodeSummary(fields);
  if (fields.failed) throw inconsistent();
  return summary;
}

/** The committed state in a snapshot, as an ordinary file. */
export async function* plainFileIn(reader: ChunkReader): AsyncGenerator<Uint8Array> {
  yield* reader.stream((await readSummary(reader)).size);
  for await (const _ of reader.stream()) {
    // The source may find damage only at its end.
  }
}

/** Fills the new files of `saved`, and resolves with the journal of the staged blocks. */
export async function receiveSnapshot(
  reader: ChunkReader,
  saved: SavedFile,
  sizes: PageSizes,
): Promise<Journal | null> {
  const summary = await readSummary(reader);
  await writeChunks(saved.pages, sizes, reader.stream(summary.size));
  await saved.adopt((size, total) => {
    if (size !== summary.size) throw inconsistent();
    // The blocks were read back from the file, and the source has checksums of its own, so the disk is the suspect.
    if (total !== summary.total)
      throw new Damaged(saved.pages, "its blocks do not match their checksums in the snapshot");
    return summary;
  });
  const staged = summary.staged && (await receiveStaged(reader, summary.staged, saved, sizes));
  if ((await reader.take(1)).length > 0) throw inconsistent();
  return staged;
}

async function receiveStaged(
  reader: ChunkReader,
  staged: Staged,
  saved: SavedFile,
  sizes: PageSizes,
): Promise<Journal> {
  const journal = new Journal(1);
  while (journal.blocks < staged.blocks) {
    const record = await reader.take(NUMBER_BYTES + BLOCK_BYTES);
    const number = u32At(record, 0);
    if (record.length < NUMBER_BYTES + BLOCK_BYTES || number <= journal.last) throw inconsistent();
    const bytes = journal.takeSpare() ?? new Uint8Array(BLOCK_BYTES);
    bytes.set(record.subarray(NUMBER_BYTES));
    journal.add({ number, sum: crc32(bytes), bytes });
    if (journal.unwrittenBytes >= sizes.saveBytes) await saved.writeJournal(journal, journal.blocks);
  }
  if (journal.total !== staged.total) throw inconsistent();
  await saved.writeJournal(journal, journal.blocks);
  return journal;
}

function inconsistent(): Error {
  return new Error("its blocks do not match their checksums");
}
