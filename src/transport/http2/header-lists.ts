// Decodes and checks a header list only once if it is repeated, as those of calls are. A list is recognized by its
// block while the table is unchanged, otherwise by its fields. One field, whose value differs from call to call, is
// left out of the comparison and passed separately.
import { HeaderDecoder } from "./header-decoder.js";
import { fieldValue } from "./header-rules.js";

const NO_BYTES = new Uint8Array(0);
/** How many lists are remembered: enough for a client that alternates between a few methods. */
const REMEMBERED = 8;

export class HeaderList<Meaning> {
  /** Name, value, name, value, ... without the varying field. */
  readonly fields: readonly string[];
  /** What the layer above has derived from the fields. It is kept with them. */
  meaning: Meaning | undefined = undefined;
  /** True for requests and responses, false for trailers. */
  readonly hasPseudoFields: boolean;
  /** What is wrong with the list, or null; undefined until the connection has checked it. */
  fault: string | null | undefined = undefined;
  /** The value of the `content-length` field; -1 if it is missing or not a number. */
  readonly contentLength: number;
  /** The last block that was decoded to this list. It is valid only for one state of the table. */
  block: Uint8Array;
  tableChanges = -1;
  varying = "";

  constructor(fields: readonly string[]) {
    this.fields = fields;
    this.hasPseudoFields = fields.some((text, i) => i % 2 === 0 && text.startsWith(":"));
    const length = fieldValue(fields, "content-length");
    this.contentLength = length !== undefined && /^\d{1,15}$/.test(length) ? Number(length) : -1;
    this.block = NO_BYTES;
  }

  get(name: string): string | undefined {
    return fieldValue(this.fields, name);
  }
}

export class HeaderLists<Meaning> {
  readonly #decoder: HeaderDecoder;
  readonly #varyingName: string;
  readonly #known: HeaderList<Meaning>[] = [];
  #next = 0;
  /** The value of the varying field in the last list, or an empty string. */
  varying = "";

  constructor(maxListBytes: number, varyingName: string) {
    this.#decoder = new HeaderDecoder(maxListBytes);
    this.#varyingName = varyingName;
  }

  /** Returns null if the list is larger than allowed. Throws `ConnectionFault` if the block cannot be decoded. */
  read(block: Uint8Array, from: number, to: number): HeaderList<Meaning> | null {
    const decoder = this.#decoder;
    const before = decoder.changes;
    for (const list of this.#known) {
      if (list.tableChanges === before && isBlock(list.block, block, from, to)) {
        this.varying = list.varying;
        return list;
      }
    }
    decoder.decode(block, from, to);
    if (decoder.isTooLarge) return null;
    this.varying = takeOut(decoder.fields, this.#varyingName);
    const list = this.#listOf(decoder.fields);
    // A block that changed the table would change it again, so it must be decoded every time.
    if (decoder.changes === before) {
      list.block = block.slice(from, to);
      list.tableChanges = before;
      list.varying = this.varying;
    }
    return list;
  }

  #listOf(fields: readonly string[]): HeaderList<Meaning> {
    for (const list of this.#known) if (areEqual(list.fields, fields)) return list;
    const list = new HeaderList<Meaning>(fields.slice());
    this.#known[this.#next] = list;
    this.#next = (this.#next + 1) % REMEMBERED;
    return list;
  }
}

function isBlock(known: Uint8Array, block: Uint8Array, from: number, to: number): boolean {
  const length = to - from;
  if (known.length !== length) return false;
  for (let i = 0; i < length; i += 1) if (known[i] !== block[from + i]) return false;
  return true;
}

function areEqual(known: readonly string[], fields: readonly string[]): boolean {
  if (known.length !== fields.length) return false;
  for (let i = 0; i < known.length; i += 1) if (known[i] !== fields[i]) return false;
  return true;
}

/** Removes the field `name` and returns its value. */
function takeOut(fields: string[], name: string): string {
  for (let i = fields.length - 2; i >= 0; i -= 2) {
    if (fields[i] !== name) continue;
    const value = fields[i + 1]!;
    for (let k = i + 2; k < fields.length; k += 1) fields[k - 2] = fields[k]!;
    fields.length -= 2;
    return value;
  }
  return "";
}
