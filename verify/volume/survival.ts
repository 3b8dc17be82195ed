// Compares what each new owner finds with what the kernel of the last one has seen: it must be one of those states
// (M1), and none from before a sync or an answer to a client (M2, M3), even if that owner still runs (M4).
import assert from "node:assert/strict";
import { isDirectory, Mode, ROOT } from "../../src/volume/store/records.js";
import type { Dice } from "../dice.js";
import type { Kernel } from "./kernel.js";
import { describe, EMPTY, type Facts, Tree } from "./model.js";
import { Program } from "./program.js";
import type { Reach } from "./situations.js";

const NEW_VOLUME = new Tree(new Map([[ROOT, { ...EMPTY, mode: Mode.directory | 0o755, uid: 0, gid: 0 }]]));

export type Past = Pick<Program, "history" | "unanswered" | "synced">;

export class Survival {
  readonly #dice: Dice;
  readonly #reach: Reach;
  /** For each program that has a successor, the index of the state that this has found. */
  readonly survived = new Map<Past, number>();
  #last: Past | null;

  constructor(dice: Dice, reach: Reach, restored: Past | null = null) {
    this.#last = restored;
    this.#dice = dice;
    this.#reach = reach;
  }

  /** The program that goes on with the files that `describeMount` has found. */
  successorOn(kernel: Kernel, found: string): Program {
    const program = new Program(kernel, this.#stateLike(found), this.#dice.fork("program"), this.#reach);
    this.#last = program;
    return program;
  }

  /** Also call this at the end, since a predecessor may be told of a sync long after it has been replaced. */
  check(): void {
    for (const [{ synced }, index] of this.survived)
      assert.ok(
        synced <= index,
        `keepsConfirmed: state ${synced} was confirmed, but a successor has found state ${index}`,
      );
  }

  #stateLike(found: string): Tree {
    const last = this.#last;
    const states = last === null ? [NEW_VOLUME] : [...last.history, ...last.unanswered];
    const index = states.findLastIndex((tree) => tree.describe(ROOT) === found);
    assert.ok(index >= 0, `seenState: a successor finds files that the kernel has never seen:\n${found}`);
    if (last !== null) {
      this.survived.set(last, index);
      this.check();
      if (index > last.synced) this.#reach("a takeover keeps changes that were not synced");
      if (index < last.history.length - 1) this.#reach("a takeover loses changes that were not synced");
    }
    // Two states may differ only in an inode without a name. If that was never stored, its number is free again.
    const tree = states[index]!;
    const stored = new Set([
      ...tree.paths(ROOT).map(([, id]) => id),
      ...states[last?.synced ?? 0]!.nodes.keys(),
    ]);
    return new Tree(new Map([...tree.nodes].filter(([id]) => stored.has(id))));
  }
}

/** All that can be reached from the root, in the words of `describe`. */
export async function describeMount(kernel: Kernel): Promise<string> {
  const files: [string, Facts][] = [];
  const visit = async (path: string, id: number): Promise<void> => {
    const facts = await kernel.facts(id);
    files.push([path, facts]);
    if (!isDirectory(facts)) return;
    for (const { name } of (await kernel.list(id, 4096)).slice(2))
      await visit(`${path}/${name}`, (await kernel.lookUp(id, name)).id);
  };
  await visit("", ROOT);
  return describe(files);
}
