// What the forwarded ports need of Linux, beyond what Node.js offers.
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { constants } from "node:os";
import type { SocketControl } from "../../volume/forward/splice.js";
import type { CallC } from "../daemon/c-library.js";

const SOL_SOCKET = 1;
const SO_ERROR = 4;
const SO_LINGER = 13;
const MAX_CONNECTIONS = 10_000;
/** For the replica's files and its peers. */
const RESERVED_DESCRIPTORS = 512;

/** Node.js has no public way to the descriptor of a socket. */
interface WithHandle {
  readonly _handle?: { readonly fd: number } | null;
}

export function socketControlWith(call: CallC): SocketControl {
  const bytesOf = (...words: number[]): Buffer => Buffer.from(Int32Array.from(words).buffer);
  const descriptorOf = (socket: Socket): number =>
    socket.destroyed ? -1 : ((socket as WithHandle)._handle?.fd ?? -1);
  return {
    // The kernel does it, so it also holds for a process that is killed.
    resetOnClose(socket, isOn) {
      const descriptor = descriptorOf(socket);
      // `linger`: whether to wait for unsent data, and for how many seconds.
      const linger = bytesOf(Number(isOn), 0);
      if (descriptor >= 0) call("setsockopt", descriptor, SOL_SOCKET, SO_LINGER, linger, linger.length);
    },
    wasReset(socket) {
      const descriptor = descriptorOf(socket);
      const error = bytesOf(0);
      if (descriptor >= 0) call("getsockopt", descriptor, SOL_SOCKET, SO_ERROR, error, bytesOf(error.length));
      return error.readInt32LE() === constants.errno.ECONNRESET;
    },
  };
}

/** A connection takes two descriptors, and the replica must never lack one. */
export function connectionsPerPort(ports: number): number {
  const limit = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1];
  const share = Math.floor((Number(limit ?? Number.POSITIVE_INFINITY) - RESERVED_DESCRIPTORS) / 2 / ports);
  return Math.max(1, Math.min(MAX_CONNECTIONS, share));
}
