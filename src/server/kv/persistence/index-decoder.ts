// Rebuilds the index from the chunks of its checkpoint: the entries one by one, then the tree of all keys at once,
// which is faster than inserting each key. Rule: the keys must be in ascending order, otherwise the checkpoint is
// damaged.
import { ByteReader } from "../../../base/bytes.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import { StoreCorrupt } from "../records/record-store.js";
import type { KeyIndex } from "../state/key-index.js";
import type { KeyMap } from "../state/key-map.js";
import { readLeaseId } from "../state/lease-codec.js";

export class IndexDecoder {
  readonly #index: KeyIndex;
  readonly #keys: string[];
  readonly #ids: number[];
  /** The changes of the key being decoded. The arrays are reused for every key. */
  readonly #mains: number[];
  readonly #marks: number[];
  readonly #leaseOfKey: KeyMap<bigint>;

  /** `index` must be empty. The leases of keys are added to `leaseOfKey`. */
  constructor(index: KeyIndex, leaseOfKey: KeyMap<bigint>) {
    this.#index = index;
    this.#leaseOfKey = leaseOfKey;
    this.#keys = [];
    this.#ids = [];
    this.#mains = [];
    this.#marks = [];
  }

  /** Adds the next chunk. Throws `StoreCorrupt`. */
  add(body: Uint8Array): void {
    const reader = new ByteReader(body);
    while (!reader.atEnd && !reader.failed) this.#addEntry(body, reader);
    if (reader.failed)
      throw new StoreCorrupt(
        "a chunk of the index checkpoint cannot be decoded, although its checksum is correct",
      );
  }

  #addEntry(body: Uint8Array, reader: ByteReader): void {
    const mains = this.#mains;
    const marks = this.#marks;
    mains.length = 0;
    marks.length = 0;
    const length = reader.varint();
    const from = reader.position;
    reader.skip(length);
    let created = reader.varint();
    const version = reader.varint();
    const hasLease = created === 0 && version > 0;
    if (hasLease) created = reader.varint();
    const lease = hasLease ? readLeaseId(reader) : 0n;
    let before = 0;
    for (let step = reader.varint(); step !== 0; step = reader.varint()) {
      before += step - 1;
      mains.push(before);
      marks.push(reader.varint());
    }
    if (reader.failed) return;
    const key = latin1OfBytes(body, from, from + length);
    const keys = this.#keys;
    if (keys.length > 0 && keys[keys.length - 1]! >= key)
      throw new StoreCorrupt("the keys of the index checkpoint are not in order");
    keys.push(key);
    if (hasLease) this.#leaseOfKey.set(key, lease);
    this.#ids.push(this.#index.restoreEntry(created, version, mains, marks));
  }

  /** Called after the last chunk: adds the decoded keys to the index. */
  end(): void {
    this.#index.restoreKeys(this.#keys, this.#ids);
  }
}
