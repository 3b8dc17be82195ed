// The thread that reads and writes the files of the log (D6). Node's thread pool belongs to the application too, so a
// commit would wait there behind every password hash. The protocol's own thread must not wait for a disk at all. A
// thread takes about 10 MB, so several replicas on the same disk share one, and it ends after the last of them.
import { once } from "node:events";
import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import { messageOf } from "../../../base/thrown.js";
import type { Done, FileCalls } from "./file-calls.js";
import { checkDescriptorsForThread } from "./free-descriptors.js";
import {
  PLACES,
  PROGRAM,
  type Reply,
  type Request,
  type SharedMemory,
  shareMemory,
} from "./log-thread-program.js";

type Answered = (error: Error | null, value: number, buffer?: ArrayBuffer) => void;

/**
 * Buffers of this size are used again. Filling one segment with zeros would otherwise leave 16 MB of garbage. It is
 * also the size of each place in the shared memory, so a longer write is sent as a message.
 */
const SPARE_BYTES = 32 << 10;
const MOST_SPARES = 32;

/** A thread syncs one log at a time, so a node with many shards gets as many threads as Node's pool has. */
const REPLICAS_PER_THREAD = 3;
const MAX_THREADS_PER_DISK = 4;

/** Each stays here from its start until nobody uses it. */
const running = new Set<LogThread>();

/** The thread gets `port2`. */
function startWorker(shared: SharedMemory, { port1, port2 }: MessageChannel): Worker {
  try {
    return new Worker(PROGRAM, {
      eval: true,
      name: "synod-log",
      workerData: { ...shared, port: port2 },
      transferList: [port2],
      // The application's loaders and preloaded modules have nothing to do here.
      execArgv: [],
      env: {},
      // Otherwise Node.js would connect them to those of the process.
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 4 },
    });
  } catch (error) {
    // Node.js never collects a channel that is open. It may have transferred the other port already.
    port1.close();
    throw error;
  }
}

export class LogThread implements FileCalls {
  /** The device of its logs. A disk that hangs must not hold up the logs on another one. */
  readonly #device: number;
  readonly #worker: Worker;
  /** Node.js passes the messages of a worker's own port through a second emitter, which slows a lone commit. */
  readonly #port: MessagePort;
  readonly #started: Promise<void>;
  /** The calls that have not been answered, oldest first. */
  readonly #calls: Answered[] = [];
  readonly #spares: ArrayBuffer[] = [];
  readonly #shared = shareMemory(SPARE_BYTES);
  #replicas = 0;
  /** The replicas, the open files and the unanswered calls. */
  private users = 0;
  /** Once this is set, every call fails with it. Node.js has then closed the files of the thread. */
  #ended: Error | null = null;

