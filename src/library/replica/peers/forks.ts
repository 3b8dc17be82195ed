// Finds the peers that have chosen other values than this replica, as happens when a majority goes back to copies of
// its disks (G12). Rules: a peer's messages wait until its history has been compared. This replica gives up only on
// proof that a majority of the voters share another history, so two sides never both give up.
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import { advice, fault, REPLICA, replicasOf, type Sentence, say } from "../../faults/sentence.js";
import type { HistoryMessage, PeerMessage } from "../../wire/peer-message.js";
import type { Clock } from "../ports.js";
import { History } from "../state/history.js";

/** How often a history that grows is sent, and any history while there is a fork. */
const TELL_MS = 1000;
const ASK_AGAIN_MS = 20;
/** Further messages of a peer whose history has not come count as lost. */
const MAX_HELD = 64;
const NO_HISTORY = new Uint8Array(0);

export interface ForksPorts {
  readonly self: ReplicaId;
  readonly clock: Clock;
  /** Null until this replica has executed the roster with which all members keep one. */
  history(): History | null;
  voters(): readonly ReplicaId[];
  send(to: ReplicaId, message: HistoryMessage): void;
  /** Takes a message that has waited. */
  deliver(from: ReplicaId, message: PeerMessage): void;
  /** A history has come, or the answer of `has` has changed. */
  onCompared(peer: ReplicaId, hasChanged: boolean): void;
  /** A majority has chosen other values, in `slot` or before. This replica must stop. */
  onOutvoted(slot: Slot): void;
}

interface Link {
  /** The last one that the peer has sent. */
  history: History | null;
  /** The peer's messages, until it has sent its history; then null. */
  held: PeerMessage[] | null;
  askedAt: number;
}

export class Forks {
  readonly #ports: ForksPorts;
  readonly #links = new Map<ReplicaId, Link>();
  /** For each connected peer with another history, a slot by which the two differ. */
  readonly #forkedBy = new Map<ReplicaId, Slot>();
  /** How far the own history went at the last call of `onExecuted`. */
  #upTo: Slot = 0;
  /** How far the longest history of a peer has gone. */
  #heardUpTo: Slot = 0;
  #leader: ReplicaId = 0;
  #timer: unknown = null;
  #isStopped = false;

  constructor(ports: ForksPorts) {
    this.#ports = ports;
  }

  has(peer: ReplicaId): boolean {
    return this.#forkedBy.has(peer);
  }

  get exist(): boolean {
    return this.#forkedBy.size > 0;
  }

  /** How far `peer` has come with what may be the same history; 0 if that is unknown. */
  upToOf(peer: ReplicaId): Slot {
    return this.has(peer) ? 0 : (this.#links.get(peer)?.history?.upTo ?? 0);
  }

  get alarm(): Sentence | null {
    if (!this.exist) return null;
    return fault(
      "FORKED",
      say`this ${REPLICA} has another history than ${replicasOf([...this.#forkedBy.keys()])}, as happens after going back to copies of disks, so they ignore each other. `,
      say`The history of a majority wins: start the ${REPLICA}s that are down. If this lasts, choose one yourself: stop the ${REPLICA}s with the other history, `,
      say`and replace them; if that leaves no majority, ${advice("restoreSurvivor")}`,
    );
  }

  /** Whether this replica knows that all members keep a history. */
  get #isInForce(): boolean {
    return this.#ports.history() !== null || this.#heardUpTo > 0;
  }

  /** Call `greet` as soon as messages can be sent. */
  onLinkUp(peer: ReplicaId): void {
    const held = this.#isInForce ? [] : null;
    this.#links.set(peer, { history: null, held, askedAt: Number.NEGATIVE_INFINITY });
    this.#forkedBy.delete(peer);
  }

