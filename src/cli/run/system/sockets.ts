// What the forwarded ports need of Linux, beyond what Node.js offers.
import { readFileSync } from "node:fs";
import { isIP, type Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import type { HostPort } from "../../../base/host-port.js";
import type { SocketControl } from "../../../volume/forward/socket-control.js";
import { type CallC, cString } from "../../daemon/c-library.js";

/** By the version of IP. */
export const AddressFamily = { 4: 2, 6: 10 } as const;
/** Of `sockaddr_in` and `sockaddr_in6`, which begin with the family and the port. */
const ADDRESS_LAYOUTS = { 4: { bytes: 16, hostAt: 4 }, 6: { bytes: 28, hostAt: 8 } } as const;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const SO_ERROR = 4;
const SO_LINGER = 13;
const SIOCOUTQ = 0x5411n;
const MAX_CONNECTIONS = 10_000;
/** For the replica's files and its peers. */
const RESERVED_DESCRIPTORS = 512;

/** Node.js has no public way to the descriptor of a socket. */
interface WithHandle {
  readonly _handle?: { readonly fd: number } | null;
}

const bytesOf = (...words: number[]): Buffer => Buffer.from(Int32Array.from(words).buffer);

export function setOption(
  call: CallC,
  descriptor: number,
  level: number,
  name: number,
  ...words: number[]
): void {
  const value = bytesOf(...words);
  call("setsockopt", descriptor, level, name, value, value.length);
}

export function allowPortReuse(call: CallC, descriptor: number): void {
  setOption(call, descriptor, SOL_SOCKET, SO_REUSEADDR, 1);
}

/** The host must be an IP address. */
export function socketAddressOf(call: CallC, { host, port }: HostPort): Buffer {
  const version = isIP(host) as 4 | 6;
  const { bytes, hostAt } = ADDRESS_LAYOUTS[version];
  const address = Buffer.alloc(bytes);
  address.writeUInt16LE(AddressFamily[version], 0);
  address.writeUInt16BE(port, 2);
  call("inet_pton", AddressFamily[version], cString(host), address.subarray(hostAt));
  return address;
}

export function socketControlWith(call: CallC): SocketControl {
  /** Calls `use` unless the socket is closed, and returns the number that it has put into `result`, or 0. */
  const whileOpen = (socket: Socket, use: (descriptor: number, result: Buffer) => unknown): number => {
    const descriptor = socket.destroyed ? -1 : ((socket as WithHandle)._handle?.fd ?? -1);
    const result = bytesOf(0);
    if (descriptor >= 0) use(descriptor, result);
    return result.readInt32LE();
  };
  return {
    // The kernel does it, so it also holds for a process that is killed. The words of `linger` say whether to wait for
    // unsent data, and for how many seconds.
    resetOnClose: (socket, isOn) =>
      void whileOpen(socket, (descriptor) =>
        setOption(call, descriptor, SOL_SOCKET, SO_LINGER, Number(isOn), 0),
      ),
    takeError(socket) {
      const error = whileOpen(socket, (descriptor, result) =>
        call("getsockopt", descriptor, SOL_SOCKET, SO_ERROR, result, bytesOf(result.length)),
      );
      return error === 0 ? null : getSystemErrorName(-error);
    },
    unacknowledgedBytes: (socket) =>
      whileOpen(socket, (descriptor, result) => call("ioctl", descriptor, SIOCOUTQ, result)),
    allowPortReuse: (socket) => void whileOpen(socket, (descriptor) => allowPortReuse(call, descriptor)),
  };
}

/** A connection takes two descriptors, and the replica must never lack one. */
export function connectionsPerPort(ports: number): number {
  const limit = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1];
  const share = Math.floor((Number(limit ?? Number.POSITIVE_INFINITY) - RESERVED_DESCRIPTORS) / 2 / ports);
  return Math.max(1, Math.min(MAX_CONNECTIONS, share));
}
