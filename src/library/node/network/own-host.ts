// Finds out by which IP address the other members reach this machine, so that all can have the same settings.
import { createSocket } from "node:dgram";
import type { LookupAddress } from "node:dns";
import { networkInterfaces } from "node:os";
import { lookUpHere } from "./lookup-process.js";

/** `hosts`: names or addresses of members, perhaps including this one. */
export async function ownHostAmong(hosts: readonly string[]): Promise<string> {
  const found = await Promise.all(hosts.map((host) => lookUpHere(host, 0)));
  const addresses = found.flatMap((one) => (typeof one === "string" ? [] : ofOneFamily(one)));
  // Debian gives a machine's own name a loopback address, so these count only if all members have one.
  const remote = addresses.filter(({ address }) => !/^(?:127\.|::1$)/.test(address));
  if (remote.length === 0 && found.every((one) => typeof one !== "string"))
    return addresses[0]?.family === 6 ? "::1" : "127.0.0.1";
  return (remote[0] && (await sourceFor(remote[0]))) ?? firstExternal() ?? "127.0.0.1";
}

/** A member with both kinds of address may listen only at the IPv4 one. */
export function ofOneFamily(addresses: readonly LookupAddress[]): readonly LookupAddress[] {
  const older = addresses.filter(({ family }) => family === 4);
  return older.length > 0 ? older : addresses;
}

/** The address from which the system would send to `to`; undefined without a route. Nothing is sent. */
function sourceFor(to: LookupAddress): Promise<string | undefined> {
  const socket = createSocket(to.family === 6 ? "udp6" : "udp4");
  return new Promise<string | undefined>((resolve) => {
    socket.once("error", () => resolve(undefined));
    socket.once("connect", () => resolve(socket.address().address));
    socket.connect(1, to.address);
  }).finally(() => socket.close());
}

function firstExternal(): string | undefined {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const external = all.filter(({ internal, scopeid }) => !internal && !scopeid);
  return (external.find(({ family }) => family === "IPv4") ?? external[0])?.address;
}
