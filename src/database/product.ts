// The database, for the commands that work on stopped data directories and on backups.
import { createReadStream, statSync } from "node:fs";
import { basename, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { latin1OfBytes } from "../base/latin1.js";
import { withPart } from "../library/for-products/files.js";
import {
  copyStateFolder,
  filesInFolder,
  type Inspection,
  KEEP_DAMAGED,
  type Product,
  STATE_MACHINE,
  withStateCopy,
} from "../library/for-products/offline.js";
import { applicationIdIn, BLOCK_BYTES, HEADER_BYTES } from "./blocks/blocks.js";
import { commitReader, timeOfEntry } from "./blocks/changes/commit-list.js";
import { range } from "./blocks/files/copying.js";
import { Damaged } from "./blocks/files/disk.js";
import { openNodeDisk, PAGES_NAME, pagesFolder } from "./blocks/files/node-disk.js";
import { PAGE_SIZES } from "./blocks/sizes.js";
import { extractDatabase } from "./extract-database.js";
import type { StoredPages } from "./offline/stored-sql.js";
import { pageMachineWithoutEngine, salvageCommand } from "./replica/pages/node-machine.js";
import { generationOf } from "./replica/pages/saved/generation.js";
import type { BlockHolder } from "./replica/pages/saved/journal.js";
import { DAMAGED_NAME, keptPagesAmong, recover } from "./replica/pages/saved/recovery.js";
import { applicationIdOfSnapshot, SNAPSHOT_MARK } from "./replica/pages/state/snapshot-format.js";

export { PAGES_NAME };

export const DATABASE: Product = {
  name: "synod/database",
  async ownsDirectory(dataDir) {
    const files = await filesInFolder(PAGES_NAME, dataDir);
    // A program's own state machine may have a folder of that name too.
    return files !== null && (files.length === 0 || files.some((file) => generationOf(file) !== null));
  },
  fitsHead: async (head) => latin1OfBytes(head).startsWith(SNAPSHOT_MARK),
  mark: "",
  inspectState: inspectDatabase,
  copiesIn: async () => [],
  copyState: (dataDir, folder) => copyStateFolder(PAGES_NAME, dataDir, folder).then(() => DATABASE),
  isReproducible: false,
  explainRefusal: STATE_MACHINE.explainRefusal,
  open: async () => pageMachineWithoutEngine(),
  file: null,
  extract: (backup, to) => withPart(to, "refuse", (part) => extractDatabase(backup, part)),
  timeOf: timeOfEntry,
  reader: commitReader,
};

/** Gets the saved pages if all of them are intact, and a folder for temporary files. */
type InspectContent = (pages: StoredPages, scratchFolder: string) => Promise<void>;

export function inspectDatabase(
  dataDir: string,
  found: Inspection,
  isDeep: boolean,
  inspectContent: InspectContent = async () => {},
): Promise<void> {
  const isNeeded = (file: string): boolean =>
    generationOf(file) !== null && (isDeep || !file.endsWith(".pages"));
  const inspect = (copy: string) => inspectPages(dataDir, copy, found, isDeep ? inspectContent : null);
  return withStateCopy(PAGES_NAME, dataDir, inspect, isNeeded);
}

/** Whether a state that begins with `head` is a database with this `PRAGMA application_id`. */
export function fitsApplication(head: Uint8Array, applicationId: number): boolean {
  return applicationIdOfSnapshot(head) === applicationId;
}

/** What `PRAGMA application_id` says of a directory's pages, even of damaged ones. It is 0 before the first save. */
export async function applicationIdOfDirectory(dataDir: string): Promise<number> {
  const files = (await filesInFolder(PAGES_NAME, dataDir)) ?? [];
  for (const name of [
    ...files.filter((file) => file.endsWith(".pages")),
    keptPagesAmong(files) ?? [],
  ].flat()) {
    const header = await buffer(
      createReadStream(join(pagesFolder(dataDir), name), { end: HEADER_BYTES - 1 }),
    );
    if (header.length === HEADER_BYTES) return applicationIdIn(header);
  }
  return 0;
}

/**
 * Recovers the `copy` as a start would, so that an interrupted save is not reported as damage. Without
 * `inspectContent`, it reads no pages.
 */
async function inspectPages(
  dataDir: string,
  copy: string,
  found: Inspection,
  inspectContent: InspectContent | null,
): Promise<void> {
  const rebuilt = `when the replica notices this, it sets the database aside and rebuilds it: ${found.sourceOfState}`;
  const report = ({ file }: Damaged, problem: string): void =>
    found.find(join(PAGES_NAME, basename(file.path)), null, `${problem}; ${rebuilt}`);
  const disk = await openNodeDisk({ dataDir: copy, mustSync: false });
  const files = await disk.list();
  if (files.includes(DAMAGED_NAME)) {
    const text = `a damaged database that was set aside; ${KEEP_DAMAGED}`;
    found.leftOver.push({ file: join(PAGES_NAME, DAMAGED_NAME), offset: null, text });
  }
  const damages: Damaged[] = [];
  const { saved, staged } = await recover(disk, PAGE_SIZES, (damage) => damages.push(damage));
  try {
    const [damage] = damages;
    if (damage !== undefined) return report(damage, damage.problem);
    const { slot, summary } = saved.head;
    found.state = { kind: "database", slot, bytes: summary.size };
    const kept = keptPagesAmong(await disk.list());
    const wasSaved = files.some(
      (file) => file.endsWith(".head") && statSync(join(pagesFolder(dataDir), file)).size > 0,
    );
    if (slot === 0 && kept === DAMAGED_NAME && files.includes(DAMAGED_NAME)) {
      const advice = `If a restart cannot rebuild it, save its rows with: ${salvageCommand(dataDir)}`;
      found.find(
        PAGES_NAME,
        null,
        `it was damaged, and is not rebuilt yet: ${found.sourceOfState}. ${advice}`,
      );
    } else if (slot === 0 && kept === DAMAGED_NAME) {
      found.find(PAGES_NAME, null, `its heads are lost; ${rebuilt}`);
    } else if (wasSaved && kept === null && !files.some((file) => file.endsWith(".pages"))) {
      found.find(PAGES_NAME, null, `its pages are missing; at the next start, ${found.sourceOfState}`);
    }
    if (inspectContent === null) return;
    const block = new Uint8Array(BLOCK_BYTES);
    if (checkBlocks(saved, range(0, saved.blocks), report))
      await inspectContent({ size: summary.size, read: (number) => saved.read(number, block) }, copy);
    if (staged !== null) checkBlocks(staged, staged.numbers, report);
  } finally {
    await saved.generation.close();
  }
}

/** Returns whether all are intact. */
function checkBlocks(
  holder: BlockHolder,
  numbers: Iterable<number>,
  report: (first: Damaged, problem: string) => void,
): boolean {
  const block = new Uint8Array(BLOCK_BYTES);
  let first: Damaged | undefined;
  let count = 0;
  for (const number of numbers) {
    try {
      holder.read(number, block);
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
      first ??= error;
      count += 1;
    }
  }
  if (first !== undefined)
    report(first, count === 1 ? first.problem : `${count} blocks are damaged (the first: ${first.problem})`);
  return count === 0;
}
