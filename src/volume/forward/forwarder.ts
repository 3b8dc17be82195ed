// The forwarded ports of one supervisor. A new connection is held until a command listens: on this machine, where it
// passes the gate, or on the owner's, to which it is relayed.
import { createServer, type Server, type Socket } from "node:net";
import type { Clock } from "../../base/clock.js";
import {
  type HostPort,
  hostPortText,
  isLoopback,
  parseHostPort,
  plainAddress,
} from "../../base/host-port.js";
import { every, inTime, sleep } from "../../base/wait.js";
import { listenAt } from "../../library/for-products/files.js";
import type { Peers } from "../ownership/peers.js";
import type { Supervisor } from "../ownership/supervisor.js";
import type { Term } from "../ownership/term.js";
import { Gate } from "./gate.js";
import { type Hello, KEEP_ALIVE_MS, type Relay, Reply } from "./relay.js";
import { type SocketControl, splice } from "./splice.js";
import { connectToTarget, type Origin } from "./target.js";

const HOLD_MS = 60_000;
const FIRST_PAUSE_MS = 10;
const MAX_PAUSE_MS = 200;
/** After a release, the last answers of the command have this long to arrive. */
const LAST_ANSWERS_MS = 500;
const PROBE_TIMEOUT_MS = 6000;

export interface Forward {
  readonly listen: HostPort;
  /** Where the command listens. */
  readonly target: HostPort;
}

export interface ForwarderOptions {
  readonly forwards: readonly Forward[];
  /** It is null without peers. */
  readonly relay: Relay | null;
  readonly clock: Clock;
  /** For each port. */
  readonly maxConnections: number;
  readonly control: SocketControl;
  warn(text: string): void;
}

/** Whoever has connected to a forwarded port, or the standby that relays for them. */
interface Client extends Origin {
  readonly socket: Socket;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #servers: Server[] = [];
  /** Each has the term whose command it has reached, or null while it is held or relayed. */
  readonly #clients = new Map<Client, Term | null>();
  /** The connections to owners, with their claims. */
  readonly #relayed = new Map<Socket, string>();
  readonly #watchedTerms = new WeakSet<Term>();
  #cluster: { readonly supervisor: Supervisor; readonly peers: Peers } | null = null;
  #stopSweeping = (): void => {};

  constructor(options: ForwarderOptions) {
    this.#options = options;
    if (options.relay !== null)
      options.relay.onHello = (socket, hello) => void this.#takeRelayed(socket, hello);
  }

  /** Rejects with `ListenError`. */
  async listen(): Promise<void> {
    const { forwards, maxConnections, warn } = this.#options;
    for (const [position, { listen }] of forwards.entries()) {
      const server = createServer(
        { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS },
        (socket) => void this.#take(socket, position),
      );
      server.maxConnections = maxConnections;
      this.#servers.push(server);
      await listenAt(server, listen, "the clients of the command");
      server.on("drop", () =>
        warn(`${hostPortText(listen)} has ${maxConnections} connections, and refuses more`),
      );
      server.on("error", ({ message }) =>
        warn(`${hostPortText(listen)} cannot accept a connection: ${message}`),
      );
    }
  }

