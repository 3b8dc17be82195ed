// How a command sees an array of the state. Methods without an entry here are those of every array: they use the
// wrapper like any other code. Those here are faster, or need less to be undone.
import { isObject, type Journal, RAW, rawOf } from "./journal.js";
import { plainValueOf, REFUSALS } from "./objects.js";

type List = unknown[];
type Methods = Readonly<Record<string, (this: List, ...given: never[]) => unknown>>;
type Test = (value: unknown, index: number, list: List) => unknown;

/** A call can have about 100,000 arguments. */
const AT_ONCE = 10_000;

export class ArrayHandler implements ProxyHandler<List> {
  readonly #journal: Journal;
  readonly #methods: Methods;
  readonly setPrototypeOf = REFUSALS.setPrototypeOf;
  readonly preventExtensions = REFUSALS.preventExtensions;

  constructor(journal: Journal) {
    this.#journal = journal;
    this.#methods = { ...readingMethods(journal), ...changingMethods(journal) };
  }

  get(raw: List, key: PropertyKey): unknown {
    if (key === RAW) return raw;
    const value = raw[key as number];
    if (typeof value !== "function") return this.#journal.shown(value);
    const name = key === Symbol.iterator ? "values" : (key as string);
    return Object.hasOwn(this.#methods, name) ? this.#methods[name] : value;
  }

  set(raw: List, key: PropertyKey, value: unknown): boolean {
    const journal = this.#journal;
    journal.willChange();
    if (key === "length") {
      setLength(raw, value as number, journal);
      return true;
    }
    const stored = journal.stored(value);
    const { length } = raw;
    const isOwn = Object.hasOwn(raw, key);
    if (!isOwn) checkIndex(key);
    const before = raw[key as unknown as number];
    journal.onUndo(() => {
      if (isOwn) raw[key as unknown as number] = before;
      else delete raw[key as unknown as number];
      raw.length = length;
    });
    raw[key as unknown as number] = stored;
    return true;
  }

  deleteProperty(raw: List, key: PropertyKey): boolean {
    this.#journal.willChange();
    if (!Object.hasOwn(raw, key)) return true;
    if (key === "length") return false;
    const before = raw[key as unknown as number];
    this.#journal.onUndo(() => {
      raw[key as unknown as number] = before;
    });
    delete raw[key as unknown as number];
    return true;
  }

  defineProperty(raw: List, key: PropertyKey, descriptor: PropertyDescriptor): boolean {
    return this.set(raw, key, plainValueOf(descriptor));
  }

  getOwnPropertyDescriptor(raw: List, key: PropertyKey): PropertyDescriptor | undefined {
    const own = Reflect.getOwnPropertyDescriptor(raw, key);
    return own === undefined ? own : { ...own, value: this.#journal.shown(own.value) };
  }
}

function checkIndex(key: PropertyKey): asserts key is string {
  if (typeof key === "string" && /^\d+$/.test(key)) return;
  throw new TypeError(`an array in the state cannot have a field named ${String(key)}`);
}

function setLength(raw: List, length: number, journal: Journal): void {
  const { length: before } = raw;
  const removed = length < before ? raw.slice(length) : [];
  // Throws if it is not a valid length.
  raw.length = length;
  journal.onUndo(() => {
    raw.length = Math.min(length, before);
    putBack(raw, raw.length, removed);
    raw.length = before;
  });
}

/** Inserts `removed` at `at`, with its holes. */
function putBack(raw: List, at: number, removed: List): void {
  for (let from = 0; from < removed.length; from += AT_ONCE) {
    raw.splice(at + from, 0, ...removed.slice(from, from + AT_ONCE));
  }
  for (let i = 0; i < removed.length; i += 1) if (!(i in removed)) delete raw[at + i];
}

/** The default order of `sort`. */
function compareTexts(a: unknown, b: unknown): number {
  const one = `${a}`;
  const other = `${b}`;
  return one < other ? -1 : Number(one > other);
}

