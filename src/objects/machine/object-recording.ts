// The recording for many states. A function may keep a view of its state, for example across an `await`, and use it
// after it has returned. Throwing then would end the process, because nobody awaits that code.
// Rule: such a view leads to a copy, so reads work, and changes are reported and reach no object.
import { copyOf, isObject, type Owner, Recording } from "../../library/for-products/machines.js";

/** Gets the id of the object, or null if that is not known. */
type OnLateChange = (id: string | null) => void;

/** Copies of parts of one state, which may be changed at any time. */
class Scratch extends Recording {
  readonly #copies = new WeakMap<object, object>();
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    super();
    this.#onChange = onChange;
  }

  viewOfCopy(raw: object): object {
    const copy = this.#copies.get(raw) ?? copyOf(raw);
    this.#copies.set(raw, copy);
    return this.shown(copy) as object;
  }

  override willChange(): void {
    this.#onChange();
  }

  override onUndo(): void {}
}

export class ObjectRecording extends Recording {
  readonly #onLateChange: OnLateChange;
  /** By state. Each is dropped when a command changes that. */
  readonly #scratches = new WeakMap<object, Scratch>();

  constructor(onLateChange: OnLateChange) {
    super();
    this.#onLateChange = onLateChange;
  }

  /** Like `run` and `read`, for the object `id`. */
  runOn(id: string, state: object, command: (view: object) => unknown): unknown {
    this.#scratches.delete(state);
    return this.#ownedBy({ state, name: id }, () => this.run(state, command));
  }

  readFrom(id: string, state: object, query: (view: object) => unknown): unknown {
    return this.#ownedBy({ state, name: id }, () => this.read(state, query));
  }

  #ownedBy(owner: Owner, work: () => unknown): unknown {
    const outer = this.owner;
    this.owner = owner;
    try {
      return work();
    } finally {
      this.owner = outer;
    }
  }

  override detour(owner: Owner | null, raw: object): object | null {
    if (owner === null || owner.state === this.owner?.state) return null;
    const scratch = this.#scratches.get(owner.state) ?? new Scratch(() => this.#onLateChange(owner.name));
    this.#scratches.set(owner.state, scratch);
    return scratch.viewOfCopy(raw);
  }

  /** Outside a function, only an iterator that the program has kept gets here. */
  override shown(value: unknown): unknown {
    if (this.owner !== null || !isObject(value)) return super.shown(value);
    return new Scratch(() => this.#onLateChange(null)).viewOfCopy(value);
  }

  /** Returns a replacement for a recording that was interrupted while it recorded a change. */
  renewed(): ObjectRecording {
    this.owner = null;
    return new ObjectRecording(this.#onLateChange);
  }
}
