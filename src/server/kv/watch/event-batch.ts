// Events on their way to watches, in order and encoded. Rule: events of one revision are never in two batches.
import { ByteWriter, concatBytes } from "../../../base/bytes.js";
import { Event_EventType as EventType, type KeyValue } from "../../../transport/proto/gen/kv.js";

/**
 * Encodes an event as part of a `WatchResponse`, so that responses are made by putting parts together. The generated
 * codec would give the same bytes, but takes several times as long.
 */
export function encodeEvent(kv: KeyValue, previous: KeyValue | undefined): Uint8Array {
  const event = ByteWriter.forShort();
  if (kv.version === 0) {
    event.u8(0x08);
    event.u8(EventType.DELETE);
  }
  event.u8(0x12);
  event.bytes(encodeKeyValue(kv));
  if (previous !== undefined) {
    event.u8(0x1a);
    event.bytes(encodeKeyValue(previous));
  }
  const response = ByteWriter.forShort();
  response.u8(0x5a);
  response.bytes(event.take());
  return response.take();
}

/** Fields that are empty or 0 are left out. */
function encodeKeyValue(kv: KeyValue): Uint8Array {
  const writer = ByteWriter.forShort();
  const number = (tag: number, value: number): void => {
    if (value === 0) return;
    writer.u8(tag);
    writer.varint(value);
  };
  writer.u8(0x0a);
  writer.bytes(kv.key);
  number(0x10, kv.createRevision);
  number(0x18, kv.modRevision);
  number(0x20, kv.version);
  if (kv.value.length > 0) {
    writer.u8(0x2a);
    writer.bytes(kv.value);
  }
  if (kv.lease !== 0n) {
    writer.u8(0x30);
    let rest = BigInt.asUintN(64, kv.lease);
    for (; rest >= 0x80n; rest >>= 7n) writer.u8(Number(rest & 0x7fn) | 0x80);
    writer.u8(Number(rest));
  }
  return writer.take();
}

export class EventBatch {
  /** Made by `encodeEvent`. */
  readonly events: Uint8Array[] = [];
  /** The revision of each event. */
  readonly #revisions: number[] = [];
  #body: Uint8Array | null = null;
  bytes = 0;

  add(revision: number, event: Uint8Array): void {
    this.events.push(event);
    this.#revisions.push(revision);
    this.bytes += event.length;
  }

  get firstRevision(): number {
    return this.#revisions[0]!;
  }

  get lastRevision(): number {
    return this.#revisions.at(-1)!;
  }

  /** All events in one piece, which all watches that get this batch share. */
  get body(): Uint8Array {
    this.#body ??= this.events.length === 1 ? this.events[0]! : concatBytes(this.events);
    return this.#body;
  }

  /** The events from this revision on, of which there is at least one. */
  from(revision: number): EventBatch {
    if (this.firstRevision >= revision) return this;
    const rest = new EventBatch();
    this.#revisions.forEach((one, i) => {
      if (one >= revision) rest.add(one, this.events[i]!);
    });
    return rest;
  }
}
