// The bare limit that a replica is compared with: the first of three processes collects what its callers want, writes
// and syncs it, sends it to the others, who write, sync and acknowledge it, and answers when one of them has.
import { once } from "node:events";
import { mkdir, open } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { serveLoads } from "./serve-loads.js";

/** Bytes of a command on the way and on disk. */
const COMMAND_BYTES = 20;
const HEAD_BYTES = 4;

const id = Number(process.argv[2]);
const base = Number(process.argv[3]);
const folder = process.argv[4]!;
await mkdir(folder, { recursive: true });
const file = await open(`${folder}/log`, "w");

if (id === 1) await lead();
else await follow();

/** Acknowledges each batch once it is on disk. */
async function follow(): Promise<void> {
  const server = createServer((socket) => {
    socket.setNoDelay();
    let received = Buffer.alloc(0);
    let isWriting = false;
    const work = async (): Promise<void> => {
      if (isWriting) return;
      isWriting = true;
      for (;;) {
        const whole = wholeBatches(received);
        if (whole.bytes === 0) break;
        const batches = received.subarray(0, whole.bytes);
        received = received.subarray(whole.bytes);
        await file.write(batches);
        await file.datasync();
        socket.write(Buffer.alloc(whole.count));
      }
      isWriting = false;
    };
    socket.on("data", (bytes: Buffer<ArrayBuffer>) => {
      received = received.length === 0 ? bytes : Buffer.concat([received, bytes]);
      void work();
    });
    socket.on("error", () => socket.destroy());
  });
  server.listen(base + id, "127.0.0.1");
  await once(server, "listening");
}

function wholeBatches(bytes: Buffer): { readonly bytes: number; readonly count: number } {
  let end = 0;
  let count = 0;
  while (bytes.length - end >= HEAD_BYTES) {
    const next = end + HEAD_BYTES + bytes.readUInt32LE(end);
    if (next > bytes.length) break;
    end = next;
    count += 1;
  }
  return { bytes: end, count };
}

async function lead(): Promise<void> {
  const followers = await Promise.all([connected(base + 2), connected(base + 3)]);
  /** Callers of the batches that are in flight. */
  const batches: { readonly callers: (() => void)[]; acknowledged: number; isOnDisk: boolean }[] = [];
  let first = 0;
  const acknowledgedBy = followers.map(() => 0);
  let waiting: (() => void)[] = [];
  const settle = (): void => {
    for (let batch = batches[0]; batch?.isOnDisk && batch.acknowledged > 0; batch = batches[0]) {
      for (const answer of batch.callers) answer();
      batches.shift();
      first += 1;
    }
  };
  const flush = async (): Promise<void> => {
    const callers = waiting;
    waiting = [];
    const bytes = Buffer.alloc(HEAD_BYTES + COMMAND_BYTES * callers.length);
    bytes.writeUInt32LE(bytes.length - HEAD_BYTES);
    const batch = { callers, acknowledged: 0, isOnDisk: false };
    batches.push(batch);
    for (const follower of followers) follower.write(bytes);
    await file.write(bytes);
    await file.datasync();
    batch.isOnDisk = true;
    settle();
  };
  followers.forEach((follower, i) => {
    follower.on("data", ({ length }) => {
      for (let n = 0; n < length; n += 1) {
        const batch = batches[acknowledgedBy[i]! - first];
        if (batch !== undefined) batch.acknowledged += 1;
        acknowledgedBy[i]! += 1;
      }
      settle();
    });
  });
  serveLoads(() => () => {
    if (waiting.length === 0) setImmediate(flush);
    return new Promise<void>((resolve) => waiting.push(resolve));
  });
}

async function connected(port: number): Promise<Socket> {
  for (;;) {
    const socket = connect(port, "127.0.0.1");
    try {
      await once(socket, "connect");
      return socket.setNoDelay();
    } catch {
      socket.destroy();
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}
