// Forms a cluster (G1): all members connect once, and each saves the same genesis. Rule: a replica votes only when it
// knows that all members have saved it. Otherwise a disk lost during the first start could be replaced unnoticed (F15).

import { bytesEqual, concatBytes } from "../../../base/bytes.js";
import {
  type ClusterConfig,
  decodeGenesis,
  encodeGenesis,
  type Genesis,
  makeGenesis,
} from "../../../paxos/cluster/genesis.js";
import type { Member } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Memberships } from "../../../paxos/terms/membership.js";
import { fault, listed, REPLICA, replicaOf, type Sentence, say } from "../../faults/sentence.js";

/** First byte of a genesis message: the sender has saved the genesis. */
const FORMED = 1;
/** The sender knows that all members have. */
const COMPLETE = 2;
/** The receiver was removed from the cluster. */
const REMOVED = 3;

/** What the caller must do next, in this order. */
export interface BootstrapStep {
  /** Save this durably, then call `saved`. */
  readonly save: Uint8Array | null;
  /** Send `message()` to all connected replicas. */
  readonly tell: boolean;
  /** For the operator: why a replica is ignored, or why this one does not vote. */
  readonly fault: Sentence | null;
}

const NOTHING: BootstrapStep = { save: null, tell: false, fault: null };

/** What the members of a cluster are expected to be: their disks. */
type Disks = ReadonlyMap<ReplicaId, string>;

export class Bootstrap {
  readonly #self: ReplicaId;
  readonly #diskId: string;
  readonly #config: ClusterConfig;
  /** Disk ids of the connected replicas, without those in `#quarantined`. */
  readonly #linked = new Map<ReplicaId, string>();
  /** Replicas with another disk or genesis than expected. Their messages are ignored. */
  readonly #quarantined = new Set<ReplicaId>();
  /** Replicas that have saved the genesis, including this one. */
  readonly #confirmed: Set<ReplicaId>;
  #genesis: Genesis | null;
  #bytes: Uint8Array | null;
  /** Being made durable. */
  #saving: Uint8Array | null = null;
  /** The disks of the voters, if they are not those of the genesis any more. */
  #voters: Disks = new Map();
  /** The disks of all members in the roster. */
  #members: Disks = new Map();
  #isComplete: boolean;
  #isDiskUnknown = false;
  /** The replicas whose genesis has had another disk for this one. */
  readonly #fencedBy = new Set<ReplicaId>();

  /** `hasVoted`: the log contains votes or a promise, so the cluster was formed before. */
  constructor(
    self: ReplicaId,
    diskId: string,
    config: ClusterConfig,
    saved: Uint8Array | null,
    hasVoted: boolean,
  ) {
    this.#self = self;
    this.#diskId = diskId;
    this.#config = config;
    this.#confirmed = new Set(saved === null ? [] : [self]);
    this.#genesis = saved === null ? null : decodeGenesis(saved);
    this.#bytes = this.#genesis === null ? null : saved;
    const isAlone = this.#founders.length === 1;
    this.#isComplete = this.#genesis !== null && (hasVoted || isAlone || this.#comesLater);
  }

