// The forwarded ports of one supervisor. A new connection is held until a command listens: on this machine, where it
// passes the gate, or on the owner's, to which it is relayed.
import { createServer, isIP, type Server, Socket } from "node:net";
import type { Clock } from "../../base/clock.js";
import {
  type HostPort,
  hostPortText,
  isLoopback,
  parseHostPort,
  plainAddress,
} from "../../base/host-port.js";
import { codeOf } from "../../base/thrown.js";
import { every, inTime, sleep } from "../../base/wait.js";
import { listenAt } from "../../library/for-products/files.js";
import type { Peers } from "../ownership/peers.js";
import type { Supervisor } from "../ownership/supervisor.js";
import type { Term } from "../ownership/term.js";
import { BACKLOG_LIMITS, Backlog } from "./backlog.js";
import { BlockedClients } from "./blocked-clients.js";
import { Client } from "./client.js";
import { Gate } from "./gate.js";
import { describeForward, forwardFor } from "./matching.js";
import { type Hello, type Relay, Reply } from "./relay.js";
import type { ClientAddresses, SocketControl } from "./socket-control.js";
import { SourcePorts } from "./source-ports.js";
import { Splice, type SplicePorts } from "./splice.js";
import { Blocked, connectToTarget, isStillBlocked, SOCKET_OPTIONS, type TargetPorts } from "./target.js";

const HOLD_MS = 60_000;
const FIRST_PAUSE_MS = 10;
const MAX_PAUSE_MS = 200;
/** At a stop, a server that is silent for so long has sent its last answer. */
const LAST_ANSWERS_MS = 500;
/** A former owner that is silent for so long is dead or stuck. One that has released still delivers its answers. */
const FORMER_OWNER_SILENCE_MS = 2000;
/** Before a blocked client is reset. The status has the alarm by then, and a client that tries again does so slowly. */
const BLOCKED_PAUSE_MS = 1500;
const SWEEP_MS = 500;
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
  /** At a stop, the answers that are on their way have this long to arrive. */
  readonly shutdownTimeoutMs: number;
  readonly control: SocketControl;
  /** It is null without `--keep-client-address`. */
  readonly clientAddresses: ClientAddresses | null;
  warn(text: string): void;
}

/** Each is null if nothing is known to be wrong. */
export interface RelayProblems {
  /** That of the owner which was tried. */
  readonly claim: string | null;
  readonly unreachable: string | null;
  readonly mismatch: string | null;
}

