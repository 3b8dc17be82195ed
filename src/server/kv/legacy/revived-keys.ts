// Repairs an index that release 0.3.0 wrote while a compaction freed a key's history. It may have a put of that key
// but lack the delete that followed, so the key seems to exist at the compacted revision. Its next change gives that
// away: the record says that it created the key.
import { visitInSteps } from "../reads/steps.js";
import type { RevisionKey } from "../records/record-store.js";
import type { StoreSizes } from "../sizes.js";
import { type KeyIndex, NO_KEY } from "../state/key-index.js";
import { outlinesOf } from "../state/record.js";

/** The put that follows the compacted revision, for each key that exists there but may have been created since. */
export async function doubtfulPuts(
  index: KeyIndex,
  compactRevision: number,
  sizes: StoreSizes,
  pause: () => Promise<void>,
): Promise<RevisionKey[]> {
  const puts: RevisionKey[] = [];
  const addFirst = (main: number, mark: number): boolean => {
    if (mark % 2 === 0) puts.push({ main, sub: mark / 2 });
    return false;
  };
  const look = (_: string, id: number): boolean => {
    const hasLasted = index.isLive(id) && index.created(id) <= compactRevision;
    if (!hasLasted && index.isLiveAt(id, compactRevision))
      index.forEachChange(id, compactRevision + 1, addFirst);
    return true;
  };
  const budget = { left: sizes.readBudget };
  for (const _ of visitInSteps(index, { start: "", end: null }, budget, look)) {
    await pause();
    budget.left = sizes.readBudget;
  }
  return puts;
}

/** `body` is the record of a doubtful put. */
export function repairKey(
  index: KeyIndex,
  compactRevision: number,
  { main, sub }: RevisionKey,
  body: Uint8Array,
): void {
  const { key, version } = outlinesOf(body, main, sub)[0]!;
  const id = index.find(key);
  if (version === 1 && id !== NO_KEY) index.forgetUpTo(id, compactRevision);
}
