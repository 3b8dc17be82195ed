// The ports at which the command listens, as a standby watches them for other programs (M18).
import { readFileSync, readlinkSync } from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { type HostPort, hostPortText, isLoopback } from "../../../base/host-port.js";
import type { Forward } from "../../../volume/forward/forwarder.js";
import { isListening } from "../../../volume/forward/target.js";
import type { CommandPort } from "../../../volume/ownership/ports.js";
import { isOfSystem } from "../system/places.js";

/** A hardened service may be unable to see the first, and a kernel without namespaces lacks the second. */
const BOOT_ID = "/proc/sys/kernel/random/boot_id";
const NETWORK = "/proc/self/ns/net";

export function commandPortsOf(forwards: readonly Forward[]): CommandPort[] {
  // Containers on one machine have the same boot, and share their ports only if they share their network.
  const boot = orNullIfHidden(() => readFileSync(BOOT_ID, "latin1").trim()) ?? hostname();
  const network = orNullIfHidden(() => readlinkSync(NETWORK)) ?? "";
  return forwards.map(({ target }) => ({
    address: hostPortText(target),
    key: `${boot} ${network} ${target.port}`,
    isInUse: async () => isOfThisMachine(target) && isListening(target),
  }));
}

function orNullIfHidden(read: () => string): string | null {
  try {
    return read();
  } catch (error) {
    if (isOfSystem(error)) return null;
    throw error;
  }
}

/** An address that moves with the command leads to the owner. */
function isOfThisMachine(target: HostPort): boolean {
  if (isLoopback(target) || ["0.0.0.0", "::"].includes(target.host)) return true;
  return Object.values(networkInterfaces()).some((own) =>
    own?.some(({ address }) => address === target.host),
  );
}
