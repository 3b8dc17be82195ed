// Which of the owner's forwarded ports a relayed connection is for (M19). Machines may list theirs in another order,
// and may have other ports for the command, as when they share one host.
import { createHash } from "node:crypto";
import type { HostPort } from "../../base/host-port.js";
import type { Hello } from "./relay.js";

type Forwards = readonly { readonly target: HostPort }[];

/** It is the same for lists with the same ports, and short enough for a hello. */
function digestOf(forwards: Forwards): string {
  const ports = forwards.map(({ target }) => target.port).sort((a, b) => a - b);
  return createHash("sha256").update(ports.join()).digest("hex").slice(0, 8);
}

/** What a standby says about its forwarded port. */
export function describeForward(forwards: Forwards, position: number): Pick<Hello, "position" | "target"> {
  return { position, target: { port: forwards[position]!.target.port, among: digestOf(forwards) } };
}

/** The position in the owner's list, which may be beyond its end. */
export function forwardFor(
  forwards: Forwards,
  { position, target }: Pick<Hello, "position" | "target">,
): number {
  const isByPort = target?.among === digestOf(forwards) && forwards[position]?.target.port !== target.port;
  return isByPort ? forwards.findIndex((forward) => forward.target.port === target.port) : position;
}
