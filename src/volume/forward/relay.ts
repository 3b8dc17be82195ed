// Carries a client's connection from a standby to the owner, over TLS with the peers' credentials. The standby sends a
// hello, and nothing else until the owner has reached the command, so no byte of a client is ever relayed twice.
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { type HostPort, plainAddress } from "../../base/host-port.js";
import { listenAt } from "../../library/for-products/files.js";
import { SecureLinks, worded } from "../../library/for-products/links.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import type { SourcePorts } from "./source-ports.js";
import { SOCKET_OPTIONS } from "./target.js";

const HANDSHAKE_MS = 5000;
const HELLO_BYTES = 256;

/** JSON, padded with spaces. It travels between releases, so fields can only be added. */
export interface Hello {
  /** That of the owner's epoch, so no other process takes the connection, such as a later one on its port. */
  readonly claim: string;
  /** Of the `--forward`. */
  readonly position: number;
  readonly isRemote: boolean;
  /** The standby has no client, and only tries the way. */
  readonly isProbe: boolean;
  /** That of the client (M17). Release 0.8.0 neither sends nor reads it. */
  readonly address?: HostPort | null;
  /** What `forwardFor` needs beside the position (M19). Release 0.8.0 neither sends nor reads it. */
  readonly target?: { readonly port: number; readonly among: string };
  /** In a probe: how many forwarded ports the standby has. */
  readonly forwards?: number;
}

/** One byte. A supervisor that does not have that claim, or loses it, closes the connection instead. */
export const Reply = { accepted: 1, noSuchForward: 2, moreForwards: 3 } as const;

export interface RelayOptions {
  readonly place: HostPort;
  readonly tls: PeerTls;
  readonly maxConnections: number;
  warn(text: string): void;
}

export class Relay {
  readonly #server: Server = createServer(SOCKET_OPTIONS);
  #links!: SecureLinks;
  onHello = (socket: Socket, _hello: Hello): void => void socket.destroy();

  /** Rejects with `ListenError`. */
  static async open({ place, tls, maxConnections, warn }: RelayOptions): Promise<Relay> {
    const relay = new Relay();
    relay.#links = await SecureLinks.open({
      tls,
      handshakeMs: HANDSHAKE_MS,
      tell: (words) => warn(`on the relay port: ${worded(words)}`),
      onConnection(socket, fault) {
        if (fault === null) return void relay.#greet(socket);
        warn(
          `on the relay port: a connection from ${plainAddress(socket.remoteAddress)} is refused: ${fault}`,
        );
        socket.destroy();
      },
    });
    relay.#server.maxConnections = maxConnections;
    relay.#server.on("connection", (socket) => relay.#links.accept(socket));
    await listenAt(relay.#server, { ...place, isDualStack: true }, "relayed connections");
    relay.#server.on("error", ({ message }) => warn(`the relay port cannot accept a connection: ${message}`));
    return relay;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** `reply` resolves with the owner's, with null if it has closed the connection, or with what has gone wrong. */
  dial(
    owner: HostPort & { readonly member: number },
    hello: Hello,
    sourcePorts: SourcePorts,
  ): { readonly socket: Socket; readonly reply: Promise<number | null | Error> } {
    const { member, host, port } = owner;
    const onReady = (fault: string | null): void => {
      if (fault === null) socket.setTimeout(0).write(JSON.stringify(hello).padEnd(HELLO_BYTES));
      else socket.destroy(new Error(fault));
    };
    const socket = sourcePorts.connect((localPort) =>
      this.#links.connect(member, { host, port, localPort, ...SOCKET_OPTIONS }, onReady),
    );
    socket.setTimeout(HANDSHAKE_MS, () => socket.destroy(new Error("there is no answer")));
    let failure: Error | null = null;
    socket.on("error", (error) => {
      failure = error;
    });
    return { socket, reply: readBytes(socket, 1).then((bytes) => bytes?.[0] ?? failure) };
  }

  close(): void {
    this.#server.close();
    this.#links.close();
  }

  async #greet(socket: Socket): Promise<void> {
    socket.setTimeout(HANDSHAKE_MS, () => socket.destroy());
    const hello = parseHello(await readBytes(socket, HELLO_BYTES));
    if (hello === null) socket.destroy();
    else this.onHello(socket.setTimeout(0), hello);
  }
}

/** A replica that was given this port for a peer's has the right certificate, but sends something else. */
function parseHello(bytes: Buffer | null): Hello | null {
  try {
    return JSON.parse(bytes?.toString() ?? "null");
  } catch {
    return null;
  }
}

/** Leaves what follows unread. If the stream ends first, it closes the socket, and resolves with null. */
function readBytes(socket: Socket, length: number): Promise<Buffer | null> {
  return new Promise((resolve) => {
    const settle = (bytes: Buffer | null): void => {
      socket.off("readable", onReadable).off("end", onEnd).off("close", onEnd);
      if (bytes === null) socket.destroy();
      resolve(bytes);
    };
    const onEnd = (): void => settle(null);
    const onReadable = (): void => {
      const bytes: Buffer | null = socket.read(length);
      if (bytes !== null) settle(bytes.length === length ? bytes : null);
    };
    socket.on("readable", onReadable).on("end", onEnd).on("close", onEnd);
  });
}
