// A deterministic world of n cores. Messages are in a list from which tests deliver, drop or keep them, disks lose what
// was not synced, and links break. All invariants are checked after every event.
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.js";
import type { Paxos } from "../../src/paxos/paxos.js";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ballot.js";
import type { Event } from "../../src/paxos/terms/event.js";
import { type Membership, Memberships, majorityOf } from "../../src/paxos/terms/membership.js";
import { encodeChange } from "../../src/paxos/terms/membership-change.js";
import type { ChosenEntry, Message } from "../../src/paxos/terms/message.js";
import type { Notice } from "../../src/paxos/terms/outbox.js";
import type { CoreSizes } from "../../src/paxos/terms/sizes.js";
import { sameValue } from "../../src/paxos/terms/value.js";
import { Ghost, payloadKey } from "../../verify/sim/observer/ghost.js";
import * as invariants from "../../verify/sim/observer/invariants.js";
import type { Survivors } from "./disk.js";
import { TestReplica } from "./replica.js";

/** How long a snapshot transfer takes in a timed run. */
const SNAPSHOT_MS = 20;

export interface InFlight {
  readonly id: number;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly message: Message;
  /** When a timed run delivers the message. */
  readonly arrivesAt: number;
}

export type Link = "up" | "silent" | "closed";

export interface ClusterOptions {
  /** The voters at the start. */
  readonly replicas: number;
  /** More replicas, which are not voters yet. */
  readonly learners?: number;
  readonly seed?: number;
  /** Default: majorities of `replicas`. */
  readonly membership?: Membership;
  readonly alpha?: number;
  readonly sizes?: CoreSizes | undefined;
  /** Whether every turn is synced at once. Otherwise tests call `sync`, and timed runs sync after `syncMs`. */
  readonly autoSync?: boolean;
  readonly syncMs?: number;
  /** Minimum and maximum delay of a message in a timed run, in milliseconds. */
  readonly latencyMs?: readonly [number, number];
}

export class World {
  readonly options: ClusterOptions;
  readonly memberships: Memberships;
  readonly ghost: Ghost;
  readonly random: Random;
  readonly replicas = new Map<ReplicaId, TestReplica>();
  readonly #links = new Map<string, Link>();
  now = 0;
  flying: InFlight[] = [];
  #nextId = 1;
  /** These are called for everything that happens, to write the trace. */
  onMessage: (from: ReplicaId, to: ReplicaId, message: Message, isAfterSync: boolean) => void = () => {};
  onExecute: (id: ReplicaId, entry: ChosenEntry) => void = () => {};
  /** Snapshots in flight: the entries that make up the state, and when a timed run installs it. */
  readonly offers = new Map<ReplicaId, { readonly state: readonly ChosenEntry[]; readonly at: number }>();
  onNotice: (id: ReplicaId, notice: Notice) => void = () => {};
  autoSync: boolean;
  /** A test has damaged a disk, so for a chosen value only one intact copy must remain, not a quorum of them. */
  isDamaged = false;

  constructor(options: ClusterOptions) {
    this.options = options;
    this.autoSync = options.autoSync ?? false;
    const voters = Array.from({ length: options.replicas }, (_, i) => i + 1);
    const all = Array.from({ length: options.replicas + (options.learners ?? 0) }, (_, i) => i + 1);
    this.memberships = new Memberships(options.membership ?? majorityOf(voters), options.alpha ?? 64);
    this.ghost = new Ghost(this.memberships);
    this.random = new Random(options.seed ?? 1);
    for (const id of all) this.replicas.set(id, new TestReplica(id, this));
    if (options.sizes !== undefined) for (const id of all) this.replica(id).sizes = options.sizes;
    for (const id of all) this.replica(id).start(options.seed ?? 1);
    for (const a of all) for (const b of all) if (a !== b) this.#tellLink(a, b);
  }

  get ids(): ReplicaId[] {
    return [...this.replicas.keys()];
  }

  replica(id: ReplicaId): TestReplica {
    const replica = this.replicas.get(id);
    assert(replica !== undefined, `there is no replica ${id}`);
    return replica;
  }

  core(id: ReplicaId): Paxos {
    return this.replica(id).alive;
  }

  /** Replicas that believe they lead. */
  get leaders(): ReplicaId[] {
    return this.ids.filter((id) => this.replica(id).core?.isLeading === true);
  }

  // --- replicas ---

  /** Asks `id` to make `voters` the members. */
  changeMembers(id: ReplicaId, membership: Membership): void {
    const replaces = this.core(id).memberships.newest.from;
    this.ghost.submitted.add(payloadKey(encodeChange({ replaces, membership })));
    this.step(id, { kind: "changeMembers", membership });
  }

