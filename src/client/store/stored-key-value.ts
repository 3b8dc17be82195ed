// A key and its value, received from a server.
import { decodeUtf8 } from "../../base/utf8.js";
import type { KeyValue as KeyValueMessage } from "../../transport/proto/gen/kv.js";
import type { KeyValue } from "../api/keys.js";

/** Decodes the key and value only when they are used as text. */
export class StoredKeyValue implements KeyValue {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;

  /** `namespaceBytes` is the length of the namespace's prefix in the stored key. */
  constructor(message: KeyValueMessage, namespaceBytes: number) {
    this.keyBytes = message.key.subarray(namespaceBytes);
    this.valueBytes = message.value;
    this.createRevision = message.createRevision;
    this.modRevision = message.modRevision;
    this.version = message.version;
    this.lease = message.lease;
  }

  get key(): string {
    return textOf(this.keyBytes, "key");
  }

  get value(): string {
    return textOf(this.valueBytes, "value");
  }

  /** For `JSON.stringify`. */
  toJSON(): object {
    const { createRevision, modRevision, version, lease } = this;
    const key = decodeUtf8(this.keyBytes) ?? [...this.keyBytes];
    const value = decodeUtf8(this.valueBytes) ?? [...this.valueBytes];
    return { key, value, createRevision, modRevision, version, lease: String(lease) };
  }

  /** For `console.log`. */
  [Symbol.for("nodejs.util.inspect.custom")](): object {
    const { createRevision, modRevision, version, lease } = this;
    const key = decodeUtf8(this.keyBytes) ?? this.keyBytes;
    const value = decodeUtf8(this.valueBytes) ?? this.valueBytes;
    return { key, value, createRevision, modRevision, version, lease };
  }
}

function textOf(bytes: Uint8Array, what: "key" | "value"): string {
  const text = decodeUtf8(bytes);
  if (text === null) throw new TypeError(`the ${what} is not UTF-8 text; use ${what}Bytes`);
  return text;
}
