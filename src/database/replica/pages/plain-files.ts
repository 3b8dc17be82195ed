// Where the pages meet ordinary SQLite files: one becomes the first state, or the content of a backup is checked.
import type { CancelSignal } from "../../../base/cancel.js";
import { stateIdOf } from "../../blocks/blocks.js";
import { ChunkReader } from "../../blocks/files/chunk-reader.js";
import { writeChunks } from "../../blocks/files/copying.js";
import type { PageDisk } from "../../blocks/files/disk.js";
import type { PageSizes } from "../../blocks/sizes.js";
import type { SavedFile } from "./saved/saved-file.js";
import { plainFileIn } from "./state/snapshot-format.js";

/** Two bytes of SQLite's header say whether the file needs a write-ahead log beside it. */
const MODE_AT = 18;
const WITHOUT_LOG = Uint8Array.of(1, 1);
const CHECKED_NAME = "scratch-backup";

/** What only the engine can do with a file. The message of an error says what is wrong with "it". */
export interface Inspector {
  /** Rejects if the engine cannot use the file. It may change the file, in the same way on every replica. */
  adopt(path: string): Promise<void>;
  /** Rejects if SQLite finds the file damaged. */
  check(path: string, signal: CancelSignal): Promise<void>;
}

/** Fills the new files of `saved`. */
export async function importFile(
  chunks: AsyncIterable<Uint8Array>,
  saved: SavedFile,
  sizes: PageSizes,
  inspector: Inspector,
): Promise<void> {
  await writeChunks(saved.pages, sizes, chunks);
  await saved.pages.write(MODE_AT, WITHOUT_LOG);
  await inspector.adopt(saved.pages.path);
  // The id follows from the content. If an import should differ between replicas, no entry is applied to both.
  await saved.adopt((size, total) => ({ id: stateIdOf(size >>> 0, total), size, total, staged: null }));
}

/** Checksums cannot tell that a page was wrong when it was written, so SQLite reads a copy of the file. */
export async function checkContent(
  snapshot: AsyncIterable<Uint8Array>,
  disk: PageDisk,
  sizes: PageSizes,
  inspector: Inspector,
  signal: CancelSignal,
): Promise<void> {
  async function* untilAborted(reader: ChunkReader): AsyncGenerator<Uint8Array> {
    for await (const chunk of plainFileIn(reader)) {
      if (signal.aborted) throw signal.reason;
      yield chunk;
    }
  }
  const file = await disk.open(CHECKED_NAME);
  try {
    await ChunkReader.over(snapshot, (reader) => writeChunks(file, sizes, untilAborted(reader)));
    await inspector.check(file.path, signal);
  } finally {
    await file.close();
    await disk.remove(CHECKED_NAME);
  }
}
