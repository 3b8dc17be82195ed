// How a command sees a plain object of the state.
import { type Journal, type KeyChanges, RAW } from "./journal.js";

type Fields = Record<PropertyKey, unknown>;

export const FIXED =
  "objects in the state can only have plain fields: they cannot be frozen, and have no getters and no other prototype";

/** For all wrappers: what would be lost in a snapshot is refused. */
export const REFUSALS = {
  setPrototypeOf(): never {
    throw new TypeError(FIXED);
  },
  preventExtensions(): never {
    throw new TypeError(FIXED);
  },
} satisfies ProxyHandler<object>;

/** The value that `Object.defineProperty` sets. */
export function plainValueOf({ value, get, set, ...flags }: PropertyDescriptor): unknown {
  const isPlain = get === undefined && set === undefined && !Object.values(flags).includes(false);
  if (!isPlain) throw new TypeError(FIXED);
  return value;
}

export class ObjectHandler implements ProxyHandler<Fields> {
  readonly #journal: Journal;
  readonly setPrototypeOf = REFUSALS.setPrototypeOf;
  readonly preventExtensions = REFUSALS.preventExtensions;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  get(raw: Fields, key: PropertyKey): unknown {
    const value = raw[key];
    // Most reads end here.
    if (typeof value !== "object" && value !== undefined && !this.#journal.hasChanges) return value;
    return this.#get(raw, key);
  }

  #get(raw: Fields, key: PropertyKey): unknown {
    if (key === RAW) return raw;
    // The prototype is not part of the state, and shared by all objects of the process.
    if (key === "__proto__" && !Object.hasOwn(raw, key)) return undefined;
    const changes = this.#journal.changesOf(raw);
    if (changes === null || !isChanged(changes, key)) return this.#journal.shown(raw[key]);
    if (changes.added.has(key)) return this.#journal.shown(changes.added.get(key));
    return (Object.getPrototypeOf(raw) as Fields | null)?.[key];
  }

  has(raw: Fields, key: PropertyKey): boolean {
    const changes = this.#journal.changesOf(raw);
    if (changes === null || !isChanged(changes, key)) return key in raw;
    return changes.added.has(key) || key in ((Object.getPrototypeOf(raw) as Fields | null) ?? {});
  }

  set(raw: Fields, key: PropertyKey, value: unknown, receiver: unknown): boolean {
    // An object that has this one as its prototype gets a field of its own.
    if (this.#journal.shown(raw) !== receiver) {
      return Reflect.defineProperty(receiver as object, key, {
        value,
        writable: true,
        enumerable: true,
        configurable: true,
      });
    }
    this.#set(raw, key, value);
    return true;
  }

  #set(raw: Fields, key: PropertyKey, value: unknown): void {
    const journal = this.#journal;
    journal.willChange();
    if (key === "__proto__") throw new TypeError('an object in the state cannot have the key "__proto__"');
    if (typeof key === "symbol") throw new TypeError("an object in the state cannot have a symbol as a key");
    const stored = journal.stored(value);
    const changes = journal.changesOf(raw);
    const isOwn = Object.hasOwn(raw, key);
    if (changes !== null && (changes.deleted.has(key) || !isOwn)) {
      changes.added.set(key, stored);
      return;
    }
    const before = raw[key];
    journal.onUndo(() => {
      if (isOwn) raw[key] = before;
      else delete raw[key];
    });
    raw[key] = stored;
  }

  deleteProperty(raw: Fields, key: PropertyKey): boolean {
    this.#journal.willChange();
    if (this.#journal.changesOf(raw)?.added.delete(key)) return true;
    if (Object.hasOwn(raw, key)) this.#journal.beginChanges(raw).deleted.add(key);
    return true;
  }

  defineProperty(raw: Fields, key: PropertyKey, descriptor: PropertyDescriptor): boolean {
    this.#set(raw, key, plainValueOf(descriptor));
    return true;
  }

  ownKeys(raw: Fields): (string | symbol)[] {
    const changes = this.#journal.changesOf(raw);
    if (changes === null) return Reflect.ownKeys(raw);
    const keys = Object.create(null) as Fields;
    for (const key of Reflect.ownKeys(raw)) if (!changes.deleted.has(key)) keys[key] = true;
    for (const key of changes.added.keys()) keys[key as string] = true;
    // Keys that are numbers come first.
    return Reflect.ownKeys(keys);
  }

  getOwnPropertyDescriptor(raw: Fields, key: PropertyKey): PropertyDescriptor | undefined {
    const changes = this.#journal.changesOf(raw);
    const isOwn =
      changes === null || !isChanged(changes, key) ? Object.hasOwn(raw, key) : changes.added.has(key);
    if (!isOwn) return undefined;
    return { value: this.get(raw, key), writable: true, enumerable: true, configurable: true };
  }
}

function isChanged({ deleted, added }: KeyChanges, key: PropertyKey): boolean {
  return deleted.has(key) || added.has(key);
}

/** Deletes and adds in `raw` what a successful command has. */
export function carryOutInObject(raw: Fields, { deleted, added }: KeyChanges): void {
  for (const key of deleted) delete raw[key as string];
  for (const [key, value] of added) raw[key as string] = value;
}
