// The network between clients and members, and the host that it gives each client.
import type { ClientHost, Dialing } from "../../src/client/connection/host.js";
// The client loads this when a connection first fails, which would take real time.
import "../../src/client/connection/refusal.js";
import type { EtcdApi } from "../../src/server/etcd/api.js";
import { DEFAULT_LIMITS } from "../../src/server/etcd/calls/limits.js";
import { SharedBudget } from "../../src/server/etcd/calls/shared-budget.js";
import { grpcMethodsOf } from "../../src/server/etcd/listener/grpc-transport.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { Deadlines } from "../../src/transport/grpc/deadlines.js";
import { GrpcServer } from "../../src/transport/grpc/server.js";
import type { RequestHead } from "../../src/transport/grpc/server-call.js";
import type { HeaderList } from "../../src/transport/http2/header-lists.js";
import { type GrpcChannel, NoAnswer, NotHttp2 } from "../../src/transport/sockets/grpc-channel.js";
import { ENCODINGS, unpack } from "../../src/transport/sockets/unpack.js";
import type { Process } from "../world/process.js";
import { Connection } from "./connection.js";
import type { World } from "./world.js";

const REQUEST_TIMEOUT_MS = 6000;
const DIAL_MS = 0.5;

export class Network {
  /** Those that are open at the client's end. */
  readonly connections = new Set<Connection>();
  /** Until when no connection to each address can be opened. */
  readonly unreachable = new Map<string, number>();
  readonly #world: World;
  readonly #servers = new WeakMap<EtcdApi, GrpcServer>();
  /** The session and number of each write that has arrived. */
  readonly #writes = new Set<string>();
  readonly #tokens = new Set<string>();
  #clients = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** `life` has the client's timers. `open` gets its connections while they are open. */
  hostOf(life: ProcessLife, open: Set<Connection>): ClientHost {
    const { log, dice } = this.#world;
    this.#clients += 1;
    const below = new ProcessLife(log.queue);
    const deadlines = deadlinesOn(below);
    return {
      clock: {
        now: () => life.now(),
        at: (at, task) => (at === Number.POSITIVE_INFINITY ? undefined : life.at(at, task)),
        inBackground: (at, task) => life.at(at, task),
        cancel: (timer) => life.cancel(timer),
        soon: (task) => life.soon(task),
      },
      random: () => dice.next(),
      dial: (dialing) => this.#dial(dialing, below, deadlines, open),
    };
  }

  async #dial(
    dialing: Dialing,
    life: ProcessLife,
    deadlines: Deadlines,
    open: Set<Connection>,
  ): Promise<GrpcChannel> {
    const { log, site } = this.#world;
    if ((this.unreachable.get(dialing.authority) ?? 0) > log.now) {
      await log.sleep(dialing.timeoutMs);
      throw new NoAnswer();
    }
    await log.sleep(DIAL_MS);
    const process = site.machines.find(({ address }) => address === dialing.authority)?.process;
    if (!process?.api) throw Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });
    const server = this.#serverOf(process, process.api);
    return new Promise((resolve, reject) => {
      let isReady = false;
      const timer = life.after(dialing.timeoutMs, () => {
        reject(new NoAnswer());
        connection.channel.close();
      });
      const connection: Connection = new Connection(this.#world, dialing, {
        life,
        deadlines,
        process,
        server,
        onCall: (headers) => this.#note(headers),
        onReady: () => {
          isReady = true;
          life.cancel(timer);
          resolve(connection.channel);
        },
        onClosed: () => {
          life.cancel(timer);
          this.connections.delete(connection);
          open.delete(connection);
          if (isReady) life.after(0, dialing.onEnd);
          else reject(new NotHttp2());
        },
      });
      this.connections.add(connection);
      open.add(connection);
    });
  }

  /** Programs do not see what their clients repeat, so these situations are recognized on the wire. */
  #note(headers: HeaderList<RequestHead>): void {
    const { reached } = this.#world;
    const write = headers.get("synod-write")?.replace(/\.\d+$/, "");
    if (write !== undefined) {
      if (this.#writes.has(write)) reached.add("a write arrives twice");
      this.#writes.add(write);
    }
    const token = headers.get("token");
    if (token !== undefined) this.#tokens.add(token);
    if (this.#tokens.size > this.#clients) reached.add("a client logs in again");
  }

  #serverOf({ life }: Process, api: EtcdApi): GrpcServer {
    const server =
      this.#servers.get(api) ??
      new GrpcServer({
        methods: grpcMethodsOf(api.dispatch, api.dispatch.methods, REQUEST_TIMEOUT_MS),
        maxMessageBytes: DEFAULT_LIMITS.maxRequestBytes,
        arrivalTimeoutMs: DEFAULT_LIMITS.arrivalTimeoutMs,
        budget: new SharedBudget(DEFAULT_LIMITS),
        deadlines: deadlinesOn(life),
        encodings: ENCODINGS,
        unpack,
        acceptPlain: () => null,
      });
    this.#servers.set(api, server);
    return server;
  }
}

/** As in `runDeadlines`, the timer outlasts the calls, and does not count as one that keeps a process running. */
function deadlinesOn(life: ProcessLife): Deadlines {
  let timer: unknown;
  const deadlines: Deadlines = new Deadlines(life.now(), (at) => {
    life.cancel(timer);
    timer = life.after(Math.max(1, at - life.now()), () => deadlines.advance(life.now()));
  });
  return deadlines;
}
