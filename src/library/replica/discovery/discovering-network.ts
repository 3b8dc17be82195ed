// The network of a member that uses discovery. It connects only to processes that it has found among its own machines,
// and that have found it among theirs (G10). It connects where it has found them: when all addresses change at once,
// nobody could tell the leader (G8).

import { allKnow, PROTOCOL_VERSION } from "../../../base/protocol-versions.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { REPLICA, Sentence, say, type Words } from "../../faults/sentence.js";
import { tooOldText } from "../../wire/handshake.js";
import type { Answer, Inquiry, PeerInfo, Search } from "../../wire/newcomer.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { LocalReplica } from "../members/member-path.js";
import type { Entrant } from "../members/requests.js";
import type { Identity, Network, NetworkHandlers } from "../ports.js";
import { FaultLog } from "../reception.js";
import type { ReplicaConfig } from "../replica-config.js";
import { rivalsText, unlistedText } from "./founding.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";
import { Survey } from "./survey.js";
import { type Answered, type Asked, type Asker, infoIn } from "./trust.js";

/** With a leader, the roster soon has the address of a member that has moved. */
const TICKS_WITH_LEADER = 10;
/** An unknown process is asked this many times at once, and then once in each tick. */
const ASKS_AT_ONCE = 3;
/** DNS often caches an answer for 30 seconds. */
const DOUBT_TICKS = 70;
/** A rival is looked for again after `TICKS_WITH_LEADER`, so one that has not been seen for this long is gone. */
const RIVAL_TICKS = 3 * TICKS_WITH_LEADER;
const MAX_RUNS = 1024;

type Addresses = ReadonlyMap<ReplicaId, string>;
type Owner = Pick<LocalReplica, "leader" | "roster" | "members"> & { readonly options: ReplicaConfig };

export interface DiscoveryEvents {
  onListening(): void;
  /** Every known address has been asked. */
  onSearched(): void;
  /** A member without data asks to be admitted. Returns why that was refused last time, if it was. */
  onEntrant(entrant: Entrant): string | undefined;
}

export class DiscoveringNetwork implements Network {
  readonly #network: Network;
  readonly #replica: () => Owner;
  readonly #settings: DiscoverySettings;
  readonly #events: DiscoveryEvents;
  readonly #survey: Survey;
  readonly #faults: FaultLog;
  /** Set by `start`. */
  #identity!: Identity;
  /** Whether it has started at the address that its data directory has for it. A fresh copy never does. */
  #hasStayed = false;
  /** It has moved, and no whole round has shown yet that its original is not running (G11). */
  #mayBeCopy = false;
  #remembered: Addresses = new Map();
  readonly #found = new Map<ReplicaId, string>();
  /** The runs that it trusts, and whether each trusts it too. */
  readonly #trusted = new Map<number, boolean>();
  /** The run of each connected replica. */
  readonly #linked = new Map<ReplicaId, number>();
  /** How often each unknown run has been asked lately. */
  readonly #asks = new Map<number, number>();
  #hasLinked = false;
  #isSearching = false;
  #hasEndedRound = false;
  #ticks = 0;
  /** The last process that was found with the same settings, in another cluster. */
  #rival: { readonly text: Words; readonly seenAtTick: number } | null = null;
  /** The last process that was found to run another member, with the id of this cluster. */
  #member: { readonly text: Words; readonly seenAtTick: number } | null = null;
  /** Why this member takes no part; null unless it has found its original running (G11). */
  copyReason: Words | null = null;

