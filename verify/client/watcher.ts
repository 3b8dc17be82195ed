// A program's watch of all keys. It must get exactly the changes of the history, in order, on however many streams.
import { Closed, Compacted } from "../../src/client/api/errors.js";
import type { Watch } from "../../src/client/api/watch.js";
import { demand } from "../server/checks/answers.js";
import type { KeyChange } from "../sim/observer/key-history.js";
import { textOf } from "./keys.js";
import type { Program } from "./program.js";
import { PREFIX } from "./world.js";

export class Watcher {
  /** It has all changes up to this revision, or began later. */
  revision = 0;
  readonly #program: Program;

  constructor(program: Program) {
    this.#program = program;
  }

  /** One watch after the other, until the client is closed. */
  async run(): Promise<void> {
    const program = this.#program;
    const { log, dice } = program.world;
    while (!program.isClosed) {
      await this.#watch();
      await log.sleep(dice.below(300));
    }
  }

  async #watch(): Promise<void> {
    const program = this.#program;
    const { dice, truth, reached } = program.world;
    const floor = truth.floor().revision;
    const startRevision = dice.chance(0.5) ? Math.max(1, floor - dice.below(30)) : undefined;
    const watch = program.client.watch({ prefix: PREFIX }, { startRevision, prevKv: true });
    const start = await program.attempt(`the start of a watch from ${startRevision}`, () => watch.ready());
    if (start.kind === "failed") return;
    // Without a start revision, it may begin anywhere between the call and its answer.
    const earliest = startRevision ?? floor + 1;
    this.revision = (startRevision ?? truth.history.revision + 1) - 1;
    const end = await program.attempt("a watch", () => this.#follow(watch, earliest));
    if (end.kind === "answered" || end.error instanceof Closed) return;
    demand(end.error instanceof Compacted, () => `watchLasts: a watch ends with ${end.error}`);
    const { compactRevision } = truth.history;
    demand(
      compactRevision > earliest,
      () => `watchLasts: a watch from ${earliest} ends at compaction ${compactRevision}`,
    );
    reached.add("a watch ends at a compaction");
  }

  async #follow(watch: Watch, earliest: number): Promise<void> {
    const { truth, dice } = this.#program.world;
    let least = earliest;
    for await (const { revision, events } of watch.batches()) {
      demand(
        revision >= least,
        () => `watchUnique: a watch gets revision ${revision}, but was at ${least - 1}`,
      );
      const [missed] = this.#changes(this.revision, revision - 1);
      demand(missed === undefined, () => `watchReliable: a watch misses ${textOf(missed)}`);
      const found = events.map(({ type, kv }) => (type === "put" ? textOf(kv) : `no ${kv.key}`));
      const expected = this.#changes(revision - 1, revision).map((change) =>
        change.value === null ? `no ${change.key}` : textOf(change),
      );
      demand(
        String(found) === String(expected),
        () => `watchAtomic: a watch gets [${found}], not [${expected}]`,
      );
      truth.confirm({ revision });
      this.revision = revision;
      least = revision + 1;
      if (dice.chance(0.003)) return;
    }
  }

  #changes(after: number, upTo: number): KeyChange[] {
    return this.#program.world.truth.history.between(after, upTo).filter(({ key }) => key.startsWith(PREFIX));
  }
}
