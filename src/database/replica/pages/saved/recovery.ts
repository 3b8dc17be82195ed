// What a start finds in the folder. The state is the highest generation that has been saved. If that is damaged, the
// machine starts empty, and the replica rebuilds it from the log and from the other replicas.
// Rule: all files of the damaged state stay until another is saved, because a salvage needs its head and checksums.
import { BLOCK_BYTES } from "../../../blocks/blocks.js";
import { Damaged, type PageDisk, readExactly } from "../../../blocks/files/disk.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import { Generation, generationOf, nameOf } from "./generation.js";
import type { Journal } from "./journal.js";
import { SavedFile } from "./saved-file.js";

/** The last file that was given up. It may be the only copy. */
export const DAMAGED_NAME = "damaged.db";
/** The one before, if nothing shows that the last one has replaced it. */
const EARLIER_NAME = "damaged-earlier.db";

export interface StoredState {
  readonly saved: SavedFile;
  /** Has the pieces that the summary of `saved` names. */
  readonly staged: Journal | null;
}

export async function recover(
  disk: PageDisk,
  sizes: PageSizes,
  onSetAside: (damage: Damaged) => void,
): Promise<StoredState> {
  const names = await disk.list();
  const numbers = [...new Set(names.flatMap((name) => generationOf(name) ?? []))].sort((a, b) => b - a);
  let found: StoredState | null = null;
  for (const number of numbers) {
    if (!names.includes(nameOf(number, "pages"))) continue;
    const generation = new Generation(disk, number);
    try {
      // Loading creates the files that are missing, and a later start would take them for those of a first save.
      const hasSums = names.includes(nameOf(number, "sums"));
      const hasHeads = names.includes(nameOf(number, "head")) || names.includes(nameOf(number, "intent"));
      found = hasHeads ? await load(generation, sizes) : null;
      if (found !== null) break;
      if (numbers.length > 1 || (await isEmpty(generation))) continue;
      if (hasSums && hasHeads && (await hasNoChecksums(generation))) {
        await disk.rename(nameOf(number, "pages"), unsavedName(number));
        continue;
      }
      // Both heads are lost, and nothing else here has the rows.
      if (names.includes(DAMAGED_NAME)) await disk.rename(DAMAGED_NAME, EARLIER_NAME);
      await setAside(generation);
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
      await setAside(generation);
      onSetAside(error);
      break;
    } finally {
      if (found === null) await generation.close();
    }
  }
  const generation = found?.saved.generation ?? new Generation(disk, Math.max(0, ...numbers) + 1);
  try {
    const left = await disk.list();
    const isKept = (number: number): boolean =>
      found === null &&
      [DAMAGED_NAME, unsavedName(number)].some((name) => left.includes(name)) &&
      !left.includes(nameOf(number, "pages"));
    // Pages go last, or a crash would leave what looks like the rest of a damaged state.
    for (const name of left.toSorted((a, b) => Number(a.endsWith(".pages")) - Number(b.endsWith(".pages")))) {
      const number = generationOf(name);
      const isLeftOver = number === null ? name.startsWith("scratch-") : !isKept(number);
      if (isLeftOver && !generation.isOpen(name)) await disk.remove(name);
    }
    const stored = found ?? { saved: await SavedFile.open(generation, sizes), staged: null };
    await disk.syncDirectory();
    return stored;
  } catch (error) {
    await generation.close();
    throw error;
  }
}

async function load(generation: Generation, sizes: PageSizes): Promise<StoredState | null> {
  const saved = await SavedFile.open(generation, sizes);
  if (!(await saved.load())) return null;
  await saved.removeJournalsExcept([]);
  const { stagedIn, summary } = saved.head;
  return { saved, staged: summary.staged && (await saved.loadJournal(stagedIn, summary.staged)) };
}

/** No start uses the generation after this. It needs no disk space. */
export async function setAside(generation: Generation): Promise<void> {
  const { disk, number } = generation;
  // An empty file must not replace one with rows.
  if (await isEmpty(generation)) await disk.remove(nameOf(number, "pages"));
  else await disk.rename(nameOf(number, "pages"), DAMAGED_NAME);
  await disk.syncDirectory();
}

async function isEmpty(generation: Generation): Promise<boolean> {
  return (await (await generation.file("pages")).size()) === 0;
}

/** The pages of a first save that seems interrupted. They stay until the next save, in case the log lacks them. */
function unsavedName(number: number): string {
  return `state-${number}.unsaved`;
}

/** The pages to salvage. `damaged.db` comes second because it is never removed, so it may be from long ago. */
export function keptPagesAmong(names: readonly string[]): string | null {
  const unsaved = names.find((name) => name === unsavedName(generationOf(name) ?? 0));
  return unsaved ?? (names.includes(DAMAGED_NAME) ? DAMAGED_NAME : null);
}

/** A save writes them last, so the first one was interrupted, or three files were wiped together. */
async function hasNoChecksums(generation: Generation): Promise<boolean> {
  const sums = await generation.file("sums");
  const firstSheet = new Uint8Array(Math.min(await sums.size(), BLOCK_BYTES));
  return readExactly(sums, 0, firstSheet).every((byte) => byte === 0);
}

/** The files that were kept of a damaged state, beside its pages. */
export async function remainsBefore({ disk, number }: Generation): Promise<string[]> {
  return (await disk.list()).filter((name) => (generationOf(name) ?? number) < number);
}
