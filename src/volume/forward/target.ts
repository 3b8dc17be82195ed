// Connects to the port of the command. Rule: a remote client never looks local, because programs trust loopback. So
// the connection comes from the client's own address (M17), or else from that at which it or its relay has arrived.
import { connect, isIP, Socket } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { type HostPort, isLoopback } from "../../base/host-port.js";
import { codeOf } from "../../base/thrown.js";
import type { ClientAddresses } from "./socket-control.js";
import { isPortUnusable, type SourcePorts } from "./source-ports.js";

/** The queue of a program that accepts nothing may be full. */
const CONNECT_TIMEOUT_MS = 3000;
const REFUSED = "ECONNREFUSED";
/** How an attempt fails at a firewall: it gets no reply, a reset, or an error of ICMP. */
const FIREWALL_CODES: readonly unknown[] = [undefined, REFUSED, "EHOSTUNREACH", "ENETUNREACH", "EACCES"];
const KEEP_ALIVE_MS = 30_000;
/** For every socket of a forwarded connection. Keep-alives find one whose other side has vanished. */
export const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
} as const;

export interface Origin {
  /** The address of this machine at which the client, or the standby that relays for it, has arrived. */
  readonly arrivedAt: string;
  /** Whether the client itself has come through another address than a loopback one. */
  readonly isRemote: boolean;
  /** That of the client. It is null for one on loopback, and behind a standby of release 0.8.0. */
  readonly address: HostPort | null;
}

export interface TargetPorts {
  readonly sourcePorts: SourcePorts;
  /** It is null without `--keep-client-address`. */
  readonly clientAddresses: ClientAddresses | null;
  warn(text: string): void;
}

/** Connections from this client's address fail, although those from loopback pass. */
export class Blocked extends Error {
  readonly clientHost: string;
  /** Its host is an IP address. */
  readonly target: HostPort;

  constructor(clientHost: string, target: HostPort, cause: Error) {
    super(`${clientHost} is blocked`, { cause });
    this.clientHost = clientHost;
    this.target = target;
  }
}

/** The addresses of a target, whose host is an IP address, or `localhost` for both families. */
export function addressesOf({ host, port }: HostPort): HostPort[] {
  return (host === "localhost" ? ["::1", "127.0.0.1"] : [host]).map((each) => ({ host: each, port }));
}

export async function isListening(target: HostPort): Promise<boolean> {
  for (const address of addressesOf(target)) {
    if ((await knock(address)) === null) return true;
  }
  return false;
}

/** Resolves with the last error, if all attempts fail. After a `Blocked`, further attempts are of no use. */
export async function connectToTarget(
  target: HostPort,
  origin: Origin,
  { sourcePorts, clientAddresses, warn }: TargetPorts,
): Promise<Socket | Error> {
  let addresses = addressesOf(target);
  let failure = new Error("this machine has no other address than loopback in the family of that one");
  const client = clientAddresses === null ? null : origin.address;
  const ofSameFamily = addresses.find(({ host }) => isIP(host) === isIP(client?.host ?? ""));
  if (ofSameFamily !== undefined) {
    const outcome = await connectAs(client!, ofSameFamily, clientAddresses!, sourcePorts);
    if (!(outcome instanceof Error)) return outcome;
    // A refusal may also come from a firewall, and then the client must not get in from another address.
    if (!isRefusal(outcome) || !isRefusal(await knock(ofSameFamily)))
      return connectAgainAs(client!, ofSameFamily, outcome, clientAddresses!, sourcePorts);
    failure = outcome;
    addresses = addresses.filter((address) => address !== ofSameFamily);
  }
  for (const address of addresses) {
    const localAddress = origin.isRemote ? outwardAddress(origin.arrivedAt, isIP(address.host)) : undefined;
    if (localAddress === null) continue;
    if (localAddress instanceof Error) return localAddress;
    const outcome = await untilConnected(() =>
      sourcePorts.connect((localPort) =>
        connect({ ...address, ...SOCKET_OPTIONS, localPort, ...(localAddress && { localAddress }) }),
      ),
    );
    if (outcome instanceof Error) {
      failure = outcome;
      continue;
    }
    if (client !== null)
      warn(
        `the command cannot see the address of a client with IPv${isIP(client.host)}: let it listen in both families, and give localhost in --forward`,
      );
    return outcome;
  }
  return failure;
}

