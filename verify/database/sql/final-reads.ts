// The invariant `readsAreFinal`: once a replica has reported a commit as unknown, and has then answered a read, that
// commit is in what the read has seen, or is never applied.
import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import type { QuickReads } from "../../../src/database/program/quick-reads.js";
import type { Context } from "../../../src/database/replica/sessions/context.js";
import { OutcomeUnknown } from "../../../src/library/replica/calls/errors.js";
import type { Query } from "../../../src/sql/hrana/backend.js";
import type { Executed, PageLife } from "../../../test/support/page-cluster.js";

export class FinalReads {
  /** The unknown commits that no read has followed yet, with their replicas. They outlast a restart. */
  readonly #unknown = new Map<StateId, number>();
  readonly #reads: { readonly commit: StateId; readonly seen: StateId }[] = [];

  watch({ id, replica }: PageLife, context: Context, quickReads: QuickReads): void {
    const propose = replica.propose.bind(replica);
    replica.propose = (entry) =>
      propose(entry).catch((error: unknown) => {
        // Its client is told a moment later.
        if (error instanceof OutcomeUnknown && entry.kind === "commit")
          replica.clock.soon(() => this.#unknown.set(entry.id, id));
        throw error;
      });
    for (const method of ["pinLatest", "pinRecent"] as const) {
      const pin: Context["pinRecent"] = context[method].bind(context);
      context[method] = async (freshVersion?: number) => {
        // Such a read has begun earlier, in the program's thread, so only its client can judge it.
        if (freshVersion !== undefined) return pin(freshVersion);
        const end = this.begin(id);
        const snapshot = await pin();
        end(snapshot.id);
        return snapshot;
      };
    }
    this.#watchQuickReads(id, quickReads);
  }

  /** A read begins on that replica. If it succeeds, call the result with the state that it has seen. */
  begin(id: number): (seen: StateId) => void {
    const earlier = [...this.#unknown].filter(([, owner]) => owner === id);
    return (seen) => {
      for (const [commit] of earlier) {
        this.#reads.push({ commit, seen });
        this.#unknown.delete(commit);
      }
    };
  }

  #watchQuickReads(id: number, quickReads: QuickReads): void {
    const { inPlace } = quickReads;
    const ends = new WeakMap<Query, (seen: StateId) => void>();
    const read = quickReads.read.bind(quickReads);
    quickReads.read = (query, values) => {
      ends.set(query, this.begin(id));
      return read(query, values);
    };
    const runNow = inPlace.runNow.bind(inPlace);
    inPlace.runNow = (task, snapshot) => {
      const result = runNow(task, snapshot);
      if (result !== null && !result.needsLock) ends.get(task.queries[0]!)!(snapshot.id);
      return result;
    };
  }

  check(log: readonly Executed[]): void {
    const states = log.flatMap(({ entry, isApplied }) =>
      entry.kind === "commit" && isApplied ? entry.id : [],
    );
    for (const { commit, seen } of this.#reads)
      assert.ok(
        states.indexOf(commit) <= states.indexOf(seen),
        `readsAreFinal: the unknown commit ${commit} is applied, although a later read has missed it`,
      );
  }
}
