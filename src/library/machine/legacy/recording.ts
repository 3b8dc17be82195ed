// Runs a command exactly as Synod 0.2.0 did, so that its logs give the same state. Unlike `Recording`, it
// puts the program's own objects into the state, and refuses buffers and frozen objects.
import { empty } from "../../../base/empty.js";
import { copyOfThrown } from "../copy.js";
import { describeKind, isPlain, isPlainArray } from "../plain.js";
import { ArrayHandler } from "../recording/arrays.js";
import { Changes } from "../recording/changes.js";
import { type Collection, type Methods, mapMethods, setMethods, sizeOf } from "../recording/collections.js";
import { isObject, type Journal, RAW, rawOf } from "../recording/journal.js";
import { FIXED, ObjectHandler, REFUSALS } from "../recording/objects.js";
import { makeSlot, type Slot } from "../slot.js";

type Fields = Record<string | number, unknown>;

const ADVICE = "the state can hold JSON, undefined, NaN, bigints, Date, Map, Set and Uint8Array";

export class LegacyRecording extends Changes implements Journal {
  /** How a command sees an object of the state: through a wrapper, or as it is if the command has added it. */
  readonly #views: Slot<object | null>;
  readonly #objects: ObjectHandler;
  readonly #arrays: ArrayHandler;
  readonly #maps: CollectionHandler;
  readonly #sets: CollectionHandler;
  /** New objects in the state or in the result. */
  readonly #added: object[];
  /** Dates and bytes that the command has seen; they have no wrapper. */
  readonly #lent: Set<object>;

  constructor() {
    super();
    this.#views = makeSlot();
    this.#objects = new ObjectHandler(this);
    this.#arrays = new ArrayHandler(this);
    this.#maps = new CollectionHandler(this, "Map");
    this.#sets = new CollectionHandler(this, "Set");
    this.#added = [];
    this.#lent = new Set();
  }

  /** Returns the result of `command`. If it throws, so does this, and `state` is as it was before. */
  run(state: object, command: (state: object) => unknown): unknown {
    this.begin();
    try {
      const result = command(this.shown(state) as object);
      this.#settle(0, true);
      const settled = this.#added.length;
      const given = isObject(result) ? this.#withoutView(result) : result;
      this.#settle(settled, false);
      this.carryOut();
      return given;
    } catch (thrown) {
      // It may refer to parts of the state, which change now.
      const copy = copyOfThrown(thrown);
      this.undo();
      throw copy;
    } finally {
      this.#end();
    }
  }

  #end(): void {
    this.end();
    for (let i = 0; i < this.#added.length; i += 1) this.#views.set(this.#added[i]!, null);
    empty(this.#added);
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
    if (!this.isChanging || this.#lent.has(value)) return;
    this.#lent.add(value);
    const before = value instanceof Date ? value.getTime() : value.slice();
    this.onUndo(() => {
      if (value instanceof Date) value.setTime(before as number);
      else value.set(before as Uint8Array);
    });
  }

  held(value: unknown): unknown {
    return rawOf(value);
  }

  shownList(list: unknown[]): unknown {
    return this.shown(list);
  }

  iterator<T>(generator: Generator<T>): Generator<T> {
    return generator;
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
}

class CollectionHandler implements ProxyHandler<Collection> {
  readonly #journal: Journal;
  readonly #methods: Methods;
  readonly setPrototypeOf = REFUSALS.setPrototypeOf;
  readonly preventExtensions = REFUSALS.preventExtensions;

  constructor(journal: Journal, kind: "Map" | "Set") {
    this.#journal = journal;
    this.#methods = kind === "Map" ? mapMethods(journal) : setMethods(journal);
  }

  get(raw: Collection, key: PropertyKey): unknown {
    if (key === RAW) return raw;
    if (key === "size") return sizeOf(raw, this.#journal.changesOf(raw));
    if (key === Symbol.iterator) return this.#methods.iterate;
    if (typeof key === "string" && Object.hasOwn(this.#methods, key)) return this.#methods[key];
    return Reflect.get(raw, key);
  }

  set(raw: Collection, key: PropertyKey): never {
    const kind = raw instanceof Map ? "Map: use set(key, value)" : "Set: use add(value)";
    throw new TypeError(`cannot set the field ${String(key)} of a ${kind}`);
  }

  defineProperty(raw: Collection, key: PropertyKey): never {
    return this.set(raw, key);
  }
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
