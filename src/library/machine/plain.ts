// Plain data: values that can be copied or saved without losing anything that a program would miss.

/** Whether an object has only fields. That is true for object literals and for instances of classes without methods. */
export function isPlain(value: object): boolean {
  let prototype = Object.getPrototypeOf(value) as object | null;
  while (prototype !== null && prototype !== Object.prototype) {
    const next = Object.getPrototypeOf(prototype) as object | null;
    // The chain ends with `Object.prototype`, possibly that of another realm.
    if (next !== null && Reflect.ownKeys(prototype).some((key) => key !== "constructor")) return false;
    prototype = next;
  }
  return true;
}

/** Whether an array has only the standard methods. An instance of a subclass may have more. */
export function isPlainArray(value: readonly unknown[]): boolean {
  let prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Array.prototype) return true;
  // `Array.prototype` is itself an array, even in another realm.
  while (prototype !== null && !Array.isArray(prototype)) {
    if (Reflect.ownKeys(prototype).some((key) => key !== "constructor")) return false;
    prototype = Object.getPrototypeOf(prototype) as object | null;
  }
  return true;
}

/** Describes a value that is not plain data, for error messages. */
export function describeKind(value: unknown): string {
  if (typeof value !== "object" || value === null) return `a ${typeof value}`;
  const name: unknown = (value.constructor as { name?: unknown } | undefined)?.name;
  return typeof name === "string" && name !== "" ? `an instance of ${name}` : "an object with methods";
}

/** Returns `.name` or `["another name"]`. */
export function describeKey(key: string): string {
  return /^[\p{L}_$][\p{L}\p{N}_$]*$/u.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

/** Returns what stands between the parentheses of `get`. */
export function describeMapKey(key: unknown): string {
  if (typeof key === "string") return JSON.stringify(key);
  return typeof key === "object" && key !== null ? "..." : String(key);
}
