// What a member gets from the machine on which it runs. Between these ports, nothing reads a clock, keeps a timer,
// draws a random number or touches a file of its own, so the simulated server runs the member that we ship.

import type { Clock } from "../../base/clock.js";
import type { Ask, Platform } from "../../library/for-products/replicas.js";
import type {
  BackupOwner,
  BackupPlan,
  DataDirectory,
  Directory,
} from "../../library/for-products/storage.js";
import type { EtcdApi } from "../etcd/api.js";
import type { PasswordHasher } from "../etcd/auth/passwords.js";
import type { StoreDisk } from "../etcd/calls/store-status.js";
import type { Witness } from "../etcd/witness-server.js";
import type { KvMachine } from "../kv/machine.js";
import type { KvOpening } from "../lmdb/kv-opening.js";
import type { MemoryPorts } from "./memory-watch.js";

export interface MemberHost {
  /** The clock, the peer network and the data directory. */
  readonly platform: Platform;
  readonly passwords: PasswordHasher;
  readonly memory: MemoryPorts;
  openStore(
    dataDir: string,
    options: Pick<KvOpening, "isAlone" | "tell" | "onCommitted">,
  ): Promise<KvMachine>;
  readonly storeRoom: StoreDisk["room"];
  /** The disk space that the store's file takes. */
  storeBytesOnDisk(): Promise<number>;
  backupDirectory(plan: BackupPlan, owner: BackupOwner): Directory;
  /** Lets clients call the API, with `maxBytes` of memory for all their requests. */
  listen(api: EtcdApi, maxBytes: number): Promise<Listener>;
  /** Serves the health checks and metrics of a witness, which has no API. A host without sockets leaves it out. */
  listenAsWitness?(witness: Witness): Promise<Listener>;
}

export interface Listener {
  /** As `HOST:PORT`. */
  readonly addresses: readonly string[];
  /** Lets calls in flight finish for a while, and closes the connections and the API. */
  close(): Promise<void>;
}

/** What the replacement of a lost disk needs. It works between two starts, while there is no `MemberHost`. */
export interface ReplacementHost {
  readonly clock: Clock;
  readonly directory: DataDirectory;
  /** Reads the certificates, if any, with which other members are asked. */
  openAsking(): Promise<Ask>;
}
