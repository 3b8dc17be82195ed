// In-memory replicas of a list of words, for tests of what embedding programs are told of changes.
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { StateCorrupt } from "../../src/library/machine/machine.js";
import { MemoryCluster } from "./memory-cluster.js";

/** The machine rejects the first of these words, and the second one stops its replica. */
export const REFUSED = "refused";
export const FATAL = "fatal";

/** Logs are so small that a replica which misses a few long words needs a snapshot. */
export class WordCluster extends MemoryCluster<string, number, string, string> {
  /** How often the query "last" was answered. */
  queries = 0;

  constructor(replicas: number) {
    const machine = () =>
      jsonMachine({
        initial: { words: [] as string[] },
        apply: (state, word: string) => {
          if (word === REFUSED) throw new Error("not this word");
          if (word === FATAL) throw new StateCorrupt("damaged");
          state.words.push(word);
          return state.words.length;
        },
        query: (state, query: string) => {
          if (query !== "last") throw new Error(`no query ${query}`);
          this.queries += 1;
          return state.words.at(-1) ?? "";
        },
      });
    super({ replicas, machine, segmentBytes: 1 << 14, tailBytes: 0, snapshotBytes: 1 << 14 });
  }

  async propose(id: number, ...words: readonly string[]): Promise<void> {
    for (const word of words) await this.clock.settle(this.replica(id).propose(word));
  }

  /** While `id` is cut off, the others execute so much that it needs a snapshot. Then it is connected again. */
  async leaveBehind(id: number): Promise<void> {
    const others = this.ids.filter((other) => other !== id);
    for (const other of others) this.network.cut(id, other);
    const helper = others[0]!;
    for (let i = 0; i < 100; i += 1) await this.propose(helper, `${i} `.padEnd(1000, "x"));
    await this.propose(helper, "latest");
    for (const other of others) this.network.heal(id, other);
  }
}
