// Remembers what was made of the latest SQL texts, up to a number of bytes. A program that writes values into its SQL,
// or inserts a varying number of rows in one statement, has no end of them.

const MOST_BYTES = 8 << 20;
/** A prepared statement has about 35 bytes for each character of a long list of parameters. */
const BYTES_PER_CHARACTER = 48;
/** What any statement may take besides, for the triggers that it fires and the values that it last had. */
export const ENTRY_BYTES = 16 << 10;

export class Recent<Value> {
  readonly #values = new Map<string, Value>();
  readonly #make: (text: string) => Value;
  readonly #onForget: (value: Value) => void;
  #bytes = 0;

  /** `onForget` gets every value that is no longer kept. It may be the one that `get` is about to return. */
  constructor(make: (text: string) => Value, onForget: (value: Value) => void) {
    this.#make = make;
    this.#onForget = onForget;
  }

  get(text: string): Value {
    const known = this.#values.get(text);
    if (known !== undefined) return known;
    const value = this.#make(text);
    const bytes = bytesFor(text);
    // It would push out most others.
    if (bytes > MOST_BYTES / 2) {
      this.#onForget(value);
      return value;
    }
    while (this.#bytes + bytes > MOST_BYTES) this.forget(this.#values.keys().next().value!);
    this.#values.set(text, value);
    this.#bytes += bytes;
    return value;
  }

  forget(text: string): void {
    const value = this.#values.get(text);
    if (value === undefined) return;
    this.#values.delete(text);
    this.#bytes -= bytesFor(text);
    this.#onForget(value);
  }

  clear(): void {
    for (const text of this.#values.keys()) this.forget(text);
  }
}

function bytesFor(text: string): number {
  return ENTRY_BYTES + BYTES_PER_CHARACTER * text.length;
}
