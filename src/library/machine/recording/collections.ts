// How a command sees a `Map` or `Set` of the state. A set is treated as a map from each value to itself.
import { type Journal, type KeyChanges, rawOf } from "./journal.js";

export type Collection = Map<unknown, unknown> | Set<unknown>;
export type Methods = Readonly<Record<string, (this: Collection, ...given: never[]) => unknown>>;

/** Methods of sets that create a new one, or compare. Older versions of Node.js do not have them. */
const SET_ALGEBRA = [
  "union",
  "intersection",
  "difference",
  "symmetricDifference",
  "isSubsetOf",
  "isSupersetOf",
  "isDisjointFrom",
];

export function sizeOf(raw: Collection, changes: KeyChanges | null): number {
  return changes === null ? raw.size : raw.size - changes.deleted.size + changes.added.size;
}

/** What maps and sets have in common. */
function commonMethods(journal: Journal) {
  return {
    has(collection: Collection, key: unknown): boolean {
      const raw = rawOf(collection) as Collection;
      const changes = journal.changesOf(raw);
      if (changes === null) return raw.has(key);
      return changes.added.has(key) || (raw.has(key) && !changes.deleted.has(key));
    },
    delete(collection: Collection, key: unknown): boolean {
      const raw = rawOf(collection) as Collection;
      journal.willChange();
      if (journal.changesOf(raw)?.added.delete(key)) return true;
      if (!raw.has(key)) return false;
      const { deleted } = journal.beginChanges(raw);
      if (deleted.has(key)) return false;
      deleted.add(key);
      return true;
    },
    clear(collection: Collection): void {
      const raw = rawOf(collection) as Collection;
      journal.willChange();
      const { deleted, added } = journal.beginChanges(raw);
      for (const key of raw.keys()) deleted.add(key);
      added.clear();
    },
    /** The keys and values in order, including those that are added meanwhile. */
    *entries(collection: Collection): Generator<[unknown, unknown]> {
      const raw = rawOf(collection) as Collection;
      for (const [key, value] of raw.entries()) {
        if (journal.changesOf(raw)?.deleted.has(key) !== true)
          yield [journal.shown(key), journal.shown(value)];
      }
      for (const [key, value] of journal.changesOf(raw)?.added ?? []) {
        yield [journal.shown(key), journal.shown(value)];
      }
    },
  };
}

type Visitor = (value: unknown, key: unknown, collection: Collection) => void;

export function mapMethods(journal: Journal): Methods {
  const common = commonMethods(journal);
  const entriesOf = common.entries;
  return {
    get(key: unknown) {
      const raw = rawOf(this) as Map<unknown, unknown>;
      const rawKey = journal.held(key);
      const changes = journal.changesOf(raw);
      if (changes === null) return journal.shown(raw.get(rawKey));
      if (changes.added.has(rawKey)) return journal.shown(changes.added.get(rawKey));
      return changes.deleted.has(rawKey) ? undefined : journal.shown(raw.get(rawKey));
    },
    set(key: unknown, value: unknown) {
      const raw = rawOf(this) as Map<unknown, unknown>;
      journal.willChange();
      const rawKey = journal.stored(key);
      const stored = journal.stored(value);
      const changes = journal.changesOf(raw);
      const isOld = raw.has(rawKey);
      if (changes !== null && (changes.deleted.has(rawKey) || !isOld)) {
        changes.added.set(rawKey, stored);
        return this;
      }
      const before = raw.get(rawKey);
      journal.onUndo(() => {
        if (isOld) raw.set(rawKey, before);
        else raw.delete(rawKey);
      });
      raw.set(rawKey, stored);
      return this;
    },
    has(key: unknown) {
      return common.has(this, journal.held(key));
    },
    delete(key: unknown) {
      return common.delete(this, journal.held(key));
    },
    clear() {
      common.clear(this);
    },
    forEach(visit: Visitor, self?: unknown) {
      for (const [key, value] of entriesOf(this)) visit.call(self, value, key, this);
    },
    *keys() {
      for (const [key] of entriesOf(this)) yield key;
    },
    *values() {
      for (const [, value] of entriesOf(this)) yield value;
    },
    entries() {
      return entriesOf(this);
    },
    iterate() {
      return entriesOf(this);
    },
  };
}

export function setMethods(journal: Journal): Methods {
  const common = commonMethods(journal);
  function* valuesOf(set: Collection): Generator<unknown> {
    for (const [value] of common.entries(set)) yield value;
  }
  function values(this: Collection): Generator<unknown> {
    return valuesOf(this);
  }
  const algebra = SET_ALGEBRA.filter((name) => name in Set.prototype).map((name) => [
    name,
    function (this: Collection, other: unknown) {
      const copy = new Set(valuesOf(this)) as unknown as Record<string, (other: unknown) => unknown>;
      return copy[name]!(other);
    },
  ]);
  return {
    add(value: unknown) {
      const raw = rawOf(this) as Set<unknown>;
      journal.willChange();
      const stored = journal.stored(value);
      const changes = journal.changesOf(raw);
      const isOld = raw.has(stored);
      if (changes !== null && (changes.deleted.has(stored) || !isOld)) changes.added.set(stored, stored);
      else if (!isOld) {
        journal.onUndo(() => raw.delete(stored));
        raw.add(stored);
      }
      return this;
    },
    has(value: unknown) {
      return common.has(this, journal.held(value));
    },
    delete(value: unknown) {
      return common.delete(this, journal.held(value));
    },
    clear() {
      common.clear(this);
    },
    forEach(visit: Visitor, self?: unknown) {
      for (const value of valuesOf(this)) visit.call(self, value, value, this);
    },
    keys: values,
    values,
    iterate: values,
    entries() {
      return common.entries(this);
    },
    ...(Object.fromEntries(algebra) as Methods),
  };
}

/** Deletes and adds in `raw` what a successful command has. */
export function carryOutInCollection(raw: Collection, { deleted, added }: KeyChanges): void {
  for (const key of deleted) raw.delete(key);
  for (const [key, value] of added) {
    if (raw instanceof Map) raw.set(key, value);
    else raw.add(key);
  }
}
