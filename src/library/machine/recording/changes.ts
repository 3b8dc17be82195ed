// The changes of the running command: how to undo those that are made, and those that wait for it to succeed.
import { empty } from "../../../base/empty.js";
import { carryOutInCollection } from "./collections.js";
import type { KeyChanges } from "./journal.js";
import { carryOutInObject } from "./objects.js";

const ONLY_COMMANDS =
  "the state can be changed only by a command, and only while it runs: elsewhere, change a copy, such as one from toSorted()";

/** Its public methods are those of `Journal`. */
export class Changes {
  readonly #undos: (() => void)[] = [];
  readonly #changes = new Map<object, KeyChanges>();
  protected isChanging = false;
  /** How often a change was refused because no command was running. */
  refusals = 0;

  willChange(): void {
    if (this.isChanging) return;
    this.refusals += 1;
    throw new TypeError(ONLY_COMMANDS);
  }

  onUndo(undo: () => void): void {
    this.#undos.push(undo);
  }

  get hasChanges(): boolean {
    return this.#changes.size > 0;
  }

  changesOf(holder: object): KeyChanges | null {
    return this.#changes.size === 0 ? null : (this.#changes.get(holder) ?? null);
  }

  beginChanges(holder: object): KeyChanges {
    const begun = this.#changes.get(holder);
    if (begun !== undefined) return begun;
    const changes = { deleted: new Set<unknown>(), added: new Map<unknown, unknown>() };
    this.#changes.set(holder, changes);
    return changes;
  }

  protected begin(): void {
    this.isChanging = true;
  }

  protected carryOut(): void {
    if (this.#changes.size === 0) return;
    for (const [holder, changes] of this.#changes) {
      if (holder instanceof Map || holder instanceof Set) carryOutInCollection(holder, changes);
      else carryOutInObject(holder as Record<PropertyKey, unknown>, changes);
    }
  }

  protected undo(): void {
    for (let i = this.#undos.length - 1; i >= 0; i -= 1) this.#undos[i]!();
  }

  protected end(): void {
    this.isChanging = false;
    empty(this.#undos);
    if (this.#changes.size > 0) this.#changes.clear();
  }
}