  #tellLink(at: ReplicaId, peer: ReplicaId): void {
    if (this.replica(at).core === null) return;
    const isUp = this.link(at, peer) === "up" && this.replica(peer).core !== null;
    this.step(at, { kind: isUp ? "linkUp" : "linkDown", peer });
  }

  /** Ends the process. Of the unsynced turns, only `survivors` are found again. */
  crash(id: ReplicaId, survivors?: Survivors): void {
    this.replica(id).crash(survivors);
    this.offers.delete(id);
    invariants.quorumLog(this.ghost, this.isDamaged, (at, slot, value) => {
      const { disk } = this.replica(at);
      const shown = disk.slots.get(slot) ?? disk.state[slot - 1];
      return shown !== undefined && sameValue(shown.value, value);
    });
    for (const peer of this.ids)
      if (peer !== id && this.link(id, peer) !== "silent") this.#tellLink(peer, id);
  }

  /** Ends the process and makes the end of its log unreadable. */
  hideEnd(id: ReplicaId): void {
    this.isDamaged = true;
    this.replica(id).disk.hideEnd();
    // The damage also hides what it knew to be chosen. The ghost records its votes as hidden by damage.
    const ghost = this.ghost.replica(id);
    ghost.durableLearned = new Map();
    this.ghost.forget(id);
  }

  restart(id: ReplicaId): void {
    this.replica(id).start(this.options.seed ?? 1);
    for (const peer of this.ids) {
      if (peer === id || this.link(id, peer) === "silent") continue;
      this.#tellLink(id, peer);
      this.#tellLink(peer, id);
    }
  }

  // --- links ---

  link(a: ReplicaId, b: ReplicaId): Link {
    return this.#links.get(`${Math.min(a, b)}-${Math.max(a, b)}`) ?? "up";
  }

  /** `closed`: both ends are told at once; `silent`: messages vanish without notice. */
  setLink(a: ReplicaId, b: ReplicaId, link: Link): void {
    const before = this.link(a, b);
    if (before === link) return;
    this.#links.set(`${Math.min(a, b)}-${Math.max(a, b)}`, link);
    if (link === "silent") return;
    this.#tellLink(a, b);
    this.#tellLink(b, a);
  }

  heal(): void {
    for (const a of this.ids) for (const b of this.ids) if (a < b) this.setLink(a, b, "up");
  }

  // --- steps ---

  /** Runs one turn with one event. */
  step(id: ReplicaId, event: Event): void {
    this.replica(id).turn(event);
  }

  /** Makes the turns up to `turn` durable (default: all), then sends the messages that waited for it. */
  sync(id: ReplicaId, turn?: number): void {
    this.replica(id).sync(turn);
  }

  propose(id: ReplicaId, text: string): void {
    this.replica(id).propose(text);
  }

  read(id: ReplicaId): number {
    return this.replica(id).read();
  }

  // --- snapshots ---

  offer(from: ReplicaId, to: ReplicaId): void {
    if (this.link(from, to) !== "up" || this.replica(to).core === null) return;
    const state = [...this.replica(from).executed];
    if (!this.offers.has(to)) this.offers.set(to, { state, at: this.now + SNAPSHOT_MS });
    this.step(to, { kind: "offered", from, upTo: state.length });
  }

  /** Installs the snapshot that was offered to `id`. */
  install(id: ReplicaId): void {
    const { state } = this.offers.get(id)!;
    this.offers.delete(id);
    this.replica(id).install(state);
  }

  /** Makes the state of `id` durable up to `upTo` and drops these slots from its log. */
  compact(id: ReplicaId, upTo: Slot): void {
    const { disk, executed } = this.replica(id);
    assert(
      upTo <= disk.chosenUpTo && upTo >= disk.compactedUpTo,
      "only what is known chosen, on disk, is compacted",
    );
    disk.compact(executed.slice(0, upTo));
    this.ghost.replica(id).compactedUpTo = upTo;
    this.step(id, { kind: "compact", upTo });
  }

  // --- messages ---

  post(from: ReplicaId, to: ReplicaId, message: Message, isAfterSync: boolean): void {
    assert(from !== to, `replica ${from} sends ${message.kind} to itself`);
    this.onMessage(from, to, message, isAfterSync);
    if (this.link(from, to) !== "up") return;
    const [least, greatest] = this.options.latencyMs ?? [1, 1];
    const delay = least === greatest ? least : least + this.random.below(greatest - least + 1);
    this.flying.push({ id: this.#nextId, from, to, message, arrivesAt: this.now + delay });
    this.#nextId += 1;
  }

  /** Delivers a message, even if the link is down by now. `keep` leaves it in flight, to be delivered again. */
  deliver(flying: InFlight, keep = false): void {
    if (!keep) this.drop(flying);
    if (this.replica(flying.to).core === null) return;
    this.step(flying.to, { kind: "message", from: flying.from, message: flying.message });
  }

  drop(flying: InFlight): void {
    const at = this.flying.indexOf(flying);
    assert(at >= 0, "the message is in flight");
    this.flying.splice(at, 1);
  }

  find(from: ReplicaId, to: ReplicaId, kind?: Message["kind"]): InFlight[] {
    return this.flying.filter(
      (flying) =>
        flying.from === from && flying.to === to && (kind === undefined || flying.message.kind === kind),
    );
  }
}
