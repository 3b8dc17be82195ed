// Finds free ports on this machine, below the range from which the system assigns ports.

import { randomInt } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { createServer } from "node:net";

/** `fetch` refuses to connect to some ports, of which 10080 is the highest. */
const LOWEST = 10_081;
const HIGHEST = 32_767;

/** Locks a TCP port against other tests by binding the UDP port with the same number. False if it is taken. */
function reserve(lock: Socket, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    lock.once("error", () => resolve(false));
    lock.bind(port, "127.0.0.1", () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

export function freePort(): Promise<number> {
  return freePorts([0]);
}

/**
 * Returns a port `p` such that `p + offset` is free for every offset. No other test gets these until this process ends,
 * even while their server is starting or down.
 */
export async function freePorts(offsets: readonly number[]): Promise<number> {
  for (;;) {
    const port = randomInt(LOWEST, HIGHEST - Math.max(...offsets));
    const locks = new Map(offsets.map((offset) => [port + offset, createSocket("udp4").unref()]));
    const free = await Promise.all(
      Array.from(locks, async ([each, lock]) => (await reserve(lock, each)) && isFree(each)),
    );
    if (free.every((each) => each)) return port;
    for (const lock of locks.values()) lock.close();
  }
}
