// How the client reaches replicas. Everything else in this folder takes time and chance only from here, so simulators
// run it as it is.
import type { Timers } from "../../base/clock.js";

export interface Exchange {
  readonly url: string;
  readonly path: string;
  readonly token: string;
  /** Without one, the method is GET. */
  readonly body?: string;
  /** It begins a stream, so it may wait while many connections are being opened. */
  readonly mayWait?: boolean;
  readonly signal: AbortSignal;
}

export interface Reply {
  readonly status: number;
  readonly isDraining: boolean;
  /** That of the port, if it says so. */
  readonly maxStreams?: number | undefined;
  readonly pieces: AsyncIterable<string> | Iterable<string>;
}

export interface Transport {
  readonly clock: Timers;
  randomHex(bytes: number): string;
  /**
   * Rejects with `NotSent` if the request cannot have arrived. An abort also ends the reply's pieces, with an error.
   */
  send(exchange: Exchange): Promise<Reply>;
  /** Ends all exchanges. */
  close(): void;
}

export async function bodyOf({ pieces }: Reply): Promise<string> {
  let body = "";
  for await (const piece of pieces) body += piece;
  return body;
}
