// Attaches a value to an object without changing how the object looks to others, like a WeakMap. However, if a WeakMap
// gets a new object for every command, garbage collection takes several microseconds for each.

export interface Slot<Value> {
  get(holder: object): Value | undefined;
  set(holder: object, value: Value): void;
}

/** A constructor may return another object, and a subclass then adds its private fields to that one. */
function returned(holder: object): object {
  return holder;
}
const Returned = returned as unknown as new (holder: object) => object;

export function makeSlot<Value>(): Slot<Value> {
  class Holder extends Returned {
    #value: Value;

    constructor(holder: object, value: Value) {
      super(holder);
      this.#value = value;
    }

    static get(holder: object): Value | undefined {
      return #value in holder ? holder.#value : undefined;
    }

    static set(holder: object, value: Value): void {
      if (#value in holder) holder.#value = value;
      else new Holder(holder, value);
    }
  }
  return Holder;
}