function changingMethods(journal: Journal): Methods {
  /** For methods that may change any element: they take as long as a copy does. */
  const copied =
    (change: (raw: List, ...given: never[]) => void) =>
    (list: List, ...given: never[]): List => {
      const raw = rawOf(list) as List;
      journal.willChange();
      const before = raw.slice();
      journal.onUndo(() => {
        raw.length = 0;
        putBack(raw, 0, before);
        raw.length = before.length;
      });
      change(raw, ...given);
      return list;
    };
  const sort = copied((raw, compare?: (a: unknown, b: unknown) => number) => {
    // The text of an object depends on changes that only its wrapper has yet.
    const order = compare === undefined && raw.some(isObject) ? compareTexts : compare;
    if (typeof order !== "function") raw.sort(order);
    else raw.sort((a, b) => order(journal.shown(a), journal.shown(b)));
  });
  const reverse = copied((raw) => raw.reverse());
  const copyWithin = copied((raw, target: number, from: number, to?: number) =>
    raw.copyWithin(target, from, to),
  );
  const fill = copied((raw, value: unknown, from?: number, to?: number) =>
    raw.fill(journal.stored(value), from, to),
  );
  const splice = (list: List, start: number, count: number, added: readonly unknown[]): List => {
    const raw = rawOf(list) as List;
    journal.willChange();
    const stored = added.map((value) => journal.stored(value));
    const removed = raw.splice(start, count, ...stored);
    journal.onUndo(() => {
      raw.splice(start, stored.length);
      putBack(raw, start, removed);
    });
    return removed.map((value) => journal.shown(value));
  };
  return {
    push(...added: unknown[]) {
      const raw = rawOf(this) as List;
      journal.willChange();
      const { length } = raw;
      journal.onUndo(() => {
        raw.length = length;
      });
      for (let i = 0; i < added.length; i += 1) raw.push(journal.stored(added[i]));
      return raw.length;
    },
    pop() {
      return splice(this, Math.max(0, this.length - 1), 1, [])[0];
    },
    shift() {
      const raw = rawOf(this) as List;
      journal.willChange();
      if (raw.length === 0) return undefined;
      const isHole = !(0 in raw);
      // Unlike `splice`, this does not move the others.
      const first = raw.shift();
      journal.onUndo(() => {
        raw.unshift(first);
        if (isHole) delete raw[0];
      });
      return journal.shown(first);
    },
    unshift(...added: unknown[]) {
      splice(this, 0, 0, added);
      return this.length;
    },
    splice(...given: unknown[]) {
      const { length } = this;
      const [from, count, ...added] = given;
      const whole = Math.trunc(Number(from)) || 0;
      const start = whole < 0 ? Math.max(0, length + whole) : Math.min(whole, length);
      const most = given.length === 0 ? 0 : length - start;
      const removed = given.length < 2 ? most : Math.min(most, Math.max(0, Math.trunc(Number(count)) || 0));
      return splice(this, start, removed, added);
    },
    sort(compare?: (a: unknown, b: unknown) => number) {
      return sort(this, compare as never);
    },
    reverse() {
      return reverse(this);
    },
    copyWithin(...given: never[]) {
      return copyWithin(this, ...given);
    },
    fill(...given: never[]) {
      return fill(this, ...given);
    },
  };
}

/** Methods that are often used to search a list: without the wrapper they are several times faster. */
function readingMethods(journal: Journal): Methods {
  const search = (list: List, test: Test, self: unknown, from: number, step: 1 | -1): [unknown, number] => {
    const raw = rawOf(list) as List;
    const end = step === 1 ? raw.length : -1;
    for (let i = from; i !== end; i += step) {
      const value = journal.shown(raw[i]);
      if (test.call(self, value, i, list)) return [value, i];
    }
    return [undefined, -1];
  };
  /** Calls `visit` for each element that is not a hole, until it returns true. */
  const visit = (list: List, visitor: Test, self: unknown, isEnd: (result: unknown) => boolean) => {
    const raw = rawOf(list) as List;
    const { length } = raw;
    for (let i = 0; i < length; i += 1) {
      const value = raw[i];
      if (value === undefined && !(i in raw)) continue;
      if (isEnd(visitor.call(self, journal.shown(value), i, list))) return true;
    }
    return false;
  };
  return {
    find(test: Test, self?: unknown) {
      return search(this, test, self, 0, 1)[0];
    },
    findIndex(test: Test, self?: unknown) {
      return search(this, test, self, 0, 1)[1];
    },
    findLast(test: Test, self?: unknown) {
      return search(this, test, self, this.length - 1, -1)[0];
    },
    findLastIndex(test: Test, self?: unknown) {
      return search(this, test, self, this.length - 1, -1)[1];
    },
    some(test: Test, self?: unknown) {
      return visit(this, test, self, Boolean);
    },
    every(test: Test, self?: unknown) {
      return !visit(this, test, self, (isTrue) => !isTrue);
    },
    forEach(visitor: Test, self?: unknown) {
      visit(this, visitor, self, () => false);
    },
    filter(test: Test, self?: unknown) {
      const raw = rawOf(this) as List;
      const found: List = [];
      const { length } = raw;
      for (let i = 0; i < length; i += 1) {
        const value = raw[i];
        if ((value !== undefined || i in raw) && test.call(self, journal.shown(value), i, this))
          found.push(value);
      }
      return journal.shownList(found);
    },
    includes(value: unknown, ...from: number[]) {
      return (rawOf(this) as List).includes(journal.held(value), ...from);
    },
    indexOf(value: unknown, ...from: number[]) {
      return (rawOf(this) as List).indexOf(journal.held(value), ...from);
    },
    lastIndexOf(value: unknown, ...from: number[]) {
      return (rawOf(this) as List).lastIndexOf(journal.held(value), ...from);
    },
    values() {
      return journal.iterator(elementsOf(rawOf(this) as List, journal));
    },
  };
}

function* elementsOf(raw: List, journal: Journal): Generator<unknown> {
  for (let i = 0; i < raw.length; i += 1) yield journal.shown(raw[i]);
}
