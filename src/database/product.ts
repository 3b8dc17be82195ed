// The database, for the commands that work on stopped data directories and on backups.
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { latin1OfBytes } from "../base/latin1.js";
import { withPart } from "../library/for-products/files.js";
import {
  copyStateFolder,
  type Inspection,
  KEEP_DAMAGED,
  type Product,
  STATE_MACHINE,
  withStateCopy,
} from "../library/for-products/offline.js";
import { BLOCK_BYTES } from "./blocks/blocks.js";
import { commitReader, timeOfEntry } from "./blocks/changes/commit-list.js";
import { range } from "./blocks/files/copying.js";
import { Damaged } from "./blocks/files/disk.js";
import { openNodeDisk, PAGES_NAME, pagesFolder } from "./blocks/files/node-disk.js";
import { PAGE_SIZES } from "./blocks/sizes.js";
import { extractDatabase } from "./extract-database.js";
import { pageMachineWithoutEngine, salvageCommand } from "./replica/pages/node-machine.js";
import type { BlockHolder } from "./replica/pages/saved/journal.js";
import { DAMAGED_NAME, keptPagesAmong, recover } from "./replica/pages/saved/recovery.js";
import { SNAPSHOT_MARK } from "./replica/pages/state/snapshot-format.js";

export const DATABASE: Product = {
  name: "synod/database",
  ownsDirectory: async (dataDir) => existsSync(pagesFolder(dataDir)),
  fitsHead: async (head) => latin1OfBytes(head).startsWith(SNAPSHOT_MARK),
  mark: "",
  inspectState: (dataDir, found, isDeep) =>
    withStateCopy(PAGES_NAME, dataDir, (copy) => inspectPages(dataDir, copy, found, isDeep)),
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

/** Recovers the `copy` as a start would, so that an interrupted save is no damage. */
async function inspectPages(
  dataDir: string,
  copy: string,
  found: Inspection,
  isDeep: boolean,
): Promise<void> {
  const rebuilt = `when the replica notices this, it sets the database aside and rebuilds it: ${found.sourceOfState}`;
  const report = ({ file }: Damaged, problem: string): void =>
    found.find(join(PAGES_NAME, basename(file.path)), null, `${problem}; ${rebuilt}`);
  const wasSetAside = existsSync(join(pagesFolder(dataDir), DAMAGED_NAME));
  if (wasSetAside) {
    const text = `a damaged database that was set aside; ${KEEP_DAMAGED}`;
    found.leftOver.push({ file: join(PAGES_NAME, DAMAGED_NAME), offset: null, text });
  }
  const disk = await openNodeDisk({ dataDir: copy, mustSync: false });
  const damages: Damaged[] = [];
  const { saved, staged } = await recover(disk, PAGE_SIZES, (damage) => damages.push(damage));
  try {
    const [damage] = damages;
    if (damage !== undefined) return report(damage, damage.problem);
    const { slot, summary } = saved.head;
    found.state = { kind: "database", slot, bytes: summary.size };
    if (slot === 0 && keptPagesAmong(await disk.list()) === DAMAGED_NAME) {
      const advice = `If a restart cannot rebuild it, save its rows with: ${salvageCommand(dataDir)}`;
      const text = wasSetAside
        ? `it was damaged, and is not rebuilt yet: ${found.sourceOfState}. ${advice}`
        : `its heads are lost; ${rebuilt}`;
      found.find(PAGES_NAME, null, text);
    }
    if (!isDeep) return;
    checkBlocks(saved, range(0, saved.blocks), report);
    if (staged !== null) checkBlocks(staged, staged.numbers, report);
  } finally {
    await saved.generation.close();
  }
}

function checkBlocks(
  holder: BlockHolder,
  numbers: Iterable<number>,
  report: (first: Damaged, problem: string) => void,
): void {
  const buffer = new Uint8Array(BLOCK_BYTES);
  let first: Damaged | undefined;
  let count = 0;
  for (const number of numbers) {
    try {
      holder.read(number, buffer);
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
      first ??= error;
      count += 1;
    }
  }
  if (first !== undefined)
    report(first, count === 1 ? first.problem : `${count} blocks are damaged (the first: ${first.problem})`);
}