  /** Until this is called, all connections are held. */
  serve(supervisor: Supervisor, peers: Peers): void {
    this.#cluster = { supervisor, peers };
    let lastClaim: string | undefined;
    this.#stopSweeping = every(this.#options.clock, LAST_ANSWERS_MS, () => {
      const claim = (
        supervisor.term?.state === "standby" ? supervisor.tenure : (supervisor.term ?? supervisor.tenure)
      )?.claim;
      // An owner that is dead or stuck does not close them.
      if (claim === lastClaim) for (const [socket, its] of this.#relayed) if (its !== claim) socket.destroy();
      lastClaim = claim;
    });
  }

  /** Resolves with why the relay to the present owner does not work, or with null if nothing is known to be wrong. */
  async probe(): Promise<string | null> {
    const { forwards, clock } = this.#options;
    const dialed = this.#dial({ position: forwards.length - 1, isRemote: false, isProbe: true });
    if (dialed === null) return null;
    const reply = await inTime(clock, PROBE_TIMEOUT_MS, dialed.reply);
    dialed.socket.destroy();
    if (reply === Reply.noSuchForward)
      return "the owner has fewer forwarded ports: give all machines the same --forward flags";
    if (!(reply instanceof Error)) return null;
    return `the owner's relay port ${dialed.address} cannot be reached (${reply.message}): give all machines a --relay-port that the firewall lets through`;
  }

  stopListening(): void {
    for (const server of this.#servers.splice(0)) server.close();
  }

  async close(): Promise<void> {
    const { clock, relay } = this.#options;
    this.stopListening();
    relay?.close();
    const deadline = clock.now() + LAST_ANSWERS_MS;
    while (this.#clients.size > 0 && clock.now() < deadline) await sleep(clock, FIRST_PAUSE_MS);
    for (const client of this.#clients.keys()) client.socket.destroy();
    this.#stopSweeping();
  }

  async #take(socket: Socket, position: number): Promise<void> {
    const arrivedAt = plainAddress(socket.localAddress);
    const client = { socket, arrivedAt, isRemote: !isLoopback({ host: arrivedAt }) };
    await this.#hold(client, position, (timeoutMs) => {
      const term = this.#cluster?.supervisor.term;
      return term && term.state !== "standby"
        ? this.#connect(client, position, term, null)
        : this.#relay(client, position, timeoutMs);
    });
  }

  async #takeRelayed(socket: Socket, { claim, position, isRemote, isProbe }: Hello): Promise<void> {
    const client = { socket, arrivedAt: plainAddress(socket.localAddress), isRemote };
    const term = this.#cluster?.supervisor.term;
    if (term?.claim !== claim) return void socket.destroy();
    const hasForward = this.#options.forwards[position] !== undefined;
    if (isProbe || !hasForward) {
      socket.write(Uint8Array.of(hasForward ? Reply.accepted : Reply.noSuchForward));
      return socket.destroySoon();
    }
    await this.#hold(client, position, async () => {
      // Only a standby that has given up ends its stream before the reply.
      if (!term.signal.aborted && !socket.readableEnded)
        return this.#connect(client, position, term, Uint8Array.of(Reply.accepted));
      socket.destroy();
      return null;
    });
  }

  /** Repeats `attempt`, which gets the time that is left, for as long as it resolves with an obstacle. */
  async #hold(
    client: Client,
    position: number,
    attempt: (timeoutMs: number) => Promise<string | null>,
  ): Promise<void> {
    const { clock, forwards, control, warn } = this.#options;
    const { socket } = client;
    control.resetOnClose(socket, true);
    this.#clients.set(client, null);
    socket.on("error", () => socket.destroy()).on("close", () => this.#clients.delete(client));
    const deadline = clock.now() + HOLD_MS;
    for (let pauseMs = FIRST_PAUSE_MS; !socket.destroyed; pauseMs = Math.min(MAX_PAUSE_MS, 2 * pauseMs)) {
      const obstacle = await attempt(deadline - clock.now());
      if (obstacle === null) return;
      if (clock.now() >= deadline) {
        warn(
          `a client of ${hostPortText(forwards[position]!.listen)} has waited for a minute in vain: ${obstacle}`,
        );
        socket.destroy();
        return;
      }
      await sleep(clock, pauseMs);
    }
  }

  async #connect(
    client: Client,
    position: number,
    term: Term,
    reply: Uint8Array | null,
  ): Promise<string | null> {
    const { target } = this.#options.forwards[position]!;
    const notRunning = "the command is not running";
    if (term.state !== "running") return notRunning;
    const server = await connectToTarget(target, client);
    if (server instanceof Error)
      return `the command cannot be reached at ${hostPortText(target)} (${server.message}): make it listen there, or correct --forward`;
    if (term.state !== "running" || client.socket.destroyed) {
      server.destroy();
      return notRunning;
    }
    this.#clients.set(client, term);
    this.#watch(term);
    if (reply !== null) client.socket.write(reply);
    splice(client.socket, server, new Gate(term), this.#options.control);
    return null;
  }

  /** M5: when an owner gives up, what its gates hold is never sent. */
  #watch(term: Term): void {
    if (this.#watchedTerms.has(term)) return;
    this.#watchedTerms.add(term);
    term.signal.addEventListener("abort", () => {
      if (term.hasGivenUp)
        for (const [client, its] of this.#clients) if (its === term) client.socket.destroy();
    });
  }

  async #relay(client: Client, position: number, timeoutMs: number): Promise<string | null> {
    const dialed = this.#dial({ position, isRemote: client.isRemote, isProbe: false });
    if (dialed === null) return "no replica owns the volume";
    const giveUp = (): void => void dialed.socket.destroy();
    client.socket.once("close", giveUp);
    const reply = await inTime(this.#options.clock, timeoutMs, dialed.reply);
    client.socket.off("close", giveUp);
    if (reply === Reply.accepted && !client.socket.destroyed && !dialed.socket.destroyed) {
      splice(client.socket, dialed.socket, null, this.#options.control);
      return null;
    }
    giveUp();
    return reply instanceof Error
      ? `the owner cannot be reached at ${dialed.address} (${reply.message})`
      : "the owner has not reached the command: look at its log";
  }

  /** Null unless another supervisor is known to be the owner. */
  #dial(hello: Omit<Hello, "claim">): (ReturnType<Relay["dial"]> & { readonly address: string }) | null {
    const { relay } = this.#options;
    if (relay === null || this.#cluster === null) return null;
    const { supervisor, peers } = this.#cluster;
    const { tenure, term } = supervisor;
    if (term !== null || tenure === null || tenure.successor !== null || tenure.member === peers.self)
      return null;
    const { member, claim, relayPort: port } = tenure;
    const host = parseHostPort(peers.members().find(({ id }) => id === member)?.address ?? "")?.host;
    if (host === undefined) return null;
    const dialed = relay.dial({ member, host, port }, { ...hello, claim });
    this.#relayed.set(dialed.socket, claim);
    dialed.socket.once("close", () => this.#relayed.delete(dialed.socket));
    return { ...dialed, address: hostPortText({ host, port }) };
  }
}
