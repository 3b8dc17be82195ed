// Runs a command so that it leaves no trace if it throws. The command sees the state through wrappers that note how to
// undo each change, so this takes as long as the changes did, however large the state is.
import { empty } from "../../../base/empty.js";
import { copyOfThrown } from "../copy.js";
import { describeKind, isPlain, isPlainArray } from "../plain.js";
import { makeSlot, type Slot } from "../slot.js";
import { ArrayHandler } from "./arrays.js";
import { type Collection, CollectionHandler, carryOutInCollection } from "./collections.js";
import { isObject, type Journal, type KeyChanges, rawOf } from "./journal.js";
import { carryOutInObject, FIXED, ObjectHandler } from "./objects.js";

type Fields = Record<string | number, unknown>;

const ADVICE = "the state can hold JSON, undefined, NaN, bigints, Date, Map, Set and Uint8Array";
const OVER =
  "the state can be changed only by a command, and only while it runs: elsewhere, change a copy, such as one from toSorted()";

export class Recording implements Journal {
  /** How a command sees an object of the state: through a wrapper, or as it is if the command has added it. */
  readonly #views: Slot<object | null>;
  readonly #objects: ObjectHandler;
  readonly #arrays: ArrayHandler;
  readonly #maps: CollectionHandler;
  readonly #sets: CollectionHandler;
  readonly #undos: (() => void)[];
  readonly #changes: Map<object, KeyChanges>;
  /** New objects in the state or in the result. */
  readonly #added: object[];
  /** Dates and bytes that the command has seen; they have no wrapper. */
  readonly #lent: Set<object>;
  #isRunning: boolean;

  constructor() {
    this.#views = makeSlot();
    this.#objects = new ObjectHandler(this);
    this.#arrays = new ArrayHandler(this);
    this.#maps = new CollectionHandler(this, "Map");
    this.#sets = new CollectionHandler(this, "Set");
    this.#undos = [];
    this.#changes = new Map();
    this.#added = [];
    this.#lent = new Set();
    this.#isRunning = false;
  }

  /** Returns the result of `command`. If it throws, so does this, and `state` is as it was before. */
  run(state: object, command: (state: object) => unknown): unknown {
    this.#isRunning = true;
    try {
      const result = command(this.shown(state) as object);
      this.#settle(0, true);
      const settled = this.#added.length;
      const given = isObject(result) ? this.#withoutView(result) : result;
      this.#settle(settled, false);
      for (const [holder, changes] of this.#changes) carryOut(holder, changes);
      return given;
    } catch (thrown) {
      // It may refer to parts of the state, which change now.
      const copy = copyOfThrown(thrown);
      for (let i = this.#undos.length - 1; i >= 0; i -= 1) this.#undos[i]!();
      throw copy;
    } finally {
      this.#end();
    }
  }

  #end(): void {
    this.#isRunning = false;
    empty(this.#undos);
    for (let i = 0; i < this.#added.length; i += 1) this.#views.set(this.#added[i]!, null);
    empty(this.#added);
    if (this.#changes.size > 0) this.#changes.clear();
    if (this.#lent.size > 0) this.#lent.clear();
  }

  shown(value: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    return this.#views.get(value) ?? this.#viewOf(value);
  }

  #viewOf(value: object): object {
    if (value instanceof Date || value instanceof Uint8Array) {
      this.#lend(value);
      return value;
    }
    const view = new Proxy(value, this.#handlerOf(value) as ProxyHandler<object>);
    this.#views.set(value, view);
    return view;
  }

  #handlerOf(value: object): ObjectHandler | ArrayHandler | CollectionHandler {
    if (Array.isArray(value)) return this.#arrays;
    if (value instanceof Map) return this.#maps;
    return value instanceof Set ? this.#sets : this.#objects;
  }

  #lend(value: Date | Uint8Array): void {
    if (!this.#isRunning || this.#lent.has(value)) return;
    this.#lent.add(value);
    const before = value instanceof Date ? value.getTime() : value.slice();
    this.#undos.push(() => {
      if (value instanceof Date) value.setTime(before as number);
      else value.set(before as Uint8Array);
    });
  }

  stored(value: unknown): unknown {
    if (isObject(value)) return this.#withoutView(value);
    if (typeof value === "function" || typeof value === "symbol") refuse(value);
    return value;
  }

  /** The object itself if it is a new one, which then has to be settled. */
  #withoutView(value: object): object {
    const raw = rawOf(value) as object;
    if (raw === value && !this.#views.get(value)) {
      this.#views.set(value, value);
      this.#added.push(value);
    }
    return raw;
  }

  /**
   * Replaces the wrappers in new objects, from the one at `from` on, by what they stand for. Throws if the state cannot
   * hold one of them.
   */
  #settle(from: number, isStored: boolean): void {
    const added = this.#added;
    // The list grows meanwhile.
    for (let i = from; i < added.length; i += 1) {
      const value = added[i]!;
      if (isStored) checkStorable(value);
      if (value instanceof Map || value instanceof Set) this.#settleEntries(value, isStored);
      else if (Array.isArray(value)) {
        const elements = value as unknown as Fields;
        for (let at = 0; at < value.length; at += 1) this.#settleField(elements, at, isStored);
      } else if (isPlain(value)) this.#settleFields(value, isStored);
    }
  }

  #settleFields(value: object, isStored: boolean): void {
    const fields = value as Fields;
    for (const key in fields) this.#settleField(fields, key, isStored);
  }

  #settleField(fields: Fields, key: string | number, isStored: boolean): void {
    const part = fields[key];
    if (isObject(part)) {
      const raw = this.#withoutView(part);
      // A result may be frozen. Its wrappers can stay, because the caller gets a copy.
      if (raw !== part) Reflect.set(fields, key, raw);
    } else if (isStored && (typeof part === "function" || typeof part === "symbol")) refuse(part, key);
  }

  #settleEntries(value: Collection, isStored: boolean): void {
    const settled = (part: unknown) => {
      if (isObject(part)) return this.#withoutView(part);
      return isStored ? this.stored(part) : part;
    };
    const entries = Array.from(value.entries());
    const raw = entries.map(([key, part]) => [settled(key), settled(part)] as const);
    if (raw.every(([key, part], i) => key === entries[i]![0] && part === entries[i]![1])) return;
    value.clear();
    for (const [key, part] of raw) {
      if (value instanceof Map) value.set(key, part);
      else value.add(key);
    }
  }

  willChange(): void {
    if (!this.#isRunning) throw new TypeError(OVER);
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
}

function carryOut(holder: object, changes: KeyChanges): void {
  if (holder instanceof Map || holder instanceof Set) carryOutInCollection(holder, changes);
  else carryOutInObject(holder as Fields, changes);
}

function checkStorable(value: object): void {
  const prototype: unknown = Object.getPrototypeOf(value);
  const isStorable =
    prototype === Object.prototype ||
    prototype === Map.prototype ||
    prototype === Set.prototype ||
    prototype === Date.prototype ||
    prototype === Uint8Array.prototype ||
    (Array.isArray(value) ? isPlainArray(value) : isPlain(value));
  if (!isStorable) refuse(value);
  if (!Object.isExtensible(value)) throw new TypeError(FIXED);
}

function refuse(value: unknown, key?: string | number): never {
  const where = key === undefined ? "" : ` (as ${JSON.stringify(key)})`;
  throw new TypeError(`cannot put ${describeKind(value)} into the state${where}: ${ADVICE}`);
}
