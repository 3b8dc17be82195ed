// The invariant `readsAreFinal`: once a replica has reported a commit as unknown, and has then answered a read, that
// commit is in what the read has seen, or is never applied.
import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import type { Context } from "../../../src/database/replica/sessions/context.js";
import { OutcomeUnknown } from "../../../src/library/replica/calls/errors.js";
import type { Executed, PageLife } from "../../../test/support/page-cluster.js";

export class FinalReads {
  /** The unknown commits that no read has followed yet, with their replicas. They outlast a restart. */
  readonly #unknown = new Map<StateId, number>();
  readonly #reads: { readonly commit: StateId; readonly seen: StateId }[] = [];

  watch({ id, replica }: PageLife, context: Context): void {
    const propose = replica.propose.bind(replica);
    replica.propose = (entry) =>
      propose(entry).catch((error: unknown) => {
        // Its client is told a moment later.
        if (error instanceof OutcomeUnknown && entry.kind === "commit")
          replica.clock.soon(() => this.#unknown.set(entry.id, id));
        throw error;
      });
    for (const method of ["pinLatest", "pinRecent"] as const) {
      const pin = context[method].bind(context);
      context[method] = async () => {
        const earlier = [...this.#unknown].filter(([, owner]) => owner === id);
        const snapshot = await pin();
        for (const [commit] of earlier) {
          this.#reads.push({ commit, seen: snapshot.id });
          this.#unknown.delete(commit);
        }
        return snapshot;
      };
    }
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
