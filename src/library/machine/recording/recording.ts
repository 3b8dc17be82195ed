// Runs a command so that it leaves no trace if it throws, and a query so that it leaves none at all. They see views of
// the state that note how to undo each change, so this takes as long as the changes did, however large the state is.
// Rule: no object of the state reaches a command or a query, and none of theirs reaches the state.
import { bytesEqual } from "../../../base/bytes.js";
import { empty } from "../../../base/empty.js";
import { copyOf, copyOfThrown } from "../copy.js";
import { makeSlot } from "../slot.js";
import { ARRAY, DATE, MAP, OBJECT, SET } from "../state-format.js";
import { emptyOf, FOREIGN, flawOf, kindOf } from "../storable.js";
import { Additions } from "./additions.js";
import { ArrayHandler } from "./arrays.js";
import { Changes } from "./changes.js";
import { withCloning } from "./cloning.js";
import { contentOf, fill, isBytes, isSame } from "./content.js";
import { isObject, type Journal, type Owner, type Ownership, RAW, resumable } from "./journal.js";
import { ObjectHandler } from "./objects.js";
import { pathTo } from "./path-to.js";
import { StandIns } from "./stand-ins.js";
import { Wrappers } from "./wrappers.js";

const ADVICE = "the state can hold JSON, undefined, NaN, bigints, Date, Map, Set, Uint8Array and Buffer";

/** A view that is checked and given up when the command or query ends. */
interface Loan {
  readonly raw: object;
  readonly view: object;
  readonly kind: number;
}

export class Recording extends Changes implements Journal, Ownership {
  /** What a command sees in place of an object of the state. */
  readonly #views = makeSlot<unknown>();
  /** The views of maps and sets between two loans, because making one takes long. */
  readonly #spares = makeSlot<object | null>();
  /** Dates and bytes are lent as copies. This leads back from them. */
  readonly #originals = makeSlot<object>();
  readonly #loans: Loan[] = [];
  readonly #additions = new Additions(this.#views, (view) => this.#behind(view));
  readonly #objects: Wrappers;
  readonly #arrays: Wrappers;
  readonly #maps = new StandIns(this, MAP);
  readonly #sets = new StandIns(this, SET);
  /** Null unless a command or a query is running. */
  #state: object | null = null;
  /** About how many values the last command or query has read. */
  reads = 0;
  owner: Owner | null = null;

  constructor() {
    super();
    const ports = {
      journal: this,
      refuse: (view: unknown, what: string) => this.#refuse(view, what),
      onLocked: (raw: object) => this.#loans.push({ raw, view: raw, kind: FOREIGN }),
    };
    this.#objects = new Wrappers(new ObjectHandler(this), ports);
    this.#arrays = new Wrappers(new ArrayHandler(this), ports);
  }

  detour(_owner: Owner | null, _raw: object): object | null {
    return null;
  }

  /** Returns the result of `command`. If it throws, so does this, and `state` is as it was before. */
  run(state: object, command: (state: object) => unknown): unknown {
    this.#open(state);
    this.begin();
    try {
      const given = withCloning(command, this.shown(state) as object);
      const flaw = this.#additions.finish();
      if (flaw !== null) this.#refuse(flaw.value, `${flaw.what}, but ${ADVICE}`, flaw.root);
      this.#checkLoans();
      // Before the program's objects are restored, which may share their memory.
      const lent = this.#loans.map(({ view, kind }) => (isCopied(kind) ? contentOf(view, kind) : null));
      const result = isObject(given) ? this.#resultOf(given) : this.#restored(given);
      // Nothing can fail from here on.
      this.carryOut();
      for (let i = 0; i < lent.length; i += 1) {
        if (lent[i] !== null) fill(this.#loans[i]!.raw, this.#loans[i]!.kind, lent[i]!);
      }
      return result;
    } catch (thrown) {
      throw this.#undone(thrown);
    } finally {
      this.#close();
    }
  }

  /** Returns the answer of `query`, which has parts of `state` as they are. Throws if it tries to change them. */
  read(state: object, query: (state: object) => unknown): unknown {
    // One query may ask another.
    if (this.#state !== null) return query(this.shown(state) as object);
    this.#open(state);
    try {
      const answer = withCloning(query, this.shown(state) as object);
      this.#checkLoans();
      if (this.#loans.some(isChanged)) this.willChange();
      if (!isObject(answer)) return answer;
      return this.#behind(answer) ?? copyOf(answer, (part) => this.#behind(part));
    } finally {
      // To freeze a view is harmless, but it would not be with the state itself.
      if (this.#loans.some(({ view, kind }) => kind === FOREIGN || !Object.isExtensible(view)))
        this.refusals += 1;
      this.#close();
    }
  }

  #open(state: object): void {
    // A view that the program has kept may have been used since.
    this.#returnLoans();
    this.#state = state;
    this.reads = 0;
  }

  #close(): void {
    this.#state = null;
    this.end();
    this.#additions.end();
    this.#returnLoans();
  }

  #returnLoans(): void {
    const loans = this.#loans;
    for (let i = 0; i < loans.length; i += 1) this.#views.set(loans[i]!.raw, null);
    empty(loans);
  }

  /** Throws if a view has got something that its object cannot take over. */
  #checkLoans(): void {
    for (const { raw, view, kind } of this.#loans) {
      let flaw: string | null = null;
      if (kind === MAP || kind === SET) {
        flaw = (kind === MAP ? this.#maps : this.#sets).flawOf(view);
        if (flaw === null && Object.isExtensible(view)) this.#spares.set(raw, view);
      } else if (kind === DATE) flaw = flawOf(view, kind);
      else if (isBytes(kind) && (view as Uint8Array).length !== (raw as Uint8Array).length)
        flaw = "has changed its length";
      if (flaw !== null) this.#refuse(view, flaw);
    }
  }

  /** Has the objects of the state in place of their views, and copies of everything else. */
  #resultOf(given: object): unknown {
    const held = this.held(given);
    if (held !== given) return this.#restored(held);
    const instances: object[] = [];
    const result = copyOf(given, (part) => {
      if (kindOf(part) === FOREIGN) instances.push(part);
      return this.#behind(part) ?? this.#additions.copyOf(part);
    });
    // An instance of a class may refer to the command's objects, which must then stay as they are.
    this.#additions.restore(instances.length === 0 ? undefined : this.#reachedFrom(instances));
    return result;
  }