  constructor(
    network: Network,
    replica: () => Owner,
    settings: DiscoverySettings,
    ports: DiscoveryPorts,
    events: DiscoveryEvents,
  ) {
    this.#network = network;
    this.#replica = replica;
    this.#settings = settings;
    this.#events = events;
    this.#survey = new Survey(ports);
    this.#faults = new FaultLog(ports.clock, ({ text }) => ports.report(text));
  }

  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    this.#identity = identity;
    this.#hasStayed = this.#fitsRoster(identity.replica, this.#info.address);
    this.#mayBeCopy = !this.#hasStayed;
    this.#connect();
    await this.#network.start(identity, {
      wording: handlers.wording,
      caller: (to) => handlers.caller?.(to),
      recognizes: ({ replica, run, caller }) =>
        this.#recognizes(run, caller?.address ?? this.#found.get(replica) ?? this.#remembered.get(replica)),
      onHello: (hello) => handlers.onHello?.(hello),
      refusal: (peer) => handlers.refusal(peer),
      admits: (replica) => handlers.admits(replica),
      onLinkUp: (peer) => {
        this.#hasLinked = true;
        this.#linked.set(peer.replica, peer.run);
        return handlers.onLinkUp(peer);
      },
      onLinkDown: (peer) => {
        this.#linked.delete(peer);
        handlers.onLinkDown(peer);
      },
      onHangUp: (peer) => handlers.onHangUp?.(peer),
      onCarrying: (peer, progress) => handlers.onCarrying(peer, progress),
      onMessage: (from, message) => handlers.onMessage(from, message),
      onFault: (fault) => handlers.onFault(fault),
      onInquiry: (inquiry) => this.#answer(inquiry, handlers.onInquiry(inquiry)),
    });
    void this.#search();
    this.#events.onListening();
  }

  /** Call this twice a second. */
  tick(): void {
    const replica = this.#replica();
    // Another member may be able to vouch for it.
    const hasCaller = [...this.#asks].some(
      ([run, count]) => count <= ASKS_AT_ONCE && !this.#trusted.get(run),
    );
    for (const [run, count] of this.#asks) {
      if (count > 1) this.#asks.set(run, count - 1);
      else this.#asks.delete(run);
    }
    this.#ticks += 1;
    const isDue =
      hasCaller || replica.leader === 0 || (this.#isIncomplete && this.#ticks % TICKS_WITH_LEADER === 0);
    if (isDue && !this.#isSearching) void this.#search();
  }

  /** The members that it lacks may have been restored as clusters of their own. */
  get #isIncomplete(): boolean {
    return this.#linked.size + 1 < Math.max(this.#replica().members().length, this.#settings.size);
  }

  /** Whether every known address has been asked once, or that has taken too long to wait for. */
  get hasSearched(): boolean {
    return this.#hasEndedRound || this.#ticks >= TICKS_WITH_LEADER;
  }

  /** Not null while this member lacks others, and a process on its list runs another cluster. */
  get rivalAlarm(): Words | null {
    const rival = this.#rival;
    return rival !== null && this.#ticks < rival.seenAtTick + RIVAL_TICKS && this.#isIncomplete
      ? rival.text
      : null;
  }

  /**
   * Only for a member that has never admitted another. A backup that is restored twice gives the same cluster id, so
   * any other member with that id belongs to the other restore.
   */
  get twinAlarm(): Words | null {
    const member = this.#member;
    return member !== null && this.#ticks < member.seenAtTick + RIVAL_TICKS ? member.text : null;
  }

  get #info(): PeerInfo {
    const { diskId, clusterId, replica } = this.#identity;
    const { name = "", address } = this.#replica().options.cluster.members.find(({ id }) => id === replica)!;
    const { token, shards } = this.#settings;
    return { name, address, diskId, clusterId, token, shards, ...this.#survey.findings };
  }

  /** `usual`: what a member without discovery would answer. */
  #answer(inquiry: Inquiry, usual: Answer): Answer {
    const { address, name, diskId, discovery } = inquiry;
    if (discovery === undefined) return usual;
    const { token, from, trusts, enters, peerUrls } = discovery;
    const replica = this.#replica();
    const identity = this.#identity;
    const info = this.#info;
    const isOurs = token === info.token;
    this.#survey.hear(address);
    if (isOurs && from !== undefined && from.run !== identity.run) this.#recognizes(from.run, from.address);
    let refusal: string | undefined;
    const isNewMember = isOurs && name !== undefined && diskId !== undefined;
    if (isNewMember && trusts === undefined) refusal = tooOldText(PROTOCOL_VERSION);
    if (isNewMember && trusts?.includes(identity.run) === true) {
      if ("place" in usual) return usual;
      const entrant = { address, name, diskId, peerUrls, isWitness: name === this.#settings.witness };
      if (enters === identity.clusterId) refusal = this.#events.onEntrant(entrant);
    }
    // Asking at a dead address takes long.
    const here = replica.members().filter(({ id }) => this.#linked.has(id));
    const knows = [...new Set([...here.map((member) => member.address), ...info.knows])];
    const running = {
      replica: identity.replica,
      leader: replica.leader,
      refusal,
      linked: [...this.#linked.values()],
      trustsAsker: from !== undefined && this.#trusted.has(from.run),
      isCopy: this.copyReason !== null,
    };
    return { card: { ...info, knows, running } };
  }

  /** If it does not, it looks for that run, which says that it has `address`. */
  #recognizes(run: number, address = ""): boolean {
    if (this.copyReason !== null) return false;
    if (this.#trusted.get(run) === true) return true;
    const count = this.#asks.get(run) ?? 0;
    this.#survey.hear(address);
    if (count < ASKS_AT_ONCE) {
      this.#asks.set(run, count + 1);
      void this.#survey.askOne(address, this.#inquiry, this.#asker).then((one) => {
        if (one?.standing === "trusted") this.#meet(one);
      });
    }
    return false;
  }

  get #inquiry(): Inquiry & { readonly discovery: Search } {
    const { address, token } = this.#info;
    return { address: "", discovery: { token, from: { address, run: this.#identity.run } } };
  }

  get #asker(): Asker {
    const { address, diskId } = this.#info;
    return {
      address,
      diskId,
      linked: () => [...this.#linked.values()],
      expects: (one) => this.#expects(one),
    };
  }

  async #search(): Promise<void> {
    if (this.copyReason !== null) {
      this.#faults.tell(0, this.copyReason);
      return;
    }
    const { address } = this.#info;
    const foundBefore = [...this.#found];
    this.#isSearching = true;
    for (const member of this.#replica().members())
      if (member.address !== address) this.#survey.hear(member.address);
    const seen = new Set<Answered["reply"]>();
    const asked = await this.#survey.round(this.#inquiry, this.#asker, (soFar) => {
      for (const one of soFar.filter(({ standing, reply }) => standing === "trusted" && !seen.has(reply))) {
        seen.add(one.reply);
        this.#meet(one);
      }
    });
    this.#isSearching = false;
    this.#hasEndedRound = true;
    this.#events.onSearched();
    for (const one of asked) if (one.standing !== "trusted") this.#keepAway(one);
    const isThere = (id: ReplicaId) =>
      this.#linked.has(id) || [...seen].some(({ sender }) => sender?.replica === id);
    // One that has called from another address meanwhile was not asked there.
    const gone = foundBefore.filter(([id, at]) => !isThere(id) && this.#found.get(id) === at);
    for (const [id] of gone) this.#found.delete(id);
    if (gone.length > 0) this.#connect();
    if (!this.#mayBeCopy || asked.length === 0 || asked.some((one) => this.#mayBeOriginal(one))) return;
    this.#mayBeCopy = false;
    for (const one of asked) if (one.standing === "trusted") this.#meet(one);
    void this.#search();
  }

  /** The original's list may not name this machine yet. If that lasts, the two are in different clusters. */
  #mayBeOriginal({ reply: { sender }, standing }: Asked): boolean {
    if (sender?.diskId !== this.#identity.diskId || sender.run === this.#identity.run) return false;
    return standing === "trusted" || (standing === "doubtful" && this.#ticks < DOUBT_TICKS);
  }

  /** Whether neither has moved. If the answer has no list, this member must not have moved at its start. */
  #expects(answered: Answered): boolean {
    const info = infoIn(answered);
    const { sender } = answered.reply;
    if (sender === undefined || !this.#fitsRoster(sender.replica, info?.address ?? answered.address))
      return false;
    return info?.listed === undefined
      ? this.#hasStayed
      : this.#fitsRoster(this.#identity.replica, this.#info.address);
  }

  #fitsRoster(replica: ReplicaId, address: string): boolean {
    const members = this.#replica().members();
    return (members.find(({ id }) => id === replica)?.address || address) === address;
  }

  #meet(trusted: Asked): void {
    const info = infoIn(trusted);
    const { sender } = trusted.reply;
    const own = this.#identity;
    if (sender === undefined || sender.run === own.run || this.copyReason !== null) return;
    const { replica, run } = sender;
    if (sender.clusterId !== own.clusterId || (replica === own.replica && sender.diskId !== own.diskId)) {
      if (info?.token === this.#settings.token) {
        this.#rival = { text: rivalsText(this.#info, info), seenAtTick: this.#ticks };
        this.#faults.tell(0, this.#rival.text);
      }
      this.#slowDown(run);
      return;
    }
    if (replica !== own.replica && info !== undefined)
      this.#member = { text: rivalsText(this.#info, info), seenAtTick: this.#ticks };
    // A member that has no link to the original just now would take the copy for it.
    if (this.#mayBeCopy && replica !== own.replica) return;
    // After a restart, the old link ends soon.
    if ((this.#linked.get(replica) ?? run) !== run) return;
    const wasMutual = this.#trusted.get(run) === true;
    const isMutual = wasMutual || (info?.running?.trustsAsker ?? true);
    if (this.#trusted.size >= MAX_RUNS) this.#trusted.clear();
    this.#trusted.set(run, isMutual && replica !== own.replica);
    const address = info?.address ?? trusted.address;
    if (!isMutual || (wasMutual && this.#found.get(replica) === address)) return;
    if (replica !== own.replica) this.#found.set(replica, address);
    else if (!this.#hasLinked && this.#replica().leader === 0) {
      this.copyReason = new Sentence([
        say`this ${REPLICA} is running already, at ${address}, so this process takes no part: stop it, and never `,
        "start this copy of the data directory in the same cluster. If both processes say this, stop both, and start the original",
      ]);
    }
    this.#connect();
  }

  #keepAway(stranger: Asked): void {
    const info = infoIn(stranger);
    const { sender } = stranger.reply;
    if (sender === undefined || this.#trusted.get(sender.run) === true) return;
    if (stranger.standing === "foreign") {
      this.#trusted.delete(sender.run);
      this.#slowDown(sender.run);
    }
    const isMissed =
      sender.clusterId === this.#identity.clusterId &&
      sender.replica !== this.#identity.replica &&
      !this.#linked.has(sender.replica);
    // One that has just started has not looked its list up yet.
    if (isMissed && info !== undefined && info.listed?.length !== 0 && !stranger.isListed)
      this.#faults.tell(0, unlistedText([info]));
  }

  /** Otherwise two clusters would make each other search all the time. */
  #slowDown(run: number): void {
    if ((this.#asks.get(run) ?? Number.POSITIVE_INFINITY) <= ASKS_AT_ONCE)
      this.#asks.set(run, ASKS_AT_ONCE + TICKS_WITH_LEADER);
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    this.#network.send(to, message);
  }

  /** What the roster has learned of a member is newer than where it was found. */
  setPeers(peers: Addresses): void {
    for (const id of this.#found.keys())
      if (peers.get(id) !== this.#remembered.get(id)) this.#found.delete(id);
    this.#remembered = peers;
    this.#connect();
  }

  #connect(): void {
    // Earlier releases would take the hello of a copy for a restart of its original.
    const mayCallAny = this.#hasStayed || allKnow(this.#replica().roster, "recognition");
    const taken = [...this.#found.values()];
    const others = [...this.#remembered].filter(
      ([id, address]) => this.#linked.has(id) || (mayCallAny && !taken.includes(address)),
    );
    this.#network.setPeers(new Map(this.copyReason === null ? [...others, ...this.#found] : []));
  }

  close(): Promise<void> {
    this.#survey.stop();
    return this.#network.close();
  }
}
