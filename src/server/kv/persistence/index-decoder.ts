// Rebuilds the index from the chunks of its checkpoint: the entries one by one, then the tree of all keys at once,
// which is faster than inserting each key. Rule: the keys must be in ascending order, otherwise the checkpoint is
// damaged.
import { ByteReader } from "../../../base/bytes.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import type { Steps } from "../reads/steps.js";
import { StoreCorrupt } from "../records/record-store.js";
import { STORE_SIZES } from "../sizes.js";
import { type KeyIndex, NO_KEY } from "../state/key-index.js";
import type { KeyMap } from "../state/key-map.js";
import { readLeaseId } from "../state/lease-codec.js";

/** Decoding a key takes as long as this many changes. */
const CHANGES_A_KEY = 8;

export class IndexDecoder {
  readonly #index: KeyIndex;
  readonly #keys: string[] = [];
  readonly #ids: number[] = [];
  readonly #leaseOfKey: KeyMap<bigint>;

  /** `index` must be empty. The leases of keys are added to `leaseOfKey`. */
  constructor(index: KeyIndex, leaseOfKey: KeyMap<bigint>) {
    this.#index = index;
    this.#leaseOfKey = leaseOfKey;
  }

  /** Adds the next chunk, in steps, because a key may have any number of changes. Throws `StoreCorrupt`. */
  *add(body: Uint8Array, sizes = STORE_SIZES): Steps<void> {
    const reader = new ByteReader(body);
    let left = sizes.decodedChanges;
    while (!reader.atEnd && !reader.failed) {
      const id = this.#addKey(body, reader);
      left -= CHANGES_A_KEY;
      for (;;) {
        if (left <= 0) {
          yield;
          left = sizes.decodedChanges;
        }
        const step = reader.varint();
        if (step === 0) break;
        this.#index.restoreChange(id, this.#index.main(id) + step - 1, reader.varint());
        left -= 1;
      }
    }
    if (reader.failed)
      throw new StoreCorrupt(
        "a chunk of the index checkpoint cannot be decoded, although its checksum is correct",
      );
  }

  /** Reads a key and its oldest change. Returns the number of its entry. */
  #addKey(body: Uint8Array, reader: ByteReader): number {
    const length = reader.varint();
    const from = reader.position;
    reader.skip(length);
    let created = reader.varint();
    const version = reader.varint();
    const hasLease = created === 0 && version > 0;
    if (hasLease) created = reader.varint();
    const lease = hasLease ? readLeaseId(reader) : 0n;
    const main = reader.varint() - 1;
    const mark = reader.varint();
    if (reader.failed) return NO_KEY;
    const key = latin1OfBytes(body, from, from + length);
    const keys = this.#keys;
    if (keys.length > 0 && keys[keys.length - 1]! >= key)
      throw new StoreCorrupt("the keys of the index checkpoint are not in order");
    keys.push(key);
    if (hasLease) this.#leaseOfKey.set(key, lease);
    const id = this.#index.restoreEntry(created, version, main, mark);
    this.#ids.push(id);
    return id;
  }

  /** Called after the last chunk: adds the decoded keys to the index. */
  end(): void {
    this.#index.restoreKeys(this.#keys, this.#ids);
  }
}
