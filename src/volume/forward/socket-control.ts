// What forwarding needs of Linux, beyond what Node.js offers.
import type { Socket } from "node:net";
import type { HostPort } from "../../base/host-port.js";

/** All of these work with and without TLS, and ignore a socket that is closed. */
export interface SocketControl {
  /** Says whether closing the socket resets its connection. */
  resetOnClose(socket: Socket, isOn: boolean): void;
  /** The code of an error that no read or write has reported yet, or null. Asking clears it. */
  takeError(socket: Socket): string | null;
  /** What the kernel has taken, and the other side has not acknowledged. A reset would discard it. */
  unacknowledgedBytes(socket: Socket): number;
  /** Lets a later socket be bound to the port of this one. */
  allowPortReuse(socket: Socket): void;
}

/** Lets a connection to the command come from its client's address (M17). */
export interface ClientAddresses {
  /** A socket that is not connected yet. Port 0 is any. Throws an error with the `code` of the system. */
  socketAt(source: HostPort): Socket;
  /** A connection has had no reply, so somebody may have removed the route for replies. Never rejects. */
  repairRoutes(): Promise<void>;
  /** How many packets the listening sockets of this machine have dropped, as for a full queue. Null if unknown. */
  listenDrops(): number | null;
}
