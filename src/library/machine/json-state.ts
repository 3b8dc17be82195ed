// The state of a `jsonMachine`: its initial value, and how it is saved, restored and hashed, in short steps however
// large it is.
import { concatBytes } from "../../base/bytes.js";
import { decodeUtf8 } from "../../base/utf8.js";
import { checkJson } from "./json-value.js";
import { FORMAT } from "./state-format.js";
import { StateReader } from "./state-reader.js";
import { Cyclic, StateWriter } from "./state-writer.js";

/**
 * Copies the initial state. Throws a `TypeError` for values that JSON would silently change, because the log of an
 * existing cluster may have started from the changed value.
 */
export function initialCopyOf<State>(initial: State): State {
  checkJson(initial, "initial", "the initial state");
  return JSON.parse(JSON.stringify(initial)) as State;
}

/** The memory of a chunk is reused for the next one. */
export function* writeState(state: unknown): Generator<Uint8Array, void> {
  const writer = new StateWriter(state, true);
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) yield chunk;
}

/** The whole state at once, which blocks the event loop as long as it takes. */
export function stateBytes(state: unknown): Uint8Array {
  return concatBytes(Array.from(writeState(state), (chunk) => chunk.slice()));
}

/** The inverse of `stateBytes`. */
export function stateIn(bytes: Uint8Array): unknown {
  const reader = new StateReader();
  reader.add(bytes);
  return reader.finish();
}

/** Also reads the format of earlier versions: JSON. */
export async function readState(chunks: AsyncIterable<Uint8Array>): Promise<unknown> {
  let reader: StateReader | null = null;
  const text: Uint8Array[] = [];
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    if (text.length === 0 && chunk[0] === FORMAT) reader ??= new StateReader();
    if (reader === null) text.push(chunk.slice());
    else reader.add(chunk);
  }
  if (reader !== null) return reader.finish();
  const json = decodeUtf8(concatBytes(text));
  if (json === null) throw new TypeError("the state is not valid UTF-8");
  return JSON.parse(json);
}

/** The result has 53 bits. `head` counts as a part of the state. */
export function* digestState(state: unknown, head?: Uint8Array): Generator<void, number> {
  // An object that occurs twice counts as two objects, unless the state has a cycle. This is because a state restored
  // from the JSON of an earlier version has two separate objects there.
  for (const keepsIdentity of [false, true]) {
    const digest = new ChunkDigest();
    if (head !== undefined) digest.add(head);
    try {
      const writer = new StateWriter(state, keepsIdentity);
      for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) {
        digest.add(chunk);
        yield;
      }
      return digest.value;
    } catch (error) {
      if (!(error instanceof Cyclic)) throw error;
    }
  }
  throw new Error("unreachable: with identity no state is cyclic");
}

/** Two 32-bit sums over words of four bytes, the first as in MurmurHash3. */
class ChunkDigest {
  #low = 0;
  #high = 0;

  add(chunk: Uint8Array): void {
    const { buffer, byteOffset, length } = chunk;
    const view = new DataView(buffer, byteOffset, length);
    const words = length - (length % 4);
    let low = this.#low;
    let high = this.#high ^ length;
    for (let at = 0; at < words; at += 4) {
      const word = view.getInt32(at, true);
      const mixed = Math.imul(word, 0xcc9e2d51);
      low ^= Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593);
      low = (Math.imul((low << 13) | (low >>> 19), 5) + 0xe6546b64) | 0;
      high = Math.imul(high ^ word, 0x85ebca6b);
      high ^= high >>> 15;
    }
    for (let at = words; at < length; at += 1) {
      low = Math.imul(low ^ chunk[at]!, 0x01000193);
      high = Math.imul(high + chunk[at]!, 0x85ebca6b) ^ (high >>> 13);
    }
    this.#low = low;
    this.#high = high;
  }

  get value(): number {
    return ((this.#high >>> 0) % 2 ** 21) * 2 ** 32 + (this.#low >>> 0);
  }
}