  private constructor(device: number) {
    this.#device = device;
    checkDescriptorsForThread();
    const channel = new MessageChannel();
    this.#port = channel.port1;
    this.#worker = startWorker(this.#shared, channel);
    this.#worker.on("error", (error) => this.#end(error));
    this.#worker.on("exit", (status) => this.#end(new Error(`it has exited with status ${status}`)));
    const first = Promise.race([once(this.#worker, "message"), once(this.#worker, "exit")]);
    this.#started = first.then(() => {
      if (this.#ended !== null) throw this.#ended;
      this.#listen();
    });
  }

  #listen(): void {
    this.#port.on("message", (reply: Reply | number) => {
      if (typeof reply === "number") this.#onReply(null, reply);
      else this.#onReply(...reply);
    });
    // The port closes when the thread dies. The process must then stay alive until the open calls have got the reason.
    this.#port.on("close", () => this.#worker.ref());
    this.#port.unref();
    this.#worker.unref();
  }

  /** Call `leave` afterwards. Rejects if no thread can be started, as under Node's permission model. */
  static async join(device: number): Promise<LogThread> {
    const ofDisk = [...running].filter((thread) => thread.#device === device);
    let [thread] = ofDisk.sort((a, b) => a.#replicas - b.#replicas);
    const mayAdd = ofDisk.length < MAX_THREADS_PER_DISK;
    if (thread === undefined || (mayAdd && thread.#replicas >= REPLICAS_PER_THREAD)) {
      thread = new LogThread(device);
      running.add(thread);
    }
    thread.#replicas += 1;
    thread.users += 1;
    await thread.#started;
    return thread;
  }

  leave(): void {
    this.#replicas -= 1;
    this.#release();
  }

  #release(): void {
    this.users -= 1;
    if (this.users > 0) return;
    this.#end(new Error("its replicas are closed"));
    void this.#worker.terminate();
  }

  open(path: string, flags: string | number, done: Done<number>): void {
    this.#call(["open", path, flags], (error, descriptor) => {
      if (error === null) this.users += 1;
      done(error, descriptor);
    });
  }

  size(descriptor: number, done: Done<number>): void {
    this.#call(["size", descriptor], done);
  }

  read(descriptor: number, into: Uint8Array, position: number, done: Done<number>): void {
    this.#call(["read", descriptor, position, this.#bufferFor(into), into.length], (error, count, buffer) => {
      if (error === null) into.set(new Uint8Array(buffer!, 0, count));
      done(error, count);
    });
  }

  write(descriptor: number, bytes: Uint8Array, position: number, done: Done<number>): void {
    // Replies come in order, so the last request that had this place has been answered.
    const isPlaceFree = this.#calls.length < PLACES && this.#ended === null;
    if (isPlaceFree && bytes.length > 0 && bytes.length <= SPARE_BYTES) {
      const { requests, places } = this.#shared;
      const place = places[requests[0]! & (PLACES - 1)]!;
      place.write[0] = descriptor;
      place.write[1] = position;
      place.write[2] = bytes.length;
      place.bytes.set(bytes);
      this.#wake(done);
      return;
    }
    const buffer = this.#bufferFor(bytes);
    new Uint8Array(buffer).set(bytes);
    this.#call(["write", descriptor, position, buffer, bytes.length], done);
  }

  fdatasync(descriptor: number, done: Done): void {
    this.#call(["fdatasync", descriptor], (error) => done(error));
  }

  fsync(descriptor: number, done: Done): void {
    this.#call(["fsync", descriptor], (error) => done(error));
  }

  close(descriptor: number, done: Done): void {
    this.#call(["close", descriptor], (error) => {
      // The system releases the descriptor even if it reports an error.
      this.#release();
      done(error);
    });
  }

  #bufferFor({ length }: Uint8Array): ArrayBuffer {
    if (length > SPARE_BYTES) return new ArrayBuffer(length);
    return this.#spares.pop() ?? new ArrayBuffer(SPARE_BYTES);
  }

  #call(request: Request, answered: Answered): void {
    const ended = this.#ended;
    if (ended !== null) {
      void Promise.resolve().then(() => answered(ended, 0));
      return;
    }
    const buffer = request[3];
    this.#port.postMessage(request, buffer === undefined ? [] : [buffer]);
    this.#wake(answered);
  }

  /** Tells the thread that there is one more request. */
  #wake(answered: Answered): void {
    Atomics.add(this.#shared.requests, 0, 1);
    Atomics.notify(this.#shared.requests, 0);
    this.users += 1;
    // As in the pool, only a call in progress keeps the process alive.
    if (this.#calls.push(answered) === 1) this.#port.ref();
  }

  #onReply(failure: Reply[0], value: number, buffer?: ArrayBuffer): void {
    if (this.#ended !== null) return;
    const answered = this.#calls.shift()!;
    if (this.#calls.length === 0) this.#port.unref();
    answered(failure && Object.assign(new Error(failure.message), failure), value, buffer);
    if (buffer?.byteLength === SPARE_BYTES && this.#spares.length < MOST_SPARES) this.#spares.push(buffer);
    this.#release();
  }

  #end(cause: unknown): void {
    running.delete(this);
    this.#ended ??= new Error(`the thread of the log has ended: ${messageOf(cause)}`, { cause });
    for (const answered of this.#calls.splice(0)) answered(this.#ended, 0);
  }
}
