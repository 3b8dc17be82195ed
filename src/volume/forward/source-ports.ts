// Keeps outgoing connections from using up the machine's ports (M16). The side that closes first keeps its port for a
// minute, and the kernel chooses no such port, but it lets a program ask for one. So the same few are used in turn.
import type { Socket } from "node:net";
import { codeOf } from "../../base/thrown.js";
import type { SocketControl } from "./socket-control.js";

/** A port rests while so many others are used, because a firewall may still remember its last connection. */
const RESTING_PORTS = 128;
/** Somebody else has taken the port, or its last connection has not quite ended. */
const UNUSABLE: readonly unknown[] = ["EADDRINUSE", "EADDRNOTAVAIL"];

export function isPortUnusable(error: unknown): boolean {
  return UNUSABLE.includes(codeOf(error));
}

export class SourcePorts {
  readonly #control: SocketControl;
  /** The one that has rested longest comes first. */
  readonly #resting = new Set<number>();

  constructor(control: SocketControl) {
    this.#control = control;
  }

  /** `dial` gets the port to connect from, or 0 for any. A failure with that port is gone at the next attempt. */
  connect(dial: (localPort: number) => Socket): Socket {
    let port = this.#resting.size > RESTING_PORTS ? this.#resting.values().next().value! : 0;
    this.#resting.delete(port);
    const socket = dial(port);
    socket.once("connect", () => {
      this.#control.allowPortReuse(socket);
      port = socket.localPort ?? 0;
    });
    socket.once("close", () => {
      if (port !== 0 && !isPortUnusable(socket.errored)) this.#resting.add(port);
    });
    return socket;
  }
}
