// What commands and queries see in place of a `Map` or `Set` of the state: a real one, whose own methods lead to the
// state. Libraries such as lodash ask the engine whether something is a map, and would take a proxy for an empty one.

import { makeSlot } from "../slot.js";
import { MAP } from "../state-format.js";
import { emptyOf, flawOf } from "../storable.js";
import { type Collection, type Methods, mapMethods, setMethods, sizeOf } from "./collections.js";
import { type Journal, type Owner, type Ownership, RAW, rawOf, resumable } from "./journal.js";
import { INSPECT } from "./wrappers.js";

/** The only real entry. What reads a collection without its methods, like `v8.serialize`, fails on a function. */
function copyTheCollectionOfTheStateFirst(): void {}

export class StandIns {
  readonly #journal: Journal & Ownership;
  readonly #owners = makeSlot<Owner | null>();
  readonly #kind: number;
  readonly #native: Map<unknown, unknown>;
  readonly #properties: PropertyDescriptorMap;
  /** How many of them have a name. */
  readonly #names: number;

  /** `kind` is that of maps or that of sets. */
  constructor(journal: Journal & Ownership, kind: number) {
    const type = (kind === MAP ? Map : Set) as MapConstructor;
    const methods = (kind === MAP ? { ...mapMethods(journal), ...UPSERTS } : setMethods(journal)) as Methods;
    for (const name of ["keys", "values", "entries", "iterate"]) {
      const iterate = methods[name] as (this: Collection) => Generator<unknown>;
      Object.assign(methods, {
        [name](this: Collection) {
          return resumable(iterate.call(this));
        },
      });
    }
    const detourOf = (standIn: Collection): object | null =>
      journal.detour(this.#owners.get(standIn) ?? null, rawOf(standIn) as object);
    /** The getter of a method, which leads elsewhere if the stand-in is used out of turn. */
    const getterOf = (key: PropertyKey, method: unknown) =>
      function (this: Collection): unknown {
        const detour = detourOf(this);
        return detour === null ? method : Reflect.get(detour, key).bind(detour);
      };
    this.#journal = journal;
    this.#kind = kind;
    this.#native = type.prototype;
    this.#properties = {
      size: {
        get(this: Collection) {
          const raw = rawOf(this) as Collection;
          return (detourOf(this) as Collection | null)?.size ?? sizeOf(raw, journal.changesOf(raw));
        },
      },
      [Symbol.iterator]: { get: getterOf(Symbol.iterator, methods.iterate) },
      [INSPECT]: {
        value(this: Map<unknown, unknown>) {
          return new type(this);
        },
      },
    };
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type.prototype))) {
      if (name === "constructor" || typeof value !== "function") continue;
      // Methods that the program has added use the others.
      const method = methods[name] ?? (String(value).includes("[native code]") ? unknownMethod(name) : null);
      if (method !== null)
        this.#properties[name] = { get: getterOf(name, method), set: hide(name), configurable: true };
    }
    this.#names = Object.keys(this.#properties).length;
  }

  make(raw: object): object {
    const standIn = emptyOf(this.#kind) as Map<unknown, unknown> & Set<unknown>;
    if (this.#kind === MAP) standIn.set(copyTheCollectionOfTheStateFirst, null);
    else standIn.add(copyTheCollectionOfTheStateFirst);
    this.#owners.set(standIn, this.#journal.owner);
    return Object.defineProperty(Object.defineProperties(standIn, this.#properties), RAW, { value: raw });
  }

  /** Says what was done to `standIn` that has not reached the state; null if nothing. */
  flawOf(standIn: object): string | null {
    if (Reflect.get(this.#native, "size", standIn) !== 1) return "was changed without its own methods";
    if (Object.getOwnPropertySymbols(standIn).length > 3) return "has a symbol as a key";
    const hasMore = Object.getOwnPropertyNames(standIn).length > this.#names;
    const flaw = flawOf(standIn, this.#kind) ?? (hasMore ? "has a property that is not enumerable" : null);
    return flaw === null ? null : `${flaw}: use ${this.#kind === MAP ? "set(key, value)" : "add(value)"}`;
  }
}

/** Only where maps have them: from Node.js 26 on. */
const UPSERTS = {
  getOrInsert(this: Map<unknown, unknown>, key: unknown, value: unknown) {
    if (!this.has(key)) this.set(key, value);
    return this.get(key);
  },
  getOrInsertComputed(this: Map<unknown, unknown>, key: unknown, compute: (key: unknown) => unknown) {
    if (!this.has(key)) this.set(key, compute(key === 0 ? 0 : key));
    return this.get(key);
  },
};

/** A method of a later JavaScript would find no entries. */
function unknownMethod(name: string): () => never {
  return () => {
    throw new TypeError(`${name} does not work on a Map or Set of the state: call it on a copy`);
  };
}

/** An assignment makes an ordinary property, as in any other collection, which is noticed later. */
function hide(name: string): (this: object, value: unknown) => void {
  return function (value) {
    Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
  };
}