  /** It joins a cluster that exists. It learns the genesis from the others, and is not a voter yet. */
  get #comesLater(): boolean {
    return !this.#founders.includes(this.#self);
  }

  /** The first members. The settings may have changed since the cluster was formed. */
  get #founders(): ReplicaId[] {
    return (this.#genesis ?? this.#config).members.map(({ id }) => id);
  }

  get genesis(): Genesis | null {
    return this.#genesis;
  }

  /** Whether this replica may vote. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** The cluster knows this replica by another disk, so it must never vote. */
  get isDiskUnknown(): boolean {
    return this.#isDiskUnknown;
  }

  /** The replicas that must connect before this one may vote. */
  get awaited(): readonly ReplicaId[] {
    if (this.#isComplete || this.#isDiskUnknown || this.#comesLater) return [];
    const isHere = (id: ReplicaId) => this.#linked.has(id) && !this.#quarantined.has(id);
    return this.#founders.filter((id) => id !== this.#self && !isHere(id) && !this.#confirmed.has(id));
  }

  listensTo(peer: ReplicaId): boolean {
    return !this.#quarantined.has(peer);
  }

  /** The message for a newly connected replica; null before there is a genesis. */
  message(): Uint8Array | null {
    if (this.#bytes === null) return null;
    return concatBytes([Uint8Array.of(this.#isComplete ? COMPLETE : FORMED), this.#bytes]);
  }

  /** The message for a replica that was removed from this cluster. It is not listened to. */
  dismiss(peer: ReplicaId): Uint8Array | null {
    this.#ignore(peer);
    return this.#bytes === null ? null : concatBytes([Uint8Array.of(REMOVED), this.#bytes]);
  }

  /** Whether `message` says that this replica was removed. If its disk is lost too, it may have begun a new genesis. */
  isDismissal(message: Uint8Array): boolean {
    if (message[0] !== REMOVED) return false;
    return !this.#isComplete || this.#bytes === null || bytesEqual(this.#bytes, message.subarray(1));
  }

  /** Makes the genesis if all members are connected. Call it at the start, too, for a cluster of one. */
  form(): BootstrapStep {
    if (this.#genesis !== null || this.#saving !== null || this.#isDiskUnknown) return NOTHING;
    if (this.#comesLater) return NOTHING;
    const disks = new Map([...this.#linked, [this.#self, this.#diskId]]);
    for (const { id } of this.#config.members) if (!disks.has(id)) return NOTHING;
    return this.#save(encodeGenesis(makeGenesis(this.#config, disks)));
  }

  linkUp(peer: ReplicaId, diskId: string): BootstrapStep {
    this.#quarantined.delete(peer);
    this.#linked.set(peer, diskId);
    if (this.#genesis === null) return this.form();
    return this.#isExpected(peer, diskId) ? NOTHING : this.#quarantine(peer, diskId);
  }

  #ignore(peer: ReplicaId): void {
    this.#quarantined.add(peer);
    this.#linked.delete(peer);
  }

  #quarantine(peer: ReplicaId, diskId: string): BootstrapStep {
    this.#ignore(peer);
    const what = say`${replicaOf(peer)} has another data directory (${diskId}) than before and is ignored`;
    const way = say`start it with the original one; if that is lost, ${(wording) => wording.replace(peer)}`;
    return { ...NOTHING, fault: fault("WRONG_DIRECTORY", what, ": ", way) };
  }

  /** Nobody knows the disk of a replica that joins later, until that is in the roster. */
  #isExpected(peer: ReplicaId, diskId: string): boolean {
    return (this.#expected(peer) ?? diskId) === diskId;
  }

  #expected(replica: ReplicaId): string | undefined {
    const first = this.#genesis?.members.find(({ id }) => id === replica)?.diskId;
    return this.#voters.get(replica) ?? this.#members.get(replica) ?? first;
  }

  /**
   * Who votes has changed. A replica that is connected with another disk than its vote needs is ignored from now on;
   * returns one step for each.
   */
  know({ first, next }: Memberships): readonly BootstrapStep[] {
    const voters = new Map<ReplicaId, string>();
    for (const { voters: ids, disks } of [first, ...(next === null ? [] : [next.membership])]) {
      for (const [at, id] of ids.entries()) if (disks?.[at]) voters.set(id, disks[at]);
    }
    this.#voters = voters;
    return this.#checkDisks();
  }

  /** The same for all members, once their disks are known. */
  knowMembers(members: readonly Member[]): readonly BootstrapStep[] {
    const known = members.filter(({ diskId }) => diskId !== undefined);
    this.#members = new Map(known.map(({ id, diskId }) => [id, diskId!]));
    return this.#checkDisks();
  }

  #checkDisks(): readonly BootstrapStep[] {
    if (!this.#isExpected(this.#self, this.#diskId)) this.#isDiskUnknown = true;
    const wrong = [...this.#linked].filter(([peer, diskId]) => !this.#isExpected(peer, diskId));
    return wrong.map(([peer, diskId]) => this.#quarantine(peer, diskId));
  }

  /** The disk id of a replica that is connected, or was a first one; null if it is unknown. */
  diskOf(replica: ReplicaId): string | null {
    if (replica === this.#self) return this.#diskId;
    return this.#expected(replica) ?? this.#linked.get(replica) ?? null;
  }

  linkDown(peer: ReplicaId): void {
    this.#linked.delete(peer);
  }

  /** Takes a genesis message from another replica. */
  hear(from: ReplicaId, message: Uint8Array): BootstrapStep {
    const bytes = message.subarray(1);
    const isMine = this.#bytes !== null && bytesEqual(this.#bytes, bytes);
    const theirs = isMine ? this.#genesis : decodeGenesis(bytes);
    if (theirs === null || (message[0] !== FORMED && message[0] !== COMPLETE)) return NOTHING;
    const disk = this.#linked.get(from);
    if (disk === undefined) return NOTHING;
    const diskOf = (replica: ReplicaId) => theirs.members.find(({ id }) => id === replica)?.diskId;
    const own = diskOf(this.#self);
    const isMissing = own === undefined && this.#comesLater;
    if (isMissing && message[0] !== COMPLETE) return NOTHING;
    if (!this.#isComplete && !isMissing && own !== this.#diskId) return this.#fence(from);
    const mine = this.#bytes ?? this.#saving;
    if (mine !== null && !bytesEqual(mine, bytes)) return this.#refuse(from, theirs);
    if ((diskOf(from) ?? disk) !== disk) return this.#refuse(from, theirs);
    if (message[0] === COMPLETE) for (const { id } of theirs.members) this.#confirmed.add(id);
    this.#confirmed.add(from);
    if (mine === null) return this.#save(bytes.slice());
    return this.#complete(NOTHING);
  }

  /** Call this when what the last step asked to save is durable. */
  saved(): BootstrapStep {
    if (this.#saving === null) return NOTHING;
    this.#bytes = this.#saving;
    this.#saving = null;
    this.#genesis = decodeGenesis(this.#bytes);
    this.#confirmed.add(this.#self);
    for (const [peer, diskId] of this.#linked) if (!this.#isExpected(peer, diskId)) this.#ignore(peer);
    return this.#complete({ ...NOTHING, tell: true });
  }

  #save(bytes: Uint8Array): BootstrapStep {
    this.#saving = bytes;
    return { ...NOTHING, save: bytes };
  }

  #complete(step: BootstrapStep): BootstrapStep {
    if (this.#isComplete || this.#genesis === null) return step;
    for (const { id } of this.#genesis.members) if (!this.#confirmed.has(id)) return step;
    this.#isComplete = true;
    // A founder that had another genesis has lost it with its disk, since all of them have saved this one.
    this.#isDiskUnknown = [...this.#fencedBy].some((id) => !this.#founders.includes(id));
    return { ...step, tell: true };
  }

  #fence(by: ReplicaId): BootstrapStep {
    this.#fencedBy.add(by);
    if (this.#isDiskUnknown) return NOTHING;
    this.#isDiskUnknown = true;
    return { ...NOTHING, fault: newDiskFault(this.#self) };
  }

  #refuse(from: ReplicaId, theirs: Genesis): BootstrapStep {
    if (this.#quarantined.has(from)) return NOTHING;
    this.#quarantined.add(from);
    const disks = listed(
      theirs.members.map(({ id, diskId }) => say`${(wording) => wording.nameOf(id)}=${diskId}`),
      " ",
    );
    const what = say`${replicaOf(from)} was formed with other data directories (${disks}) and is ignored`;
    const why = say`one of the two ${REPLICA}s has the data of another cluster, or lost its disk before all ${REPLICA}s had been connected once`;
    return { ...NOTHING, fault: fault("WRONG_DIRECTORY", what, ": ", why) };
  }
}

/** The cluster knows this replica, `self`, by another data directory (G2). */
export function newDiskFault(self: ReplicaId): Sentence {
  return fault(
    "WRONG_DIRECTORY",
    say`this ${REPLICA} has another data directory than before, so it neither votes nor serves requests: `,
    say`if the old one is lost, ${(wording) => wording.replace(self)}`,
  );
}
