// The state as a stream, for backups and other replicas: a mark, the summary, the plain file, and the staged blocks.
// In the second form, the list of the file's free pages follows its first block, and those are left out (rule 10).
import { ByteReader, ByteWriter, setU32, u32At } from "../../../../base/bytes.js";
import { crc32 } from "../../../../base/crc32.js";
import { latin1OfBytes } from "../../../../base/latin1.js";
import { applicationIdIn, BLOCK_BYTES, blockCount } from "../../../blocks/blocks.js";
import type { ChunkReader } from "../../../blocks/files/chunk-reader.js";
import { fill, range, writeChunks } from "../../../blocks/files/copying.js";
import { Damaged } from "../../../blocks/files/disk.js";
import { clearTrunk, makeUpLeaf } from "../../../blocks/free-list.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import { Journal } from "../saved/journal.js";
import type { SavedFile } from "../saved/saved-file.js";
import { decodeSummary, encodeSummary, type Staged, type Summary } from "../saved/summary.js";
import { encodeOmissions, findRoles, OMISSION_BYTES, Omissions, Role, type Roles } from "./omitted-blocks.js";
import type { Capture, PageState } from "./page-state.js";

/** What both marks begin with. */
export const SNAPSHOT_MARK = "Synod pages ";
export const MARKS = { whole: `${SNAPSHOT_MARK}1\n`, withOmissions: `${SNAPSHOT_MARK}2\n` };
export const NUMBER_BYTES = 4;
const BLOCKS_AT_ONCE = 64;
const NOTHING = new Uint8Array(0);

export interface SnapshotForm {
  readonly omitsFreePages: boolean;
}

/** The memory of a chunk is reused for the next one. */
export function* encodeSnapshot(
  state: PageState,
  { snapshot, summary, staged }: Capture,
  { stepBlocks }: PageSizes,
  { omitsFreePages }: SnapshotForm,
): Generator<Uint8Array> {
  const blocks = blockCount(summary.size);
  const read = (block: number, place?: Uint8Array): Uint8Array => state.read(snapshot, block, place);
  // An imported file may have bytes after its last page.
  const mayOmit = omitsFreePages && summary.size % BLOCK_BYTES === 0;
  const free = mayOmit ? yield* asEmptyChunks(findRoles({ blocks, read })) : null;
  const writer = new ByteWriter();
  encodeSummary(writer, summary);
  const mark = free === null ? MARKS.whole : MARKS.withOmissions;
  yield Uint8Array.of(...Array.from(mark, (char) => char.charCodeAt(0)), writer.length, ...writer.finish());
  const buffer = new Uint8Array(stepBlocks * BLOCK_BYTES);
  if (free !== null) {
    yield fill(buffer, [0], read);
    yield* listOmissions(free, stepBlocks, (block) => state.sumOf(snapshot, block));
  }
  for (let first = free === null ? 0 : 1; first < blocks; first += stepBlocks) {
    const all = [...range(first, Math.min(first + stepBlocks, blocks))];
    const step = free === null ? all : all.filter((block) => free.roles[block] !== Role.leaf);
    const chunk = fill(buffer, step, read);
    step.forEach((block, i) => {
      if (free?.roles[block] === Role.trunk)
        clearTrunk(chunk.subarray(i * BLOCK_BYTES, (i + 1) * BLOCK_BYTES));
    });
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

/** After a short chunk, the store lets the replica do other work. */
function* asEmptyChunks<T>(steps: Generator<void, T>): Generator<Uint8Array, T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    yield NOTHING;
  }
}

function* listOmissions(
  { roles, leaves }: Roles,
  stepBlocks: number,
  sumOf: (block: number) => number,
): Generator<Uint8Array> {
  const count = new Uint8Array(NUMBER_BYTES);
  setU32(count, 0, leaves);
  yield count;
  for (let first = 0; first < roles.length; first += stepBlocks)
    yield encodeOmissions(
      [...range(first, first + stepBlocks)].filter((block) => roles[block] === Role.leaf),
      sumOf,
    );
}

/** What `PRAGMA application_id` says of the database in a snapshot that begins with `head`. Otherwise it is 0. */
export function applicationIdOfSnapshot(head: Uint8Array): number {
  const { length } = MARKS.whole;
  if (!Object.values(MARKS).includes(latin1OfBytes(head.subarray(0, length)))) return 0;
  return applicationIdIn(head.subarray(length + 1 + (head[length] ?? 0)));
}

/** `file` is the plain file, which must be read before what follows it. */
async function readSummary(
  reader: ChunkReader,
): Promise<{ readonly summary: Summary; readonly file: AsyncIterable<Uint8Array> }> {
  const mark = latin1OfBytes(await reader.take(MARKS.whole.length));
  if (!Object.values(MARKS).includes(mark))
    throw new Error(
      mark.startsWith(SNAPSHOT_MARK)
        ? "it was written by a later version of Synod"
        : "it was not written by openDatabase",
    );
  const fields = new ByteReader(await reader.take((await reader.take(1))[0] ?? 0));
  const summary = decodeSummary(fields);
  if (fields.failed) throw inconsistent();
  return {
    summary,
    file: mark === MARKS.whole ? reader.stream(summary.size) : withOmitted(reader, summary.size),
  };
}

/** Many short runs would each cost a write, so the blocks are collected. */
async function* withOmitted(reader: ChunkReader, size: number): AsyncGenerator<Uint8Array> {
  yield* reader.stream(BLOCK_BYTES);
  const blocks = blockCount(size);
  const count = u32At(await reader.take(NUMBER_BYTES), 0);
  const omissions = new Omissions(await reader.take(Math.min(count, blocks) * OMISSION_BYTES));
  if (omissions.count !== count || !omissions.fit(blocks)) throw inconsistent();
  const buffer = new Uint8Array(Math.min(BLOCKS_AT_ONCE, blocks) * BLOCK_BYTES);
  let next = 0;
  for (let first = 1; first < blocks; first += BLOCKS_AT_ONCE) {
    const chunk = buffer.subarray(0, size - first * BLOCK_BYTES);
    for (let at = 0; at < chunk.length;) {
      const omittedAt = next < count ? (omissions.blockAt(next) - first) * BLOCK_BYTES : chunk.length;
      if (at === omittedAt) {
        makeUpLeaf(chunk.subarray(at, at + BLOCK_BYTES), omissions.sumAt(next));
        next += 1;
        at += BLOCK_BYTES;
        continue;
      }
      const end = Math.min(omittedAt, chunk.length);
      for await (const part of reader.stream(end - at)) {
        chunk.set(part, at);
        at += part.length;
      }
      if (at < end) throw inconsistent();
    }
    yield chunk;
  }
}

/** The committed state in a snapshot, as an ordinary file. */
export async function* plainFileIn(reader: ChunkReader): AsyncGenerator<Uint8Array> {
  yield* (await readSummary(reader)).file;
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
  const { summary, file } = await readSummary(reader);
  await writeChunks(saved.pages, sizes, file);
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
