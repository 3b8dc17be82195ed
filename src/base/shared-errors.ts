// Makes `instanceof` recognize the errors of another copy of Synod, such as one in a second bundle of a program.

/** `group` and the key of each class identify it in every copy, so they must never change. */
export function shareErrors(
  group: string,
  classes: Record<string, abstract new (...args: never) => Error>,
): void {
  for (const [name, shared] of Object.entries(classes)) {
    const mark = Symbol.for(`synod.${group}.${name}`);
    Object.defineProperty(shared.prototype, mark, { value: true });
    Object.defineProperty(shared, Symbol.hasInstance, {
      value(this: object, value: unknown): boolean {
        // Subclasses inherit this method, but an error with the mark need not be one of theirs.
        if (this !== shared) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === "object" && value !== null && mark in value;
      },
    });
  }
}
