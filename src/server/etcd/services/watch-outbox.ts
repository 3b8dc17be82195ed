// The responses of one watch stream on their way to the client. Rule: a client that does not read costs little memory,
// because nothing is added while too much is waiting.
import type { RawExchange } from "../calls/service.js";

/** What a stream may have waiting, and how much more for each of its watches. */
const ROOM_BYTES = 64 * 1024;
const ROOM_A_WATCH = 1024;
/** What a response costs besides its events, which it may share with others. */
const RESPONSE_BYTES = 128;

export class WatchOutbox {
  readonly #exchange: Pick<RawExchange, "sendAll">;
  readonly #onRoom: () => void;
  #queue: (readonly Uint8Array[])[] = [];
  #queuedBytes = 0;
  #sendingBytes = 0;
  #isSending = false;
  /** The events that were added last. */
  #last: readonly Uint8Array[] | null = null;
  /** Number of events that wait, for the metrics. */
  events = 0;

  /** `onRoom` is called when there is room again. */
  constructor(exchange: Pick<RawExchange, "sendAll">, onRoom: () => void) {
    this.#exchange = exchange;
    this.#onRoom = onRoom;
  }

  hasRoom(watches: number): boolean {
    return this.#queuedBytes + this.#sendingBytes < ROOM_BYTES + watches * ROOM_A_WATCH;
  }

  /** Adds a response. `events` are its last parts: `count` events that other watches may get as well. */
  add(head: readonly Uint8Array[], events: readonly Uint8Array[] | null = null, count = 0): void {
    this.#queue.push(events === null ? head : [...head, ...events]);
    this.#queuedBytes += RESPONSE_BYTES;
    if (events !== null && events !== this.#last) for (const part of events) this.#queuedBytes += part.length;
    this.#last = events;
    this.events += count;
    if (!this.#isSending) void this.#send();
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    // Everything that is added in this turn goes together.
    await null;
    while (this.#queue.length > 0) {
      const responses = this.#queue;
      const { events } = this;
      this.#sendingBytes = this.#queuedBytes;
      this.#queue = [];
      this.#queuedBytes = 0;
      await this.#exchange.sendAll(responses);
      this.#sendingBytes = 0;
      this.events -= events;
      this.#onRoom();
    }
    this.#isSending = false;
    this.#last = null;
  }
}
