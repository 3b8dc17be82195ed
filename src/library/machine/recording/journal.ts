// What the wrappers of the state need from the recording of the running command.

/** Leads from a wrapper to the object in the state. */
export const RAW: unique symbol = Symbol("raw");

export interface Journal {
  /** How a command sees an object of the state: the same wrapper every time. */
  shown(value: unknown): unknown;
  /** The iterator that a command gets over an array of the state. */
  iterator<T>(generator: Generator<T>): Generator<T>;
  /** How the state holds a value that a command puts into it. Throws if it could not be saved. */
  stored(value: unknown): unknown;
  /** What to search the state for when a command asks for `value`. */
  held(value: unknown): unknown;
  /** How a command sees a new list of values of the state. */
  shownList(list: unknown[]): unknown;
  /** Call this before a change of the state. Throws if no command is running. */
  willChange(): void;
  /** Undoes a change if the command fails. */
  onUndo(undo: () => void): void;
  /** Whether the command has deleted any keys. */
  readonly hasChanges: boolean;
  /** The keys of `holder` that the command has deleted; null if there are none. */
  changesOf(holder: object): KeyChanges | null;
  /** The same, but creates it. */
  beginChanges(holder: object): KeyChanges;
}

/**
 * A deleted key stays in the object until the command has succeeded, since it could not be put back in its old place.
 * Keys that are new after that are kept here, because they come after those that are put back.
 */
export interface KeyChanges {
  readonly deleted: Set<unknown>;
  readonly added: Map<unknown, unknown>;
}

/** The state that a view belongs to, and what to call it in a report. */
export interface Owner {
  readonly state: object;
  readonly name: string;
}

/** Tells the views of the running command or query from those that the program has kept from another one. */
export interface Ownership {
  /** Of the views that are made now. Null if kept views get no special treatment. */
  readonly owner: Owner | null;
  /** What to use in place of a view of `raw` that is used out of turn; null if it is not. */
  detour(owner: Owner | null, raw: object): object | null;
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** The object of the state behind a wrapper; any other value is returned as it is. */
export function rawOf(value: unknown): unknown {
  return isObject(value) ? ((value as { [RAW]?: object })[RAW] ?? value) : value;
}

/** Like the iterators of arrays, maps and sets, it then goes on after a loop that has ended early. */
export function resumable<T>(generator: Generator<T>): Generator<T> {
  return Object.assign(generator, { return: undefined });
}