/** How a client has reached the command. */
interface Link {
  readonly splice: Splice;
  /** Null if it is relayed. */
  readonly term: Term | null;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #ports: SplicePorts & TargetPorts;
  readonly #servers: Server[] = [];
  /** Each has null while it is held. */
  readonly #clients = new Map<Client, Link | null>();
  /** The connections to owners, with their claims. Each has its splice once the owner has accepted it. */
  readonly #relayed = new Map<Socket, { readonly claim: string; splice: Splice | null }>();
  readonly #watchedTerms = new WeakSet<Term>();
  readonly #blocked: BlockedClients;
  #cluster: { readonly supervisor: Supervisor; readonly peers: Peers } | null = null;
  /** That of the owner at the last sweep. */
  #lastClaim: string | null = null;
  readonly #stopSweeping: () => void;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    const backlog = new Backlog(BACKLOG_LIMITS, () =>
      options.warn(
        "so many connections are stuck with unread data that the oldest are reset, to save memory",
      ),
    );
    this.#ports = { ...options, backlog, sourcePorts: new SourcePorts(options.control) };
    // The firewall of a standby harms no client.
    this.#blocked = new BlockedClients(
      options.clock,
      async (blocked) =>
        this.#cluster?.supervisor.term?.isOwner === true && isStillBlocked(blocked, options.clientAddresses!),
    );
    this.#stopSweeping = every(options.clock, SWEEP_MS, () => this.#sweep());
    if (options.relay !== null)
      options.relay.onHello = (socket, hello) => void this.#takeRelayed(socket, hello);
  }

  /** Rejects with `ListenError`. */
  async listen(): Promise<void> {
    const { forwards, maxConnections, warn } = this.#options;
    for (const [position, { listen }] of forwards.entries()) {
      const server = createServer(SOCKET_OPTIONS, (socket) => void this.#take(socket, position));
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
  }

  #sweep(): void {
    const { backlog } = this.#ports;
    // Node.js reads a piece from a connection that is held.
    for (const [client, link] of this.#clients) {
      const unread = link === null ? client.heldBytes - backlog.bytesOf(client) : 0;
      if (unread > 0) backlog.add(client, unread);
    }
    const claim = this.ownerClaim;
    if (claim === this.#lastClaim) this.#leaveFormerOwners(claim);
    this.#lastClaim = claim;
  }

  /** An owner that is dead or stuck does not close its connections. */
  #leaveFormerOwners(presentClaim: string | null): void {
    for (const [socket, { claim, splice }] of this.#relayed) {
      if (claim === presentClaim) continue;
      if (splice === null) socket.destroy();
      else splice.cutIfSilent(FORMER_OWNER_SILENCE_MS);
    }
  }

  get ownerClaim(): string | null {
    const supervisor = this.#cluster?.supervisor;
    return (supervisor?.term?.isOwner ? supervisor.term : supervisor?.tenure)?.claim ?? null;
  }

  /** Null unless a firewall keeps clients from the command on this machine (M17). */
  get firewallAlarm(): string | null {
    return this.#blocked.alarm;
  }

  /** Tries the way to the present owner. */
  async probe(): Promise<RelayProblems> {
    const { forwards, clock } = this.#options;
    const hello = {
      position: forwards.length - 1,
      isRemote: false,
      isProbe: true,
      forwards: forwards.length,
    };
    const claim = this.ownerClaim;
    const dialed = this.#dial(hello);
    if (dialed === null) return { claim, unreachable: null, mismatch: null };
    const reply = await inTime(clock, PROBE_TIMEOUT_MS, dialed.reply);
    dialed.socket.destroy();
    // An owner without forwarded ports has no relay port either.
    const hasNone = this.#cluster?.supervisor.tenure?.relayPort === 0;
    const difference =
      hasNone || reply === Reply.noSuchForward ? "fewer" : reply === Reply.moreForwards && "more";
    return {
      claim,
      unreachable:
        reply instanceof Error && !hasNone
          ? `the owner's relay port ${dialed.address} cannot be reached (${causeOf(reply)}): give all machines a --relay-port that the firewall lets through`
          : null,
      mismatch: difference
        ? `the owner has ${difference} forwarded ports: give all machines the same --forward flags`
        : null,
    };
  }

  stopListening(): void {
    for (const server of this.#servers.splice(0)) server.close();
  }

  /** Delivers the answers that are on their way (M16), and resets the connections that remain. */
  async close(): Promise<void> {
    const { clock, relay, shutdownTimeoutMs } = this.#options;
    this.stopListening();
    relay?.close();
    const since = clock.now();
    const waitsUpTo = (ms: number): boolean => this.#clients.size > 0 && clock.now() < since + ms;
    while (waitsUpTo(LAST_ANSWERS_MS)) await sleep(clock, FIRST_PAUSE_MS);
    while (waitsUpTo(shutdownTimeoutMs)) {
      for (const [client, link] of this.#clients) {
        if (link === null) client.reset();
        link?.splice.haltRequests();
        link?.splice.cutIfSilent(LAST_ANSWERS_MS);
      }
      await sleep(clock, FIRST_PAUSE_MS);
    }
    for (const client of this.#clients.keys()) client.reset();
    this.#stopSweeping();
  }

  async #take(socket: Socket, position: number): Promise<void> {
    const arrivedAt = plainAddress(socket.localAddress);
    const isRemote = !isLoopback({ host: arrivedAt });
    const address = isRemote ? portableAddressOf(socket) : null;
    const client = new Client(socket, { arrivedAt, isRemote, address });
    await this.#hold(client, position, (timeoutMs) => {
      const term = this.#cluster?.supervisor.term;
      return term?.isOwner
        ? this.#connect(client, position, term, null)
        : this.#relay(client, position, timeoutMs);
    });
  }

  async #takeRelayed(socket: Socket, hello: Hello): Promise<void> {
    const { forwards } = this.#options;
    const { claim, isRemote, isProbe, address = null } = hello;
    const position = forwardFor(forwards, hello);
    const client = new Client(socket, { arrivedAt: plainAddress(socket.localAddress), isRemote, address });
    const term = this.#cluster?.supervisor.term;
    if (term?.claim !== claim) return void socket.destroy();
    const hasForward = forwards[position] !== undefined;
    if (isProbe || !hasForward) {
      const reply =
        forwards.length > (hello.forwards ?? forwards.length) ? Reply.moreForwards : Reply.accepted;
      socket.write(Uint8Array.of(hasForward ? reply : Reply.noSuchForward));
      return socket.destroySoon();
    }
    await this.#hold(client, position, async () => {
      // Only a standby that has given up ends its stream before the reply.
      if (!term.signal.aborted && !socket.readableEnded)
        return this.#connect(client, position, term, Uint8Array.of(Reply.accepted));
      client.reset();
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
    socket.on("error", () => socket.destroy());
    const deadline = clock.now() + HOLD_MS;
    for (let pauseMs = FIRST_PAUSE_MS; !client.isGone; pauseMs = Math.min(MAX_PAUSE_MS, 2 * pauseMs)) {
      const obstacle = await attempt(deadline - clock.now());
      if (obstacle === null) break;
      if (clock.now() >= deadline) {
        warn(
          `a client of ${hostPortText(forwards[position]!.listen)} has waited for a minute in vain: ${obstacle}`,
        );
        client.reset();
      } else await sleep(clock, pauseMs);
    }
    this.#ports.backlog.remove(client);
    if (socket.destroyed) this.#clients.delete(client);
    else socket.once("close", () => this.#clients.delete(client));
  }

  async #connect(
    client: Client,
    position: number,
    term: Term,
    reply: Uint8Array | null,
  ): Promise<string | null> {
    const { target } = this.#options.forwards[position]!;
    const notRunning = "the command is not running";
    const { clearance } = term;
    if (clearance === null) return notRunning;
    const server = await connectToTarget(target, client.origin, this.#ports);
    if (server instanceof Blocked) {
      void this.#blocked.watch(server);
      await sleep(this.#options.clock, BLOCKED_PAUSE_MS);
      this.#turnAway(client, term, reply);
      return null;
    }
    if (server instanceof Error)
      return `the command cannot be reached at ${hostPortText(target)} (${causeOf(server)}): make it listen there, or correct --forward`;
    if (term.clearance !== clearance || client.isGone) {
      server.destroy();
      return notRunning;
    }
    this.#watch(term);
    if (reply !== null) client.socket.write(reply);
    this.#join(client, server, term, new Gate(clearance));
    return null;
  }

  /**
   * A standby tries again after anything but an acceptance, whatever its release is. So the client is accepted, and
   * joined to a broken connection, which resets it once the reply has arrived.
   */
  #turnAway(client: Client, term: Term, reply: Uint8Array | null): void {
    if (client.isGone) return;
    if (reply !== null) client.socket.write(reply);
    this.#join(client, new Socket().destroy(), term, null);
  }

  #join(client: Client, server: Socket, term: Term | null, gate: Gate | null): Splice {
    const splice = new Splice(client.socket, server, gate, this.#ports);
    this.#clients.set(client, { term, splice });
    return splice;
  }

  /** M3: if the command may outlive its term, what its gates hold is never sent. */
  #watch(term: Term): void {
    if (this.#watchedTerms.has(term)) return;
    this.#watchedTerms.add(term);
    term.signal.addEventListener("abort", () => {
      if (term.mayStillRun)
        for (const [client, link] of this.#clients) if (link?.term === term) client.reset();
    });
  }

  async #relay(client: Client, position: number, timeoutMs: number): Promise<string | null> {
    const { isRemote, address } = client.origin;
    const dialed = this.#dial({
      ...describeForward(this.#options.forwards, position),
      isRemote,
      isProbe: false,
      address,
    });
    if (dialed === null) return "no replica owns the volume";
    client.onGone = () => dialed.socket.destroy();
    const reply = await inTime(this.#options.clock, timeoutMs, dialed.reply);
    client.onGone = () => {};
    if (reply === Reply.accepted && !client.isGone) {
      const splice = this.#join(client, dialed.socket, null, null);
      const relayed = this.#relayed.get(dialed.socket);
      if (relayed !== undefined) relayed.splice = splice;
      return null;
    }
    dialed.socket.destroy();
    return reply instanceof Error
      ? `the owner cannot be reached at ${dialed.address} (${causeOf(reply)})`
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
    const dialed = relay.dial({ member, host, port }, { ...hello, claim }, this.#ports.sourcePorts);
    this.#relayed.set(dialed.socket, { claim, splice: null });
    dialed.socket.once("close", () => this.#relayed.delete(dialed.socket));
    return { ...dialed, address: hostPortText({ host, port }) };
  }
}

/** The message of a failed connection has its source port, so the same problem would read differently each time. */
function causeOf(error: Error): string {
  return String(codeOf(error) ?? error.message);
}

/** The client's address, unless that means something else on another machine, or on another link. */
function portableAddressOf({ remoteAddress, remotePort }: Socket): HostPort | null {
  const host = plainAddress(remoteAddress);
  const isPortable = isIP(host) !== 0 && !isLoopback({ host }) && !host.includes("%");
  return isPortable && remotePort !== undefined ? { host, port: remotePort } : null;
}
