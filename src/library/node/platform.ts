// What a replica gets from the machine on which it runs. The searches have another implementation.

import type { Clock } from "../../base/clock.js";
import type { RandomHex } from "../../base/random.js";
import type { DiscoveryPorts } from "../replica/discovery/settings.js";
import type { Network } from "../replica/ports.js";
import type { OpenStorage } from "../replica/startup/open-directory.js";
import type { PeerMeasurements } from "../replica/status.js";
import type { BackupMedium } from "./backup/medium.js";
import { type DiscoveryAddresses, discoveryPorts } from "./discovery-ports.js";
import { type EmbeddedStorageOptions, embeddedStorage } from "./embedded-storage.js";
import { askOverTcp } from "./network/ask-members.js";
import type { TcpNetworkOptions } from "./network/network-options.js";
import { TcpNetwork } from "./network/tcp-network.js";
import { NodeClock } from "./node-clock.js";
import { randomHex } from "./random-hex.js";

export interface Platform {
  readonly clock: Clock;
  readonly randomHex: RandomHex;
  network(options: TcpNetworkOptions): Network & { readonly measured: readonly PeerMeasurements[] };
  /** In place of the directory or bucket that the option `backups` names. */
  readonly backupMedium?: BackupMedium | undefined;
  readonly askOverTcp: typeof askOverTcp;
  discovery(places: DiscoveryAddresses): DiscoveryPorts;
  storage<C, R, Q, A>(options: EmbeddedStorageOptions<C, R, Q, A>): OpenStorage<C, R, Q, A>;
}

export const NODE_PLATFORM: Platform = {
  clock: new NodeClock(),
  randomHex,
  network: (options) => new TcpNetwork(options),
  askOverTcp,
  discovery: discoveryPorts,
  storage: embeddedStorage,
};
