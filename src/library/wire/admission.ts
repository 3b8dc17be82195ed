// Decides which replicas may connect. It checks their hello, and remembers their previous starts to notice a data
// directory that was restored from an older copy, or copied and started twice. This is best effort; disk ids protect
// the votes.

import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { Words } from "../faults/sentence.js";
import { advice, fault, REPLICA, replicaOf, type Sentence, say } from "../faults/sentence.js";
import type { Hello, Sighting } from "./handshake.js";

/** How many disks are remembered for each replica. There are more only if someone wipes it repeatedly. */
const MAX_DISKS = 8;

const WITHOUT_MAJORITY = say`without a majority, ${advice("restoreSurvivor")}`;
/** Either of the two directories may be the only one with the latest votes. */
const ONLY_ONE = say`stop both, keep both directories, and replace the member; if one of them has never been used, start only the other; ${WITHOUT_MAJORITY}`;

const TO_CREATE = say`to create a cluster, start all ${REPLICA}s with ${advice("startAlike")}`;
const TO_JOIN = say`to join this cluster, add the ${REPLICA} first, or replace it if its disk is lost, and ${advice("joinCluster")}`;

interface SeenRun {
  incarnation: number;
  run: number;
  /** Whether two processes were seen with this incarnation. Then both are refused until one of them restarts. */
  twice: boolean;
}

type Applicant = Omit<Hello, "to">;

interface AdmissionOptions {
  isMember(replica: ReplicaId): boolean;
  /** What else is wrong with a replica of this cluster, as the end of a sentence; null: nothing. */
  refusal(peer: Applicant): Words | null;
}

export class Admission {
  readonly #self: Sighting & { readonly clusterId: string };
  readonly #options: AdmissionOptions;
  readonly #seen = new Map<ReplicaId, Map<string, SeenRun>>();

  constructor(self: Sighting & { readonly clusterId: string }, options: AdmissionOptions) {
    this.#self = self;
    this.#options = options;
  }

  /**
   * Why `hello` is refused, for the logs of both sides; null if it is accepted. `dialled` is the replica that
   * we tried to reach, or 0 if the other side connected to us.
   */
  refusal(hello: Hello, dialled: ReplicaId, address: string): Sentence | null {
    const { clusterId, replica, run } = this.#self;
    const who = say`${replicaOf(replica)} refuses ${replicaOf(hello.replica)} (${address})`;
    if (hello.replica === replica) {
      return hello.run === run
        ? say`${replicaOf(replica)} connected to itself at ${address}: give every ${REPLICA} its own peer address`
        : say`${replicaOf(replica)} found another ${replicaOf(replica)} (${address}): stop one of them, because every ${REPLICA} needs its own id`;
    }
    if (hello.clusterId !== clusterId) {
      const strangers = say`${(wording, isForPeer) => wording.refusesStranger(replica, hello.replica, isForPeer)}`;
      return say`${strangers} (${address}): its cluster id is ${hello.clusterId}, not ${clusterId}: ${TO_CREATE}; ${TO_JOIN}`;
    }
    const reason = this.#options.refusal(hello);
    if (reason !== null) return say`${who}: ${reason}`;
    if (!this.#options.isMember(hello.replica)) {
      return say`${who}: it is not a member of this cluster: list it in the members of every ${REPLICA}, or stop it`;
    }
    if (dialled !== 0 && hello.replica !== dialled) {
      return say`${who}: ${replicaOf(dialled)} was expected at that address: unless one replaces the other, correct the peer addresses`;
    }
    if (hello.to !== 0 && hello.to !== replica) {
      return say`${who}: it was looking for ${replicaOf(hello.to)}: unless one replaces the other, correct its peer addresses`;
    }
    return this.#runRefusal(hello, who);
  }

  #runRefusal(hello: Sighting, who: Sentence): Sentence | null {
    const seen = this.#seen.get(hello.replica)?.get(hello.diskId);
    if (seen === undefined || hello.incarnation > seen.incarnation) return null;
    if (hello.incarnation < seen.incarnation) {
      const way = say`restore nothing, replace the ${REPLICA} by one with a new id; ${WITHOUT_MAJORITY}`;
      return say`${who}: it runs with incarnation ${hello.incarnation}, but ${seen.incarnation} was seen: its data directory is an older copy: ${way}`;
    }
    if (hello.run !== seen.run || seen.twice) {
      return say`${who}: two processes run with incarnation ${hello.incarnation} from copies of one data directory: ${ONLY_ONE}`;
    }
    return null;
  }

  /** Remembers the run of a replica, once each side has accepted the other. */
  admit(hello: Sighting): void {
    this.#note(hello);
  }

  /**
   * Notes a run that another replica has seen. If this shows that a data directory runs twice, returns that fault.
   */
  told(sighting: Sighting): Sentence | null {
    if (!this.#options.isMember(sighting.replica)) return null;
    if (sighting.replica === this.#self.replica) return this.#toldOfSelf(sighting);
    const seen = this.#seen.get(sighting.replica)?.get(sighting.diskId);
    if (seen === undefined || sighting.incarnation > seen.incarnation) {
      this.#note(sighting);
      return null;
    }
    if (sighting.incarnation < seen.incarnation || sighting.run === seen.run) return null;
    const first = !seen.twice;
    seen.twice = true;
    return first ? twiceText(sighting) : null;
  }

  #toldOfSelf(sighting: Sighting): Sentence | null {
    const { diskId, incarnation, run } = this.#self;
    if (sighting.diskId !== diskId || sighting.run === run || sighting.incarnation < incarnation) return null;
    return twiceText(sighting);
  }

  /** All runs seen so far, to send to a replica that has just connected. */
  sightings(): Sighting[] {
    const all: Sighting[] = [];
    for (const [replica, disks] of this.#seen) {
      for (const [diskId, { incarnation, run }] of disks) all.push({ replica, diskId, incarnation, run });
    }
    return all;
  }

  #note({ replica, diskId, incarnation, run }: Sighting): void {
    let disks = this.#seen.get(replica);
    if (disks === undefined) {
      disks = new Map();
      this.#seen.set(replica, disks);
    }
    const seen = disks.get(diskId);
    if (seen?.incarnation === incarnation) return;
    disks.delete(diskId);
    disks.set(diskId, { incarnation, run, twice: false });
    for (const oldest of disks.keys()) {
      if (disks.size <= MAX_DISKS) break;
      disks.delete(oldest);
    }
  }
}

function twiceText({ replica, incarnation }: Sighting): Sentence {
  return fault(
    "WRONG_DIRECTORY",
    say`${replicaOf(replica)} runs twice, from copies of one data directory (incarnation ${incarnation}): ${ONLY_ONE}`,
  );
}
