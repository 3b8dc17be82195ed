// Reads a range page by page. Rule: all pages show the same revision, whatever changes meanwhile.
import { concatBytes } from "../../base/bytes.js";
import type { RangeRequest } from "../../transport/proto/gen/rpc.js";
import type { KeyValue } from "../api/keys.js";
import type { List, ScannedKeys } from "../api/store.js";

const FIRST_PAGE = 100;
const MAX_PAGE = 10_000;
/** Smaller pages are followed by larger ones. Pages of more than twice this size are followed by smaller ones. */
const PAGE_BYTES = 1024 * 1024;
const ZERO = Uint8Array.of(0);

export class KeyScan implements ScannedKeys {
  readonly #first: RangeRequest;
  readonly #namespace: Uint8Array;
  readonly #read: (request: RangeRequest) => Promise<List>;
  revision: number;

  constructor(first: RangeRequest, namespace: Uint8Array, read: (request: RangeRequest) => Promise<List>) {
    this.#first = first;
    this.#namespace = namespace;
    this.#read = read;
    this.revision = first.revision;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<KeyValue> {
    let request = { ...this.#first, revision: this.revision, limit: FIRST_PAGE };
    for (;;) {
      const { kvs, more, revision } = await this.#read(request);
      if (this.revision === 0) this.revision = revision;
      yield* kvs;
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      request = {
        ...request,
        key: concatBytes([this.#namespace, last.keyBytes, ZERO]),
        revision: this.revision,
        limit: nextLimit(request.limit, kvs),
      };
    }
  }
}

function nextLimit(limit: number, kvs: readonly KeyValue[]): number {
  const bytes = kvs.reduce((sum, kv) => sum + kv.keyBytes.length + kv.valueBytes.length, 0);
  if (bytes < PAGE_BYTES) return Math.min(limit * 2, MAX_PAGE);
  return bytes < 2 * PAGE_BYTES ? limit : Math.max(1, Math.floor(limit / 2));
}
