// For tests of the etcd API: a single replica with the real store, which applies commands at once and can imitate the
// problems of a cluster.

import { Readable } from "node:stream";
import type { CancelSignal } from "../../base/cancel.js";
import { Histogram } from "../../base/histogram.js";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import { OutcomeUnknown, Unavailable } from "../../library/replica/calls/errors.js";
import { MemberError } from "../../library/replica/members/member-error.js";
import type { MemberStatus } from "../../library/replica/members/member-status.js";
import type { NewAddress, NewMember } from "../../library/replica/members/requests.js";
import type { ReplicaMeasurements, StateSnapshot } from "../../library/replica/status.js";
import { LeaseTimes } from "../kv/expiry/lease-times.js";
import { KvMachine } from "../kv/machine.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import type { Access } from "../kv/requests/authorize.js";
import type { ClusterLimits } from "../kv/state/cluster-limits.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../kv/state/commands.js";
import type { Watches } from "../kv/watch/watches.js";
import type { KvReplica, KvReplicaStatus } from "./calls/kv-replica.js";
import type { StoreDisk } from "./calls/store-status.js";

export const DISK_FOR_TESTS: StoreDisk = {
  commits: new Histogram([0.001]),
  room: async () => ({ usedBytes: 4096, freeBytes: 1_000_000 }),
  compacted: async () => {},
  defragment: async () => {},
};

interface Wait {
  readonly signal?: CancelSignal;
  readonly local?: boolean;
}

export class ReplicaForTests implements KvReplica {
  readonly #machine: KvMachine;
  readonly leaseTimes: LeaseTimes;
  readonly #listeners: ((event: { readonly leader: number }) => void)[];
  readonly #faultListeners: (() => void)[];
  readonly #held: (() => void)[];
  #slot: number;
  roster = { version: PROTOCOL_VERSION };
  leader: number;
  isStarting: boolean;
  /** Why reads are refused; null if they are not. */
  fence: string | null;
  isOutOfSpace: boolean;
  isLearner: boolean;
  /** Members that are added get a vote at once, unless they are learners. */
  list: MemberStatus[];
  /** If set, this replica lags, and knows only these members until its next quorum read. */
  outdatedList: MemberStatus[] | null;
  connected: readonly number[];
  /** The error for all changes of the members. */
  refusal: MemberError | null;
  /** The error for all proposals. */
  failure: Error | null;
  /** Proposals and quorum reads wait until `release` or until their signal is aborted. */
  isHolding: boolean;
  quorums: KvReplicaStatus["quorums"];
  /** The content of snapshots. */
  pieces: readonly Uint8Array[];
  readonly logSyncs: Histogram;
  proposed: number;
  localReads: number;
  quorumReads: number;
  aborted: number;

  private constructor(machine: KvMachine) {
    this.#machine = machine;
    this.#listeners = [];
    this.#faultListeners = [];
    this.#held = [];
    this.#slot = 0;
    this.leader = 1;
    this.isStarting = false;
    this.fence = null;
    this.isOutOfSpace = false;
    this.isLearner = false;
    this.list = [
      voter(1, "a", "127.0.0.1:2380", ["http://127.0.0.1:2379"]),
      voter(2, "b", "127.0.0.1:12380", []),
    ];
    this.outdatedList = null;
    this.connected = [2];
    this.refusal = null;
    this.failure = null;
    this.isHolding = false;
    this.quorums = { accept: { size: 2, survives: 1 }, prepare: { size: 2, survives: 1 } };
    this.pieces = [];
    this.logSyncs = new Histogram([0.001, 0.002]);
    this.proposed = 0;
    this.localReads = 0;
    this.quorumReads = 0;
    this.aborted = 0;
    const clock = {
      now: () => performance.now(),
      at: (at: number, task: () => void) => setTimeout(task, at - performance.now()),
      cancel: (timer: unknown) => clearTimeout(timer as NodeJS.Timeout),
    };
    this.leaseTimes = new LeaseTimes({ replica: this, state: machine, clock, timeoutMs: 5_000 });
  }

  get leadingBallot(): number {
    return this.leader === 1 ? 7 : 0;
  }

  readonly #answers = new Map<number, (question: Uint8Array) => Promise<Uint8Array>>();

  answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>, topic = 0): void {
    this.#answers.set(topic, answer);
  }

  askLeader(
    question: Uint8Array,
    options: { readonly topic?: number; readonly signal?: unknown } = {},
  ): Promise<Uint8Array> {
    const answer = this.leader === 1 ? this.#answers.get(options.topic ?? 0) : undefined;
    return answer?.(question) ?? Promise.reject(new Unavailable("no leader"));
  }

  static async open(): Promise<ReplicaForTests> {
    return new ReplicaForTests(await KvMachine.open(new MemoryRecordStore()));
  }

  get watches(): Watches {
    return this.#machine.watches;
  }

  limits(): ClusterLimits {
    return this.#machine.limits;
  }

  get access(): Access {
    return this.#machine.access;
  }

  /** Returns a function that brings back the state and the members as they are now. */
  async mark(): Promise<() => Promise<void>> {
    const { list, quorums, leader } = this;
    const frames: Uint8Array[] = [];
    for await (const frame of this.#machine.snapshot()) frames.push(frame.slice());
    return async () => {
      await this.#machine.restore(Readable.from(frames));
      await this.#machine.commit(this.#slot, new Uint8Array(0));
      Object.assign(this, { list, quorums });
      this.lead(leader);
    };
  }

  get held(): number {
    return this.#held.length;
  }

  release(): void {
    this.isHolding = false;
    for (const go of this.#held.splice(0)) go();
  }

  lead(leader: number): void {
    this.leader = leader;
    for (const listener of this.#listeners) listener({ leader });
  }

  /** The state here is found to differ from the majority's. */
  diverge(): void {
    this.fence = "the state differs";
    for (const listener of this.#faultListeners) listener();
  }

  async propose(command: KvCommand, { signal }: Wait = {}): Promise<KvResult> {
    this.proposed += 1;
    if (this.failure !== null) throw this.failure;
    await this.#hold(signal, () => new OutcomeUnknown("aborted"));
    this.#slot += 1;
    return this.#machine.apply(this.#machine.decode(this.#machine.encode(command)));
  }

  async read(query: KvQuery, { signal, local = false }: Wait = {}): Promise<KvAnswer> {
    if (this.fence !== null) throw new Unavailable(this.fence);
    if (local) this.localReads += 1;
    else this.quorumReads += 1;
    if (!local) await this.#hold(signal, () => signal?.reason);
    if (!local) this.outdatedList = null;
    return this.#machine.query(query, signal);
  }

  #hold(signal: CancelSignal | undefined, failure: () => unknown): Promise<void> {
    if (!this.isHolding) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#held.push(resolve);
      signal?.addEventListener("abort", () => {
        this.aborted += 1;
        reject(failure());
      });
    });
  }

  async snapshot(): Promise<StateSnapshot> {
    if (this.failure !== null) throw this.failure;
    const pieces = this.pieces;
    const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    const read = async function* (areLent: boolean) {
      for (const piece of pieces) {
        // Like reading from a disk.
        await new Promise(setImmediate);
        const lent = areLent ? Uint8Array.from(piece) : piece;
        yield lent;
        if (areLent) lent.fill(0);
      }
    };
    return { slot: this.#slot, bytes, pieces: read(false), lentPieces: read(true) };
  }

  status(): KvReplicaStatus {
    return {
      id: 1,
      role: this.isStarting ? "starting" : this.leader === 1 ? "leader" : "follower",
      leader: this.leader,
      round: 7,
      chosenUpTo: this.#slot,
      appliedUpTo: this.#slot,
      isServing: this.fence === null,
      isFenced: this.fence !== null,
      rebuildingUpTo: 0,
      isOutOfSpace: this.isOutOfSpace,
      toleratedFailures: 1,
      quorums: this.quorums,
      connected: this.connected,
      copyProgress: null,
      alarms: this.fence === null ? [] : [this.fence],
      counters: { badFrames: 3 },
    };
  }

  members(): readonly MemberStatus[] {
    return this.outdatedList ?? this.list;
  }

  async addMember(asked: NewMember): Promise<MemberStatus> {
    const { address, name = "", learner = false, replaces, peerUrls = [] } = asked;
    const id = Math.max(...this.list.map((member) => member.id)) + 1;
    if (this.list.some((member) => member.address === address && member.id !== replaces)) {
      throw new MemberError("MEMBER_EXISTS", "taken");
    }
    const member: MemberStatus = {
      ...{ ...voter(id, name, address, []), peerUrls, hasStarted: false, isVoter: !learner },
      ...(replaces === undefined ? {} : { replaces }),
    };
    await this.#change([...this.list, member]);
    return member;
  }

  promoteMember(id: number): Promise<void> {
    return this.#change(
      this.list.map((member) => (member.id === id ? { ...member, isVoter: true } : member)),
    );
  }

  removeMember(id: number): Promise<void> {
    return this.#change(this.list.filter((member) => member.id !== id));
  }

  updateMember(id: number, { address, peerUrls = [] }: NewAddress): Promise<void> {
    return this.#change(
      this.list.map((member) => (member.id === id ? { ...member, address, peerUrls } : member)),
    );
  }

  async changeQuorums({ accept = 2, prepare = 2 }): Promise<void> {
    if (Math.max(accept, prepare) > this.list.length) throw new MemberError("BAD_QUORUMS", "too large");
    await this.#change(this.list);
    const quorum = (size: number) => ({ size, survives: this.list.length - size });
    this.quorums = { accept: quorum(accept), prepare: quorum(prepare) };
  }

  changeLeaderLease(): Promise<void> {
    return this.#change(this.list);
  }

  changePriority(id: number, priority: number): Promise<void> {
    return this.#change(this.list.map((member) => (member.id === id ? { ...member, priority } : member)));
  }

  async #change(list: MemberStatus[]): Promise<void> {
    if (this.refusal !== null) throw this.refusal;
    await this.#hold(undefined, () => null);
    this.list = list;
  }

  async transferLeadership(to: number): Promise<void> {
    this.lead(to);
  }

  measurements(): ReplicaMeasurements {
    const roundTrips = new Histogram([0.001]);
    return {
      logSyncs: this.logSyncs,
      peers: [{ id: 2, sentBytes: 10, receivedBytes: 20, failedSends: 3, roundTrips }],
    };
  }

  on(event: "leader" | "fault", listener: (event: { readonly leader: number }) => void): void {
    if (event === "leader") this.#listeners.push(listener);
    else this.#faultListeners.push(() => listener({ leader: 0 }));
  }
}

function voter(id: number, name: string, address: string, clientUrls: readonly string[]): MemberStatus {
  const peerUrls = [`http://${address}`];
  return { ...{ id, name, address, peerUrls, clientUrls }, isVoter: true, goal: "voter", hasStarted: true };
}
