// Finds a function of the program that never returns. A host notes in shared memory which one it is in, and the hub's
// thread looks at that. Rule: it counts looks and not time, so that a paused process does not seem to hang.
import type { ObjectTypes } from "../../machine/json-object.js";

export const LOOK_MS = 250;
const MOST_LOOKS = 20;
const LONGEST_KEY = 1024;
const KINDS = { commands: "command", queries: "query", migrations: "migration" };
/** Places in the notes. The count of entries and exits is odd during a function. */
const [COUNT, FUNCTION, KEY_LENGTH, KEY] = [0, 1, 2, 3];

type Method = (...values: unknown[]) => unknown;

/** Each of the two threads has one, with the same objects and notes. */
export class Watchdog {
  readonly notes: Int32Array;
  /** For the host: the same types, with functions that take notes. */
  readonly objects: ObjectTypes;
  readonly #names: string[] = [];
  #count = 0;
  #looks = 0;

  constructor(
    objects: ObjectTypes,
    notes: Int32Array = new Int32Array(new SharedArrayBuffer(4 * (KEY + LONGEST_KEY))),
  ) {
    this.notes = notes;
    this.objects = mapped(objects, (definition, type) => ({
      ...definition,
      ...mapped(KINDS, (kind, option) => {
        const methods = Reflect.get(definition, option) as Record<string, Method> | undefined;
        return (
          methods && mapped(methods, (method, name) => this.#noting(method, `the ${kind} ${name} of ${type}`))
        );
      }),
    }));
  }

  #noting(method: Method, name: string): Method {
    const { notes } = this;
    const index = this.#names.push(name) - 1;
    return (...values) => {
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

  /** Call it every `LOOK_MS`. Says what hangs, or returns null. */
  look(): string | null {
    const { notes } = this;
    const count = Atomics.load(notes, COUNT);
    this.#looks = count === this.#count && count % 2 !== 0 ? this.#looks + 1 : 0;
    this.#count = count;
    if (this.#looks < MOST_LOOKS) return null;
    const key = String.fromCharCode(...notes.subarray(KEY, KEY + notes[KEY_LENGTH]!));
    return `${this.#names[notes[FUNCTION]!]} ${JSON.stringify(key)} has not returned for ${(MOST_LOOKS * LOOK_MS) / 1000} s`;
  }
}

function mapped<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]));
}