  greet(peer: ReplicaId): void {
    if (this.#isInForce) this.#tell(peer);
  }

  onLinkDown(peer: ReplicaId): void {
    this.#links.delete(peer);
    this.#forkedBy.delete(peer);
  }

  /** Returns whether the message has to wait for the history of its sender. */
  holds(from: ReplicaId, message: PeerMessage): boolean {
    const link = this.#links.get(from);
    if (link === undefined || link.held === null) return false;
    if (link.held.length < MAX_HELD) link.held.push(message);
    if (this.#ports.clock.now() >= link.askedAt + ASK_AGAIN_MS) this.#tell(from);
    return true;
  }

  hear(from: ReplicaId, { bytes, wantsReply, forkedBy, majority }: HistoryMessage): void {
    const link = this.#links.get(from);
    if (link === undefined) return;
    const { held } = link;
    link.held = null;
    link.history = History.decode(bytes);
    this.#heardUpTo = Math.max(this.#heardUpTo, link.history?.upTo ?? 0);
    this.#compare(from, link, forkedBy);
    if (this.has(from) && this.#isMajority(majority)) {
      this.#ports.onOutvoted(forkedBy);
      return;
    }
    if (wantsReply) this.#tell(from);
    if (this.has(from)) return;
    if (from === this.#leader) this.#compareWithLeader();
    // This peer may have completed a majority.
    for (const peer of this.#forkedBy.keys()) this.#tell(peer);
    for (const message of held ?? []) this.#ports.deliver(from, message);
  }

  /** Call this after slots were executed or a snapshot was installed, and before reads are answered. */
  onExecuted(): void {
    const history = this.#ports.history();
    const before = this.#upTo;
    if (history === null || history.upTo === before) return;
    this.#upTo = history.upTo;
    if (before < this.#heardUpTo) {
      for (const [peer, link] of this.#links) if (before < this.upToOf(peer)) this.#compare(peer, link);
    }
    if (history.lastLandmark > before) this.#tellAll();
    else this.#tellLater();
  }

  onLeader(leader: ReplicaId): void {
    this.#leader = leader;
    this.#compareWithLeader();
  }

  /**
   * Null unless it goes further than the own. A witness, or a follower that is behind, may fit both sides of a fork. It
   * must neither relay reads for the side that it does not follow, nor catch up from it.
   */
  get #leadersHistory(): History | null {
    const isAhead = this.upToOf(this.#leader) > (this.#ports.history()?.upTo ?? 0);
    return isAhead ? this.#links.get(this.#leader)!.history : null;
  }

  #compareWithLeader(): void {
    if (this.#leadersHistory === null) return;
    for (const [peer, link] of this.#links) if (peer !== this.#leader) this.#compare(peer, link);
  }

  /** `reported`: what the peer has found, which may remember sums that this replica does not; 0: nothing. */
  #compare(peer: ReplicaId, { history }: Link, reported: Slot = 0): void {
    const leaders = this.#leadersHistory;
    const own = this.#ports.history() ?? leaders;
    if (own === null || history === null) return;
    const wasForked = this.has(peer);
    const { sameUpTo, forkedBy } = own.compare(history);
    // An earlier finding is void if one side has since installed a snapshot with the other's history.
    const findings = [this.#forkedBy.get(peer) ?? 0, reported].filter((slot) => slot > sameUpTo);
    const first = Math.min(forkedBy, leaders?.compare(history).forkedBy ?? forkedBy, ...findings);
    if (Number.isFinite(first)) this.#forkedBy.set(peer, first);
    else this.#forkedBy.delete(peer);
    const hasChanged = this.has(peer) !== wasForked;
    this.#ports.onCompared(peer, hasChanged);
    if (hasChanged) this.#tellAll();
  }

  #isMajority(replicas: readonly ReplicaId[]): boolean {
    const voters = this.#ports.voters();
    return 2 * voters.filter((voter) => replicas.includes(voter)).length > voters.length;
  }

  /** The replicas that are known to have this one's values up to `slot`; none unless they are a majority. */
  #majorityAt(slot: Slot): ReplicaId[] {
    const own = this.#ports.history();
    const sharing = [this.#ports.self];
    for (const [peer, { history }] of this.#links) {
      if (own === null || history === null || this.has(peer)) continue;
      if (own.compare(history).sameUpTo >= slot) sharing.push(peer);
    }
    return this.#isMajority(sharing) ? sharing : [];
  }

  #tell(peer: ReplicaId, needsNewest = false): void {
    const link = this.#links.get(peer);
    if (link === undefined || this.#isStopped) return;
    const forkedBy = this.#forkedBy.get(peer) ?? 0;
    link.askedAt = this.#ports.clock.now();
    this.#ports.send(peer, {
      kind: "history",
      bytes: this.#ports.history()?.encode() ?? NO_HISTORY,
      wantsReply: needsNewest || link.held !== null,
      forkedBy,
      majority: forkedBy === 0 ? [] : this.#majorityAt(forkedBy),
    });
  }

  #tellAll(): void {
    for (const peer of this.#links.keys()) this.#tell(peer, this.exist);
    if (this.exist) this.#tellLater();
  }

  #tellLater(): void {
    if (this.#timer !== null || this.#isStopped) return;
    const { clock } = this.#ports;
    this.#timer = clock.at(clock.now() + TELL_MS, () => {
      this.#timer = null;
      this.#tellAll();
    });
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#ports.clock.cancel(this.#timer);
  }
}
