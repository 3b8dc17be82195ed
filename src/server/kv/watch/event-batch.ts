// Events on their way to watches, in order and encoded. Rule: events of one revision are never in two batches.
import { ByteBlocks } from "../../../base/byte-blocks.js";
import {
  fieldLength,
  keyValueLength,
  numberLength,
  writeKeyValue,
  writeNumber,
  writeRaw,
} from "../../../transport/proto/fields.js";
import { Event_EventType as EventType, type KeyValue } from "../../../transport/proto/gen/kv.js";

const TAG = { events: 0x5a, type: 0x08, kv: 0x12, prevKv: 0x1a } as const;
/** A shorter batch is copied, because a client that does not read it would keep its events' large blocks alive. */
const SHORT_BYTES = 16 << 10;

const plainEvents = new ByteBlocks(256 << 10);
const eventsWithPrevious = new ByteBlocks(256 << 10);
const shortBatches = new ByteBlocks(8 << 10);

/**
 * Encodes an event as part of a `WatchResponse`, so that responses are made by putting parts together. Events of the
 * same kind follow each other in memory, so that many of them are usually one part.
 */
export function encodeEvent(kv: KeyValue, previous: KeyValue | undefined): Uint8Array {
  const type = kv.version === 0 ? EventType.DELETE : EventType.PUT;
  const kvLength = keyValueLength(kv);
  const previousLength = previous === undefined ? 0 : keyValueLength(previous);
  const length = numberLength(type) + fieldLength(kvLength) + fieldLength(previousLength);
  const bytes = (previous === undefined ? plainEvents : eventsWithPrevious).allocate(fieldLength(length));
  let at = writeNumber(bytes, writeNumber(bytes, 0, TAG.events, length), TAG.type, type);
  at = writeKeyValue(bytes, at, TAG.kv, kv, kvLength);
  if (previous !== undefined) writeKeyValue(bytes, at, TAG.prevKv, previous, previousLength);
  return bytes;
}

export class EventBatch {
  /** Made by `encodeEvent`. */
  readonly events: Uint8Array[] = [];
  /** The revision of each event. */
  readonly #revisions: number[] = [];
  #parts: readonly Uint8Array[] | null = null;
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

  /** All events in few parts, which all watches that get this batch share. */
  get parts(): readonly Uint8Array[] {
    this.#parts ??= partsOf(this.events, this.bytes);
    return this.#parts;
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

/** The same `bytes` in as few parts as is cheap. */
export function partsOf(events: readonly Uint8Array[], bytes: number): Uint8Array[] {
  if (bytes < SHORT_BYTES) {
    const joined = shortBatches.allocate(bytes);
    let at = 0;
    for (const event of events) at = writeRaw(joined, at, event);
    return [joined];
  }
  const parts: Uint8Array[] = [];
  for (let i = 0; i < events.length;) {
    const { buffer, byteOffset: start } = events[i]!;
    let end = start;
    for (; events[i]?.buffer === buffer && events[i]!.byteOffset === end; i += 1) end += events[i]!.length;
    parts.push(new Uint8Array(buffer, start, end - start));
  }
  return parts;
}
