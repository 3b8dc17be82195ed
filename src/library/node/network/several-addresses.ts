// The option for replicas that have more than one address. The public declarations import it, so it must not need the
// types of Node.js.
import type { HostPort, ListenPlace } from "../../../base/host-port.js";

export interface SeveralAddresses {
  /** In place of the single address. */
  readonly listen: readonly ListenPlace[];
  /** Where else the replica with this address can be reached. */
  readonly othersOf: (address: HostPort) => readonly HostPort[];
}
