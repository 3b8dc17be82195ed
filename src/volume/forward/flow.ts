// One direction of a forwarded connection: it passes on data and the end of the stream, with backpressure.
import type { Clock } from "../../base/clock.js";
import type { Backlog, Holder } from "./backlog.js";
import type { Endpoint } from "./endpoint.js";
import type { Gate } from "./gate.js";

/** What a piece takes in memory beside its bytes. */
const PIECE_BYTES = 512;

export interface FlowOptions extends Holder {
  readonly source: Endpoint;
  readonly sink: Endpoint;
  readonly gate: Gate | null;
  readonly backlog: Backlog;
  readonly clock: Clock;
}

export class Flow {
  readonly #options: FlowOptions;
  /** The pieces in the gate, and the end of the stream. */
  #waiting = 0;
  #isHalted = false;
  #activeAt: number;
  /** Whether the source has sent something that its broken sink could not take. */
  hasDropped = false;

  constructor(options: FlowOptions) {
    this.#options = options;
    this.#activeAt = options.clock.now();
    this.#regulate();
  }

  /** Whether all that the source will ever send has reached the sink's machine. */
  get isDelivered(): boolean {
    const { source, sink } = this.#options;
    return source.isExhausted && this.#waiting === 0 && sink.undeliveredBytes === 0;
  }

  /** It changes whenever the sink's machine takes more. */
  get progress(): number {
    const { sink } = this.#options;
    return sink.socket.bytesWritten - sink.undeliveredBytes;
  }

  /** For how long the source has sent nothing, although it could have. */
  get silentMs(): number {
    const { backlog, clock } = this.#options;
    return backlog.bytesOf(this.#options) > 0 ? 0 : clock.now() - this.#activeAt;
  }

  send(bytes: Buffer): void {
    const { sink, backlog, clock } = this.#options;
    if (sink.isBroken) {
      this.hasDropped = true;
      return;
    }
    const cost = bytes.length + PIECE_BYTES;
    const onWritten = (): void => {
      this.#activeAt = clock.now();
      backlog.remove(this.#options, cost);
      this.#regulate();
    };
    backlog.add(this.#options, cost);
    this.#pass(bytes.length, () =>
      sink.socket.writable ? sink.socket.write(bytes, onWritten) : onWritten(),
    );
    this.#regulate();
  }

  end(): void {
    this.#pass(0, () => this.#options.sink.socket.end());
  }

  /** Reads no more from the source. */
  halt(): void {
    this.#isHalted = true;
    this.#regulate();
  }

  /** Call it when both sockets are closed. A gate may never release what it holds. */
  close(): void {
    this.#options.backlog.remove(this.#options);
  }

  #pass(bytes: number, send: () => unknown): void {
    const { gate } = this.#options;
    if (gate === null) return void send();
    this.#waiting += 1;
    gate.hold(bytes, () => {
      this.#waiting -= 1;
      send();
    });
  }

  #regulate(): void {
    const { source, backlog } = this.#options;
    if (source.socket.destroyed) return;
    if (backlog.mayRead(this.#options) && !this.#isHalted) source.socket.resume();
    else source.socket.pause();
  }
}
