// What runs in the log's thread (`log-thread.ts`), and the memory that it shares with the replicas.
import { FILE_MODE, type FileCalls } from "./file-calls.js";

export type Request = readonly [
  name: keyof FileCalls,
  file: string | number,
  argument?: string | number,
  buffer?: ArrayBuffer,
  length?: number,
];

/** A reply returns the buffer of its request, since the thread would seldom collect garbage. */
export type Reply = readonly [
  failure: { readonly message: string } | null,
  value: number,
  buffer?: ArrayBuffer,
];

/** A power of two, so that the places still follow each other when the count of requests overflows. */
export const PLACES = 16;

/** Room for one short write. */
export interface WritePlace {
  /** The descriptor, position and length of the write. The length is 0 if there is none. */
  readonly write: Float64Array;
  readonly bytes: Uint8Array;
}

/**
 * Messages would add a tenth to the time of a lone commit, and more to the CPU time of many shards. So a short write is
 * passed in this memory if its place is free, and its reply is just the number of bytes written.
 */
export interface SharedMemory {
  /** One number, on which the thread sleeps: how many requests have been made, here or as messages. */
  readonly requests: Int32Array;
  /** Requests take these in turn. One that is a message leaves its place alone. */
  readonly places: readonly WritePlace[];
}

export function shareMemory(maxBytes: number): SharedMemory {
  return {
    requests: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)),
    places: Array.from({ length: PLACES }, () => ({
      write: new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT)),
      bytes: new Uint8Array(new SharedArrayBuffer(maxBytes)),
    })),
  };
}

/**
 * The program is text, because an application that is bundled has no file of ours to start. It answers in the order
 * of the requests. It takes errors apart, because cloning one loses its code.
 */
export const PROGRAM = `
const fs = require("node:fs");
const { parentPort, receiveMessageOnPort, workerData } = require("node:worker_threads");
const { port, requests, places } = workerData;
const calls = {
  open: (path, flags) => fs.openSync(path, flags, ${FILE_MODE}),
  size: (descriptor) => fs.fstatSync(descriptor).size,
  read: (descriptor, at, buffer, length) => fs.readSync(descriptor, new Uint8Array(buffer), 0, length, at),
  write: (descriptor, at, buffer, length) => fs.writeSync(descriptor, new Uint8Array(buffer), 0, length, at),
  fdatasync: (descriptor) => fs.fdatasyncSync(descriptor),
  fsync: (descriptor) => fs.fsyncSync(descriptor),
  close: (descriptor) => fs.closeSync(descriptor),
};
const describe = ({ message, code, errno, syscall, path }) => ({ message, code, errno, syscall, path });
function answerShortWrite({ write, bytes }) {
  const length = write[2];
  write[2] = 0;
  let reply;
  try {
    reply = fs.writeSync(write[0], bytes, 0, length, write[1]);
  } catch (error) {
    reply = [describe(error), 0];
  }
  port.postMessage(reply);
}
function answerMessage([name, file, argument, buffer, length]) {
  let reply;
  try {
    reply = [null, calls[name](file, argument, buffer, length), buffer];
  } catch (error) {
    reply = [describe(error), 0, buffer];
  }
  port.postMessage(reply, buffer && [buffer]);
}
parentPort.postMessage("ready");
for (let answered = 0; ; answered = (answered + 1) | 0) {
  while (Atomics.load(requests, 0) === answered) Atomics.wait(requests, 0, answered);
  const place = places[answered & ${PLACES - 1}];
  if (place.write[2] > 0) answerShortWrite(place);
  else answerMessage(receiveMessageOnPort(port).message);
}
`;
