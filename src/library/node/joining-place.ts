// The place of a replica that joins a cluster: from its data directory if it has taken part before, otherwise from
// another member, which knows the id that was reserved for its address. After a lost disk, a start with the old
// settings may have created a directory that the cluster refuses. It is as good as an empty one.

import { sleep } from "../../base/wait.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import { advice, errorOf, say, type Words } from "../faults/sentence.js";
import { Closed, Unavailable } from "../replica/calls/errors.js";
import type { ReplicaNetwork } from "../replica/custom/network.js";
import type { PlaceFinder, ReplicaConfig } from "../replica/replica-config.js";
import { clusterOf, placedAt } from "../replica/startup/given-place.js";
import type { Disk } from "../wal/disk.js";
import { checkNew, handOver, type IdentityFile, readGenesis, readIdentity } from "../wal/identity.js";
import { mayHaveTakenPart } from "../wal/open-log.js";
import type { Assignment, Reply } from "../wire/newcomer.js";
import { askOver } from "./network/ask-members.js";
import type { Platform } from "./platform.js";

/** How long to ask. A member that was just added may not be known to all others yet. */
const JOIN_TIMEOUT_MS = 5000;
const AGAIN_MS = 250;

export interface JoiningOptions extends Pick<Platform, "clock" | "askMembers"> {
  /** The addresses of some members of the cluster. */
  readonly members: readonly string[];
  /** At which the others reach this replica. */
  readonly address: string;
  readonly name: string | undefined;
  readonly token: string;
  /** Null: the members are asked over TCP. */
  readonly network: ReplicaNetwork | null;
  readonly tls: PeerTls | Promise<PeerTls> | undefined;
}

export class JoiningPlace implements PlaceFinder {
  readonly #options: JoiningOptions;
  /** Why the last attempt to join has failed; null if none has. */
  #reason: Words | null = null;
  /** Whether a member has said so, and its cluster is formed. */
  #isRefused = false;
  readonly #stopping = new AbortController();

  constructor(options: JoiningOptions) {
    this.#options = options;
  }

  async find(disk: Disk): Promise<ReplicaConfig> {
    const identity = await readIdentity(disk);
    const files = await disk.list();
    if (identity === null) await checkNew(disk, files);
    const genesis = await readGenesis(disk, files, identity?.genesisCrc ?? 0);
    if (identity === null) return placedAt(await this.#ask(), this.#options);
    const isUsed = await mayHaveTakenPart(disk);
    const { diskId } = identity;
    if (genesis === null) return this.#moved(disk, isUsed, identity, await this.#ask(diskId));
    const found = isUsed ? null : await this.#askAgain(diskId);
    if (found !== null) return this.#moved(disk, isUsed, identity, found);
    const { replica, clusterId, cluster } = identity;
    return {
      id: replica,
      clusterId,
      cluster: clusterOf(genesis, replica, cluster?.members ?? [], this.#options),
    };
  }

  /** A directory that was used is not changed, and the start will refuse it if it is another replica's. */
  async #moved(disk: Disk, isUsed: boolean, old: IdentityFile, found: Assignment): Promise<ReplicaConfig> {
    const place = placedAt(found, this.#options);
    if (!isUsed) await handOver(disk, old, { ...found, cluster: place.cluster });
    return place;
  }

  /** Returns null if no member answers or the cluster has not formed yet. The place in the directory is then kept. */
  async #askAgain(diskId: string): Promise<Assignment | null> {
    try {
      return await this.#ask(diskId);
    } catch (error) {
      if (error instanceof Unavailable && !this.#isRefused) return null;
      throw error;
    }
  }

  async #ask(diskId?: string): Promise<Assignment> {
    const { members, address, name, network, tls, clock, askMembers } = this.#options;
    const { signal } = this.#stopping;
    const stopped = new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    for (const end = clock.now() + JOIN_TIMEOUT_MS; ; ) {
      if (signal.aborted) throw new Closed("this replica was closed before it could join its cluster");
      const replies = await (network === null
        ? askMembers(members, { address, diskId, name }, await tls, stopped)
        : askOver(network, members, { address, diskId, name }, stopped));
      if (signal.aborted) continue;
      const places = replies.flatMap((reply) => ("place" in reply ? [reply.place] : []));
      // One that is behind may still know of an earlier member with this address.
      places.sort((a, b) => b.replica - a.replica);
      if (places[0] !== undefined) return places[0];
      this.#reason = reasonOf(members, replies);
      this.#isRefused = replies.some((reply) => "refusal" in reply && reply.isFinal === true);
      if (clock.now() > end) throw errorOf(Unavailable, "cannot join the cluster: ", this.#reason);
      await sleep(clock, AGAIN_MS, signal);
    }
  }

  explain(): Words | null {
    return this.#reason === null ? null : say`: it cannot join the cluster yet: ${this.#reason}`;
  }

  stop(): void {
    this.#stopping.abort();
  }
}

/** What a member says is more useful than that others cannot be reached. */
function reasonOf(asked: readonly string[], replies: readonly Reply[]): Words {
  const said = new Set(replies.flatMap((reply) => ("refusal" in reply ? [reply.refusal] : [])));
  if (said.size > 0) return [...said].join("; ");
  const silent = replies.map((reply, i) => {
    return `${asked[i]} (${"silence" in reply ? reply.silence : ""})`;
  });
  return say`no member has answered at ${silent.join(", ")}: start one, or correct the addresses; to create a cluster, ${advice("createCluster")}`;
}
