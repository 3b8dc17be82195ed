// Reads the body of a request to the database's port. Rules: a small one is always read, and a large one only once it
// has memory; one that is refused is read to its end and dropped, or a client that still sends would get no answer.
import type { IncomingMessage } from "node:http";
import { clearInterval, setInterval, type Timer } from "../../runtime/timers.js";
import { type HttpAnswer, refusal } from "../hrana/service.js";
import type { Reservation } from "./request-memory.js";

/** The limit on open requests bounds the memory of bodies up to this size. */
const SMALL_BYTES = 32 << 10;
/** While others wait for memory, a client that has some and sends nothing for so long loses its connection. */
const STALLED_MS = 10_000;
/** Clients put the baton first, so it is known before a large body is read. */
const BATON = /"baton"\s*:\s*"([^"]*)"/;

export interface BodyMemory {
  /** Resolves with null if there is none. `baton` is empty if the body does not begin with one. */
  reserve(bytes: number, baton: string): Promise<Reservation | null>;
  hasWaiters(): boolean;
}

export class RequestBody {
  readonly #request: IncomingMessage;
  readonly #maxBytes: number;
  readonly #memory: BodyMemory | undefined;
  #reservation: Reservation | null = null;
  #bytes = 0;
  #stallTimer: Timer | undefined;

  constructor(request: IncomingMessage, maxBytes: number, memory: BodyMemory | undefined) {
    this.#request = request;
    this.#maxBytes = maxBytes;
    this.#memory = memory;
  }

  /** Resolves with the text, or with a refusal. Rejects if the connection ends. In any case, `release` it later. */
  async read(): Promise<string | HttpAnswer> {
    const request = this.#request;
    const memory = this.#memory;
    // A body that comes in chunks may have any size.
    const expectedBytes = Number(request.headers["content-length"] ?? this.#maxBytes);
    const chunks: Buffer[] = [];
    let refused: HttpAnswer | null = null;
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        this.#bytes += chunk.length;
        if (Math.max(this.#bytes, expectedBytes) > this.#maxBytes) refused = tooLarge(this.#maxBytes);
        if (refused !== null) continue;
        chunks.push(chunk);
        if (memory === undefined || this.#bytes <= SMALL_BYTES || this.#reservation !== null) continue;
        const [, baton = ""] = BATON.exec(Buffer.concat(chunks, SMALL_BYTES).toString("latin1")) ?? [];
        this.#reservation = await memory.reserve(expectedBytes, baton);
        if (this.#reservation === null) refused = noMemory();
        else this.#dropIfStalled(memory);
      }
    } finally {
      clearInterval(this.#stallTimer);
    }
    if (this.#bytes < expectedBytes) this.#reservation?.shrinkTo(this.#bytes);
    return refused ?? Buffer.concat(chunks).toString();
  }

  release(): void {
    this.#reservation?.release();
  }

  #dropIfStalled(memory: BodyMemory): void {
    let before = this.#bytes;
    this.#stallTimer = setInterval(() => {
      if (this.#bytes === before && memory.hasWaiters()) this.#request.socket.destroy();
      before = this.#bytes;
    }, STALLED_MS);
  }
}

function tooLarge(maxRequestBytes: number): HttpAnswer {
  return refusal(
    413,
    "SQLITE_TOOBIG",
    `a request is limited to ${maxRequestBytes} bytes: send less at a time, or raise maxRequestBytes`,
  );
}

function noMemory(): HttpAnswer {
  return refusal(
    503,
    "SQLITE_BUSY",
    "other requests and responses are using the memory that this request needs, so it has not run: try again, or send less at a time",
  );
}
