// What a command puts into the state. Rule: the state gets copies, so that it shares nothing with the program's
// constants. Until the command ends they are empty, and it sees its own objects in their place, as in plain JavaScript.
import { empty } from "../../../base/empty.js";
import type { Slot } from "../slot.js";
import { emptyOf, FOREIGN, kindOf } from "../storable.js";
import { type Content, contentOf, fill, isBytes, isSame, lossOf, NOT_SET, refill } from "./content.js";

interface Addition {
  /** What the command has given; possibly something that the state cannot hold. */
  readonly given: unknown;
  /** What the command has assigned: `given`, or an object around it. */
  readonly root: unknown;
  readonly kind: number;
  readonly copy: object;
  /** The content of `given` when it was added, and the same as the state holds it. */
  readonly first: Content;
  held: Content;
  /** Its content when the command has ended; null until that is known. */
  last: Content | null;
}

/** Something that the state cannot hold. `what` continues a sentence that begins with its path. */
export interface Flaw {
  readonly value: unknown;
  readonly root: unknown;
  readonly what: string;
}

export class Additions {
  readonly #views: Slot<unknown>;
  readonly #behind: (view: object) => object | undefined;
  readonly #all: Addition[] = [];
  readonly #copies = new Map<unknown, object>();
  /** Those before this one have copies of their parts. */
  #done = 0;

  /** `views` has what a command sees of an object of the state, and `behind` is the way back. */
  constructor(views: Slot<unknown>, behind: (view: object) => object | undefined) {
    this.#views = views;
    this.#behind = behind;
  }

  copyOf(given: unknown): object | undefined {
    return this.#all.length === 0 ? undefined : this.#copies.get(given);
  }

  /** Returns what the state holds for `value`. */
  add(value: unknown): unknown {
    const held = this.#held(value, value);
    if (this.#done < this.#all.length) this.#addParts();
    return held;
  }

  #held(value: unknown, root: unknown): unknown {
    if (typeof value === "object") {
      const raw = value === null ? null : this.#behind(value);
      if (raw !== undefined) return raw;
    } else if ((typeof value !== "function" && typeof value !== "symbol") || value === NOT_SET) return value;
    return this.copyOf(value) ?? this.#begin(value, root);
  }

  #begin(given: unknown, root: unknown): object {
    const kind = kindOf(given);
    const first = contentOf(given, kind);
    const copy = emptyOf(kind, isBytes(kind) ? (given as Uint8Array).length : first.length);
    this.#all.push({ given, root, kind, copy, first, held: first, last: null });
    this.#copies.set(given, copy);
    this.#views.set(copy, given);
    return copy;
  }

  /** No recursion, because a linked list may be long. */
  #addParts(): void {
    for (; this.#done < this.#all.length; this.#done += 1) {
      const addition = this.#all[this.#done]!;
      addition.held = this.#heldOf(addition, addition.first);
    }
  }

  #heldOf({ kind, root }: Addition, content: Content): Content {
    if (isBytes(kind)) return content;
    let held = content as unknown[];
    for (let i = 0; i < content.length; i += 1) {
      const part = content[i];
      if (typeof part === "string" || typeof part === "number") continue;
      if (held === content) held = content.slice();
      held[i] = this.#held(part, root);
    }
    return held;
  }

  /** Call this when the command has returned. Fills the copies, unless it finds a flaw. */
  finish(): Flaw | null {
    // The list grows meanwhile.
    for (let i = 0; i < this.#all.length; i += 1) {
      this.#addParts();
      const addition = this.#all[i]!;
      const { given, root, kind, copy, first } = addition;
      const last = contentOf(given, kind);
      const isResized = isBytes(kind) && (given as Uint8Array).length !== (copy as Uint8Array).length;
      const what = isResized ? "has changed its length" : lossOf(given, kind, last);
      if (what !== null) return { value: given, root, what };
      addition.last = isSame(first, last) ? first : last;
      fill(copy, kind, addition.last === first ? addition.held : this.#heldOf(addition, last));
    }
    return null;
  }

  /** Takes back what the command has changed in its objects since it added them, because they may be constants. */
  restore(except?: ReadonlySet<unknown>): void {
    for (const { given, kind, first, last } of this.#all) {
      if (last === first || kind === FOREIGN || except?.has(given) === true) continue;
      if (last === null) {
        const content = contentOf(given, kind);
        if (isSame(first, content) || lossOf(given, kind, content) !== null) continue;
      }
      refill(given as object, kind, first);
    }
  }

  end(): void {
    const all = this.#all;
    if (all.length === 0) return;
    for (let i = 0; i < all.length; i += 1) this.#views.set(all[i]!.copy, null);
    empty(all);
    this.#copies.clear();
    this.#done = 0;
  }
}
