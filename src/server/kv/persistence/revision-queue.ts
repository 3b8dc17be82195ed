// Takes revisions in any order and returns them roughly sorted, without the pause that sorting all of them would take.
import type { RevisionKey } from "../records/record-store.js";
import type { StoreSizes } from "../sizes.js";

export class RevisionQueue {
  readonly #groups = new Map<number, RevisionKey[]>();
  readonly #sizes: StoreSizes;
  size = 0;

  constructor(sizes: StoreSizes) {
    this.#sizes = sizes;
  }

  add(revision: RevisionKey): void {
    const number = Math.floor(revision.main / this.#sizes.removalGroup);
    const group = this.#groups.get(number);
    if (group === undefined) this.#groups.set(number, [revision]);
    else group.push(revision);
    this.size += 1;
  }

  *inOrder(): Generator<RevisionKey[]> {
    let batch: RevisionKey[] = [];
    for (const number of Float64Array.from(this.#groups.keys()).sort()) {
      for (const revision of this.#groups.get(number)!) batch.push(revision);
      if (batch.length < this.#sizes.removalBatch) continue;
      yield batch;
      batch = [];
    }
    if (batch.length > 0) yield batch;
  }
}
