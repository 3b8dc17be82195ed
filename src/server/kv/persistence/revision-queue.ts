// Takes revisions in any order and returns them roughly sorted, without the pause that sorting all of them would take.
import type { RevisionKey } from "../records/record-store.js";

/** Within a group of this many main revisions, the order is that of arrival. */
const GROUP_REVISIONS = 32;
/** A batch ends with the group that makes it this long. */
const BATCH = 1_000;

export class RevisionQueue {
  readonly #groups = new Map<number, RevisionKey[]>();
  size = 0;

  add(revision: RevisionKey): void {
    const number = Math.floor(revision.main / GROUP_REVISIONS);
    const group = this.#groups.get(number);
    if (group === undefined) this.#groups.set(number, [revision]);
    else group.push(revision);
    this.size += 1;
  }

  *inOrder(): Generator<RevisionKey[]> {
    let batch: RevisionKey[] = [];
    for (const number of Float64Array.from(this.#groups.keys()).sort()) {
      for (const revision of this.#groups.get(number)!) batch.push(revision);
      if (batch.length < BATCH) continue;
      yield batch;
      batch = [];
    }
    if (batch.length > 0) yield batch;
  }
}
