// Connects to the port of the command. Rule: a remote client never looks local, because programs trust loopback. So
// the connection comes from the client's own address (M17), or else from that at which it or its relay has arrived.
import { connect, isIP, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { type HostPort, isLoopback } from "../../base/host-port.js";
import { codeOf } from "../../base/thrown.js";
import type { ClientAddresses } from "./socket-control.js";
import { isPortUnusable, type SourcePorts } from "./source-ports.js";

/** The queue of a program that accepts nothing may be full. */
const CONNECT_TIMEOUT_MS = 3000;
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

/** The addresses of a target, whose host is an IP address, or `localhost` for both families. */
export function addressesOf({ host, port }: HostPort): HostPort[] {
  return (host === "localhost" ? ["::1", "127.0.0.1"] : [host]).map((each) => ({ host: each, port }));
}

export async function isListening(target: HostPort): Promise<boolean> {
  for (const address of addressesOf(target)) {
    const outcome = await untilConnected(() => connect(address));
    if (outcome instanceof Error) continue;
    outcome.destroy();
    return true;
  }
  return false;
}

/** Resolves with the last error, if all attempts fail. */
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
    if (!(outcome instanceof Error) || codeOf(outcome) !== "ECONNREFUSED") return outcome;
    failure = outcome;
    addresses = addresses.filter((address) => address !== ofSameFamily);
  }
  for (const address of addresses) {
    const localAddress = origin.isRemote ? outwardAddress(origin.arrivedAt, isIP(address.host)) : undefined;
    if (localAddress === null) continue;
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

async function connectAs(
  client: HostPort,
  target: HostPort,
  addresses: ClientAddresses,
  sourcePorts: SourcePorts,
): Promise<Socket | Error> {
  const dial = (port: number): Socket => addresses.socketAt({ host: client.host, port }).connect(target);
  let outcome = await untilConnected(() => dial(client.port));
  // A client on this machine has that port itself.
  if (isPortUnusable(outcome)) outcome = await untilConnected(() => sourcePorts.connect(dial));
  if (outcome instanceof Error && codeOf(outcome) !== "ECONNREFUSED") addresses.repairRoutes();
  return outcome;
}

/** A relay may arrive on loopback, or in the other family. Then any other address of this machine will do. */
function outwardAddress(arrivedAt: string, family: number): string | null {
  if (isIP(arrivedAt) === family && !isLoopback({ host: arrivedAt })) return arrivedAt;
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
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
