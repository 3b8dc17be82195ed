// Whoever has connected to a forwarded port, or the standby that relays for them.
import type { Socket } from "node:net";
import type { Holder } from "./backlog.js";
import type { Origin } from "./target.js";

/** What a connection takes in memory beside its data. */
const SOCKET_BYTES = 4096;

export class Client implements Holder {
  readonly socket: Socket;
  readonly origin: Origin;
  #isReset = false;
  onGone = (): void => {};

  constructor(socket: Socket, origin: Origin) {
    this.socket = socket;
    this.origin = origin;
    socket.once("close", () => this.isGone && this.onGone());
  }

  /** While it is held. As in the kernel's queue, what it has sent counts even if it has broken off since (M16). */
  get isGone(): boolean {
    return this.#isReset || (this.socket.destroyed && this.socket.readableLength === 0);
  }

  /** While it is held. Node.js reads a piece ahead. */
  get heldBytes(): number {
    return SOCKET_BYTES + this.socket.readableLength;
  }

  reset(): void {
    this.#isReset = true;
    this.socket.destroy();
    this.onGone();
  }
}
