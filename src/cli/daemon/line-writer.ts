// Writes a server's output. A line is written at once if it can be, so that the last ones survive a crash.
// Rule: a reader that stalls, or a full disk, costs lines and never service.
import { writeSync } from "node:fs";

const MOST_WAITING_BYTES = 1 << 20;
const RETRY_MS = 20;
/** A pipe that is writable has room for so much. */
const SHORT_WRITE_BYTES = 4096;
/** For how long an exit waits for a slow reader. */
const LAST_LINES_MS = 1000;

/** Node.js has no public way to change this mode of a descriptor. A file has no handle. */
interface Stream {
  readonly isTTY?: boolean;
  readonly _handle?: { setBlocking?(isBlocking: boolean): void } | null;
}

export interface Destination {
  readonly descriptor: number;
  /** Node's stream for that descriptor. */
  readonly stream: object;
  /** For a descriptor that has to stay blocking: whether a short write would return at once. */
  isWritable?(): boolean;
}

export class LineWriter {
  destination: Destination;
  /** This is called when lines can be written again after some were dropped. */
  onDropped: (lines: number) => void = () => {};
  /** The first may be the rest of a line. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(destination: Destination) {
    this.destination = destination;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#waitingBytes >= MOST_WAITING_BYTES) this.#dropped += 1;
    else {
      this.#waiting.push(bytes);
      this.#waitingBytes += bytes.length;
    }
    this.#flush();
  }

  /** Call this when the process exits. */
  finish(): void {
    const deadline = performance.now() + LAST_LINES_MS;
    while (this.#writeWaiting() === "EAGAIN" && performance.now() < deadline)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
  }

  #flush(): void {
    const failure = this.#writeWaiting();
    // After another error, such as that of a closed pipe, only the next line tries again.
    if (failure === "EAGAIN") {
      this.#timer ??= setTimeout(() => {
        this.#timer = null;
        this.#flush();
      }, RETRY_MS).unref();
    } else if (failure === null && this.#dropped > 0) {
      const dropped = this.#dropped;
      this.#dropped = 0;
      this.onDropped(dropped);
    }
  }

  /** Returns the code of the error that has stopped it; null if all is written. */
  #writeWaiting(): string | null {
    const { descriptor, stream, isWritable } = this.destination;
    const { isTTY, _handle: handle }: Stream = stream;
    // Each time, because the mode is shared with other processes, which reset it when they start or end.
    if (process.platform !== "win32") handle?.setBlocking?.(false);
    try {
      for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
        if (isWritable?.() === false) return "EAGAIN";
        const written = writeSync(descriptor, isWritable ? first.subarray(0, SHORT_WRITE_BYTES) : first);
        this.#waitingBytes -= written;
        if (written === first.length) this.#waiting.shift();
        else this.#waiting[0] = first.subarray(written);
      }
      return null;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? "EIO";
    } finally {
      // Other programs expect their terminal to block.
      if (isTTY) handle?.setBlocking?.(true);
    }
  }
}