  #reachedFrom(instances: readonly object[]): Set<unknown> {
    const reached = new Set<unknown>(instances);
    // The set grows meanwhile.
    for (const value of reached) {
      const kind = kindOf(value);
      for (const part of contentOf(value, kind === FOREIGN ? OBJECT : kind))
        if (isObject(part) && !ArrayBuffer.isView(part) && this.#behind(part) === undefined)
          reached.add(part);
    }
    return reached;
  }

  #restored(result: unknown): unknown {
    this.#additions.restore();
    return result;
  }

  #undone(thrown: unknown): unknown {
    try {
      // It may refer to parts of the state, which change now.
      return copyOfThrown(thrown);
    } finally {
      this.undo();
      this.#additions.restore();
    }
  }

  #refuse(value: unknown, what: string, root?: unknown): never {
    const path =
      pathTo(value, this.shown(this.#state), "state") ??
      (root === undefined ? null : pathTo(value, root, "a new value"));
    throw new TypeError(`${path ?? "a part of the state"} ${what}`);
  }

  shown(value: unknown): unknown {
    this.reads += 1;
    if (typeof value !== "object" || value === null) return value;
    return this.#views.get(value) ?? this.#viewOf(value);
  }

  #viewOf(raw: object): object | undefined {
    // The prototype is not part of the state, and shared by all arrays of the process.
    if (raw === Array.prototype) return undefined;
    const kind = kindOf(raw);
    let view: object;
    if (kind === MAP || kind === SET) {
      view = this.#spares.get(raw) ?? (kind === MAP ? this.#maps : this.#sets).make(raw);
      this.#spares.set(raw, null);
      this.#loans.push({ raw, view, kind });
    } else if (isCopied(kind)) {
      const length = kind === DATE ? 0 : (raw as Uint8Array).length;
      this.reads += length >>> 6;
      view = emptyOf(kind, length);
      fill(view, kind, kind === DATE ? contentOf(raw, kind) : [raw]);
      this.#originals.set(view, raw);
      this.#loans.push({ raw, view, kind });
    } else view = (kind === ARRAY ? this.#arrays : this.#objects).wrap(raw);
    this.#views.set(raw, view);
    return view;
  }

  /** In a command it is like a list of the state, so it can be put there without a search for views. */
  shownList(list: unknown[]): unknown {
    return this.isChanging ? this.shown(list) : list.map((value) => this.shown(value));
  }

  iterator<T>(generator: Generator<T>): Generator<T> {
    return resumable(generator);
  }

  stored(value: unknown): unknown {
    return this.#additions.add(value);
  }

  held(value: unknown): unknown {
    return (isObject(value) ? this.#behind(value) : undefined) ?? this.#additions.copyOf(value) ?? value;
  }

  /** The object of the state whose view this is now. */
  #behind(view: object): object | undefined {
    const raw = (view as { [RAW]?: object })[RAW] ?? this.#originals.get(view);
    return raw !== undefined && this.#views.get(raw) === view ? raw : undefined;
  }
}

function isChanged({ raw, view, kind }: Loan): boolean {
  if (kind === DATE) return !isSame(contentOf(raw, kind), contentOf(view, kind));
  return isBytes(kind) && !bytesEqual(raw as Uint8Array, view as Uint8Array);
}

/** Whether objects of this kind are lent as copies. */
function isCopied(kind: number): boolean {
  return kind === DATE || isBytes(kind);
}