/** The command gets an empty connection from that client's address, but only once the firewall lets it pass. */
export async function isStillBlocked(
  { clientHost, target, cause }: Blocked,
  addresses: ClientAddresses,
): Promise<boolean> {
  await addresses.repairRoutes();
  const failure = await knock(target, () => addresses.socketAt({ host: clientHost, port: 0 }));
  return failure !== null && codeOf(failure) === codeOf(cause);
}

/** Blames a firewall if the attempt fails in the same way again, and nothing else explains that. */
async function connectAgainAs(
  client: HostPort,
  target: HostPort,
  firstFailure: Error,
  addresses: ClientAddresses,
  sourcePorts: SourcePorts,
): Promise<Socket | Error> {
  if (!isRefusal(firstFailure)) await addresses.repairRoutes();
  const dropsBefore = addresses.listenDrops();
  const outcome = await connectAs(client, target, addresses, sourcePorts);
  if (!(outcome instanceof Error)) return outcome;
  const code = codeOf(outcome);
  if (code !== codeOf(firstFailure) || !FIREWALL_CODES.includes(code)) return outcome;
  // A command with a full queue is as silent as a firewall, but the kernel counts what it drops for that reason.
  if (dropsBefore === null || addresses.listenDrops() !== dropsBefore) return outcome;
  const plainFailure = await knock(target);
  const isPlainAnswered = plainFailure === null || (isRefusal(plainFailure) && !isRefusal(outcome));
  return isPlainAnswered ? new Blocked(client.host, target, outcome) : outcome;
}

async function connectAs(
  client: HostPort,
  target: HostPort,
  addresses: ClientAddresses,
  sourcePorts: SourcePorts,
): Promise<Socket | Error> {
  const dial = (port: number): Socket => addresses.socketAt({ host: client.host, port }).connect(target);
  const outcome = await untilConnected(() => dial(client.port));
  // A client on this machine has that port itself.
  return isPortUnusable(outcome) ? untilConnected(() => sourcePorts.connect(dial)) : outcome;
}

/** Makes an empty connection. Resolves with its failure, or with null. */
async function knock(target: HostPort, newSocket = (): Socket => new Socket()): Promise<Error | null> {
  const outcome = await untilConnected(() => newSocket().connect(target));
  if (outcome instanceof Error) return outcome;
  outcome.destroy();
  return null;
}

function isRefusal(failure: Error | null): boolean {
  return codeOf(failure) === REFUSED;
}

/** A relay may arrive on loopback, or in the other family. Then any other address of this machine will do. */
function outwardAddress(arrivedAt: string, family: number): string | null | Error {
  if (isIP(arrivedAt) === family && !isLoopback({ host: arrivedAt })) return arrivedAt;
  let own: NetworkInterfaceInfo[];
  try {
    own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  } catch (error) {
    // Listing them needs a descriptor. Without one, only this connection fails.
    return error as Error;
  }
  return (
    own.find(({ address, internal, scopeid }) => !internal && !scopeid && isIP(address) === family)
      ?.address ?? null
  );
}

function untilConnected(dial: () => Socket): Promise<Socket | Error> {
  return new Promise<Socket>((resolve, reject) => {
    const socket = dial();
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error("it accepts no connection")));
    // A later error closes the socket, which is all that its user needs to know.
    socket.on("error", reject);
    socket.once("connect", () => resolve(socket.setTimeout(0)));
  }).catch((error: Error) => error);
}
