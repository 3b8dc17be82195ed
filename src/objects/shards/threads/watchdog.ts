// Finds a function of the program that never returns. A host notes in shared memory which one it is in, and the hub's
// thread looks at that. Rule: it counts looks and not time, so that a paused process does not seem to hang.

import { assert } from "../../../base/assert.js";
import { idOf } from "../../machine/ids.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import { NODE_STOPWATCH, type Stopwatch } from "../../machine/time-limit.js";

const LONGEST_KEY = 1024;
const KINDS = { commands: "command", queries: "query", migrations: "migration" };
// The places in the notes.
/** Counts entries and exits, so it is odd during a function. */
const COUNT = 0;
/** The index of that function's name. */
const FUNCTION = 1;
const KEY_LENGTH = 2;
/** The first UTF-16 unit of the key of its object. */
const KEY = 3;

type Method = (...values: unknown[]) => unknown;

interface Named {
  readonly kind: string;
  readonly name: string;
  readonly type: string;
}

/** Each of the two threads has one, with the same objects and notes. */
export class Watchdog {
  readonly notes: Int32Array;
  /** For the host: the same types, with functions that take notes. */
  readonly objects: ObjectTypes;
  readonly #names: Named[] = [];
  #count = 0;
  #looks = 0;
  #hasTimeLimit = false;

  /**
   * For the host. A function with a time limit is not watched: it will be stopped, without a note that it has ended.
   */
  readonly stopwatch: Stopwatch = (ms, work) => {
    this.#hasTimeLimit = true;
    try {
      return NODE_STOPWATCH(ms, work);
    } finally {
      this.#hasTimeLimit = false;
    }
  };

  constructor(
    objects: ObjectTypes,
    notes: Int32Array = new Int32Array(new SharedArrayBuffer(4 * (KEY + LONGEST_KEY))),
  ) {
    this.notes = notes;
    this.objects = mapped(objects, (definition, type) => ({
      ...definition,
      ...mapped(KINDS, (kind, option) => {
        const methods = Reflect.get(definition, option) as Record<string, Method> | undefined;
        return methods && mapped(methods, (method, name) => this.#noting(method, { kind, name, type }));
      }),
    }));
  }

  #noting(method: Method, name: Named): Method {
    const { notes } = this;
    const index = this.#names.push(name) - 1;
    return (...values) => {
      if (this.#hasTimeLimit) return method(...values);
      const { key } = values.at(-1) as { key: string };
      notes[FUNCTION] = index;
      notes[KEY_LENGTH] = key.length;
      for (let i = 0; i < key.length; i++) notes[KEY + i] = key.charCodeAt(i);
      Atomics.add(notes, COUNT, 1);
      try {
        return method(...values);
      } finally {
        Atomics.add(notes, COUNT, 1);
      }
    };
  }

  /** The function that is still running since an earlier look, with the id of its object; null if there is none. */
  look(): (Named & { readonly id: string; readonly looks: number }) | null {
    const { notes } = this;
    const count = Atomics.load(notes, COUNT);
    this.#looks = count === this.#count && count % 2 !== 0 ? this.#looks + 1 : 0;
    this.#count = count;
    if (this.#looks === 0) return null;
    const key = String.fromCharCode(...notes.subarray(KEY, KEY + Atomics.load(notes, KEY_LENGTH)));
    const named = this.#names[Atomics.load(notes, FUNCTION)];
    assert(named !== undefined, "both threads have the same functions");
    return { ...named, id: idOf(named.type, key), looks: this.#looks };
  }
}

function mapped<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]));
}
