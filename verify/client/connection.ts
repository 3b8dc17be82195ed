// One connection from a client to a member: the real HTTP/2 and gRPC at both ends, and bytes in virtual time between.
import { every } from "../../src/base/wait.js";
import type { Dialing } from "../../src/client/connection/host.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { GrpcClient } from "../../src/transport/grpc/client.js";
import type { Deadlines } from "../../src/transport/grpc/deadlines.js";
import { type GrpcServer, TIMEOUT_FIELD } from "../../src/transport/grpc/server.js";
import type { RequestHead } from "../../src/transport/grpc/server-call.js";
import { Http2Connection } from "../../src/transport/http2/connection.js";
import type { HeaderList } from "../../src/transport/http2/header-lists.js";
import { DEFAULT_CONNECTION_LIMITS } from "../../src/transport/http2/limits.js";
import { CLIENT_LIMITS, type GrpcChannel } from "../../src/transport/sockets/grpc-channel.js";
import { unpack } from "../../src/transport/sockets/unpack.js";
import type { Process } from "../world/process.js";
import type { World } from "./world.js";

const TICK_MS = 1000;
const ROOM_BYTES = 1 << 20;
const CLIENT = { address: "10.1.0.1", commonName: "" };

/** One end, in place of `Http2Socket`. */
class End<Meaning> {
  readonly http2: Http2Connection<Meaning>;
  readonly life: ProcessLife;
  /** Null is the end of the stream. */
  send: (bytes: Uint8Array | null) => void = () => {};
  onClosed: () => void = () => {};
  receivedBytes = 0;
  isClosed = false;
  #isWoken = false;
  readonly #stopTicking: () => void;

  constructor(life: ProcessLife, open: (onOutput: () => void) => Http2Connection<Meaning>) {
    this.life = life;
    this.http2 = open(() => this.wake());
    this.#stopTicking = every(life, TICK_MS, () => {
      this.http2.tick(life.now());
      this.wake();
    });
  }

  wake(): void {
    if (this.#isWoken || this.isClosed) return;
    this.#isWoken = true;
    this.life.after(0, () => this.#flush());
  }

  #flush(): void {
    this.#isWoken = false;
    if (this.isClosed) return;
    const bytes = this.http2.output(ROOM_BYTES);
    if (bytes !== null) this.send(bytes.slice());
    this.http2.written();
    if (this.http2.isOver) this.close();
  }

  receive(bytes: Uint8Array | null): void {
    if (this.isClosed) return;
    if (bytes === null) {
      this.close();
      return;
    }
    this.receivedBytes += bytes.length;
    this.http2.receive(bytes, this.life.now());
    this.wake();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#stopTicking();
    this.send(null);
    this.onClosed();
    // As with a socket, the owner hears of it in a later turn.
    this.life.after(0, () => this.http2.disconnected());
  }
}

/** The bytes in one direction. They arrive in order. */
class Pipe {
  /** Until then nothing arrives. */
  heldUntil = 0;
  readonly #world: World;
  readonly #to: Pick<End<unknown>, "life" | "receive">;
  readonly #onArrived: () => void;
  readonly #underWay: (Uint8Array | null)[] = [];

  constructor(world: World, to: Pick<End<unknown>, "life" | "receive">, onArrived: () => void = () => {}) {
    this.#world = world;
    this.#to = to;
    this.#onArrived = onArrived;
  }

  send(bytes: Uint8Array | null): void {
    const { log, dice } = this.#world;
    this.#underWay.push(bytes);
    this.#to.life.after(Math.max(0, this.heldUntil - log.now) + 0.2 + dice.next(), () => {
      this.#to.receive(this.#underWay.shift() as Uint8Array | null);
      this.#onArrived();
    });
  }
}

export interface Ends {
  /** The client's kernel and event loop, whose timers are not the client's own. */
  readonly life: ProcessLife;
  readonly deadlines: Deadlines;
  readonly process: Process;
  readonly server: GrpcServer;
  /** Called when a call arrives at the member. */
  onCall(headers: HeaderList<RequestHead>): void;
  /** Called when both ends have said their settings. */
  onReady(): void;
  /** Called when the client's end closes. */
  onClosed(): void;
}

export class Connection {
  readonly channel: GrpcChannel;
  /** The next bytes from the member are lost, and the connection breaks. */
  losesReply = false;
  readonly #world: World;
  readonly #requests: Pipe;
  readonly #replies: Pipe;

  constructor(
    world: World,
    dialing: Dialing,
    { life, deadlines, process, server, onCall, onReady, onClosed }: Ends,
  ) {
    this.#world = world;
    const near = new End<null>(life, (onOutput) => {
      const limits = { ...CLIENT_LIMITS, ...dialing.pings };
      return new Http2Connection(
        { role: "client", limits, varyingField: "", onOutput, accept: () => null },
        life.now(),
      );
    });
    const far = new End<RequestHead>(
      process.life,
      (onOutput) =>
        new Http2Connection<RequestHead>(
          {
            role: "server",
            limits: DEFAULT_CONNECTION_LIMITS,
            varyingField: TIMEOUT_FIELD,
            onOutput,
            accept: (stream, list, timeout) => {
              onCall(list);
              return server.accept(stream, list, timeout, CLIENT);
            },
          },
          process.life.now(),
        ),
    );
    this.#requests = new Pipe(world, far);
    this.#replies = new Pipe(world, near, () => near.http2.isReady && !near.isClosed && onReady());
    near.send = (bytes) => this.#requests.send(bytes);
    near.onClosed = onClosed;
    far.send = (bytes) => {
      if (bytes === null || !this.losesReply) return this.#replies.send(bytes);
      world.reached.add("a reply is lost with its connection");
      far.close();
    };
    const disconnect = (): void => far.close();
    const drain = (): void => {
      world.reached.add("a member closes a connection in order");
      far.http2.drain(process.life.now());
    };
    process.calls.add(disconnect);
    process.drains.add(drain);
    far.onClosed = () => {
      process.calls.delete(disconnect);
      process.drains.delete(drain);
    };
    this.channel = {
      client: new GrpcClient(near.http2, {
        authority: dialing.authority,
        scheme: "http",
        userAgent: dialing.userAgent,
        deadlines,
        now: () => life.now(),
        maxMessageBytes: Number.POSITIVE_INFINITY,
        unpack,
      }),
      get isOpen() {
        return !near.http2.isClosing && near.http2.fault === null;
      },
      get receivedBytes() {
        return near.receivedBytes;
      },
      close: () => near.close(),
    };
    near.wake();
    far.wake();
  }

  /** What is sent in one direction arrives only after `ms`. So a request can arrive long after its repetition. */
  hold(direction: "requests" | "replies", ms: number): void {
    this.#world.reached.add("a connection falls silent");
    (direction === "requests" ? this.#requests : this.#replies).heldUntil = this.#world.log.now + ms;
  }
}
