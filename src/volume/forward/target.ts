// Connects to the port of the command. Rule: a remote client never looks local, because programs trust loopback. So
// the connection comes from the address at which the client or its relay has arrived.
import { connect, isIP, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { type HostPort, isLoopback } from "../../base/host-port.js";

/** The queue of a program that accepts nothing may be full. */
const CONNECT_TIMEOUT_MS = 3000;

export interface Origin {
  /** The address of this machine at which the client, or the standby that relays for it, has arrived. */
  readonly arrivedAt: string;
  /** Whether the client itself has come through another address than a loopback one. */
  readonly isRemote: boolean;
}

const LOCAL: Origin = { arrivedAt: "127.0.0.1", isRemote: false };

/** The target's host is an IP address, or `localhost` for both families. Resolves with the last error, if all fail. */
export async function connectToTarget({ host, port }: HostPort, origin = LOCAL): Promise<Socket | Error> {
  let failure = new Error("this machine has no other address than loopback in the family of that one");
  for (const address of host === "localhost" ? ["::1", "127.0.0.1"] : [host]) {
    const source = origin.isRemote ? outwardAddress(origin.arrivedAt, isIP(address)) : undefined;
    if (source === null) continue;
    const outcome = await attempt({ host: address, port }, source);
    if (!(outcome instanceof Error)) return outcome;
    failure = outcome;
  }
  return failure;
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

function attempt(target: HostPort, localAddress: string | undefined): Promise<Socket | Error> {
  return new Promise((resolve) => {
    const socket = connect({
      ...target,
      ...(localAddress && { localAddress }),
      allowHalfOpen: true,
      noDelay: true,
    });
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error("it accepts no connection")));
    // A later error closes the socket, which is all that its user needs to know.
    socket.on("error", resolve);
    socket.once("connect", () => resolve(socket.setTimeout(0)));
  });
}
