// What the forwarded ports need of Linux, beyond what Node.js offers.
import { readFileSync } from "node:fs";
import type { ResetOnClose } from "../../volume/forward/splice.js";
import type { CallC } from "../daemon/c-library.js";

const SOL_SOCKET = 1;
const SO_LINGER = 13;
const MAX_CONNECTIONS = 10_000;
/** For the replica's files and its peers. */
const RESERVED_DESCRIPTORS = 512;

/** Node.js has no public way to the descriptor of a socket. */
interface WithHandle {
  readonly _handle?: { readonly fd: number } | null;
}

/** The kernel then resets the connection whoever closes it, even for a process that is killed. */
export function resetOnCloseWith(call: CallC): ResetOnClose {
  return (socket, isOn) => {
    const descriptor = (socket as WithHandle)._handle?.fd ?? -1;
    if (socket.destroyed || descriptor < 0) return;
    // `linger`: whether to wait for unsent data, and for how many seconds.
    const linger = Buffer.from(Int32Array.of(Number(isOn), 0).buffer);
    call("setsockopt", descriptor, SOL_SOCKET, SO_LINGER, linger, linger.length);
  };
}

/** A connection takes two descriptors, and the replica must never lack one. */
export function connectionsPerPort(ports: number): number {
  const limit = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1];
  const share = Math.floor((Number(limit ?? Number.POSITIVE_INFINITY) - RESERVED_DESCRIPTORS) / 2 / ports);
  return Math.max(1, Math.min(MAX_CONNECTIONS, share));
}
