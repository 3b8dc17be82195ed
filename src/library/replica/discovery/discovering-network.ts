// The network of a member that uses discovery. It connects only to processes that it has found among its own machines,
// and that have found it among theirs (G10). It connects where it has found them: when all addresses change at once,
// nobody could tell the leader (G8).

import { allKnow, PROTOCOL_VERSION } from "../../../base/protocol-versions.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { REPLICA, Sentence, say, type Words } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import type { RestoredFrom } from "../../wal/identity.js";
import { tooOldText } from "../../wire/handshake.js";
import type { Answer, Inquiry, PeerInfo, Search } from "../../wire/newcomer.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { LocalReplica } from "../members/member-path.js";
import type { Entrant } from "../members/requests.js";
import type { Identity, Network, NetworkHandlers } from "../ports.js";
import { FaultLog } from "../reception.js";
import type { ReplicaConfig } from "../replica-config.js";
import { unlistedText } from "./founding.js";
import { KnownRivals, readRivals } from "./known-rivals.js";
import { areRivals, doubtAfterRestore, knownRivalsText, sharesList } from "./second-cluster.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";
import { Survey } from "./survey.js";
import { type Answered, type Asked, type Asker, infoIn, peersIn } from "./trust.js";

/** With a leader, the roster soon has the address of a member that has moved. */
const TICKS_WITH_LEADER = 10;
/** An unknown process is asked this many times at once, and then once in each tick. */
const ASKS_AT_ONCE = 3;
/** DNS often caches an answer for 30 seconds. */
const DOUBT_TICKS = 70;
/** Members that are started together answer within this time, so until then their silence does not justify an alarm. */
const QUIET_TICKS = 6;
const MAX_RUNS = 1024;

type Addresses = ReadonlyMap<ReplicaId, string>;

/** What discovery needs to know of its replica. */
export interface DiscoveringReplica extends Pick<LocalReplica, "leader" | "roster" | "members"> {
  readonly options: ReplicaConfig;
  readonly restoredFrom: RestoredFrom | undefined;
  readonly origin: string | undefined;
  readonly isStillAlone: boolean;
}

export interface DiscoveryEvents {
  onListening(): void;
  /** `rivalAlarm` or `doubt` may have changed. */
  onFindings(): void;
  /** A member without data asks to be admitted. Returns why that was refused last time, if it was. */
  onEntrant(entrant: Entrant): string | undefined;
}

export class DiscoveringNetwork implements Network {
  readonly #network: Network;
  readonly #replica: () => DiscoveringReplica;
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
  #isClosed = false;
  #ticks = 0;
  /** Set by `open`. */
  #rivals: KnownRivals | null = null;
  /** What the last round has left open for a restored member (G13). */
  #doubt: Words | null = null;
  /** Why this member takes no part; null unless it has found its original running (G11). */
  copyReason: Words | null = null;

  constructor(
    network: Network,
    replica: () => DiscoveringReplica,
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

  /** Call this before `start`. */
  async open(disk: Disk, onFailed: (error: Error) => void): Promise<void> {
    this.#rivals = new KnownRivals(disk, await readRivals(disk), onFailed);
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
    const hasOpenQuestion = this.#isIncomplete || this.#rivals!.all.length > 0;
    const isDue =
      hasCaller || replica.leader === 0 || (hasOpenQuestion && this.#ticks % TICKS_WITH_LEADER === 0);
    if (isDue && !this.#isSearching) void this.#search();
  }

  /** The members that it lacks may have been restored as clusters of their own. */
  get #isIncomplete(): boolean {
    return this.#linked.size + 1 < Math.max(this.#replica().members().length, this.#settings.size);
  }

  /** Not null while this member knows of a process on its list that runs another cluster (G13). */
  get rivalAlarm(): Words | null {
    const rivals = this.#rivals?.all ?? [];
    return rivals.length === 0 ? null : knownRivalsText(rivals, this.#own, this.#settings.dataDir);
  }

  /** Why a member that has never had another one cannot tell yet that its cluster is the only one; or null. */
  get doubt(): Words | null {
    if (!this.#hasEndedRound) return say`it is looking for the other ${REPLICA}s`;
    return this.#replica().restoredFrom === undefined ? null : this.#doubt;
  }

  /** Whether the doubt has lasted long enough to tell the operator. */
  get isDoubtLasting(): boolean {
    return this.#hasEndedRound && this.#ticks >= QUIET_TICKS;
  }

  get #own(): Pick<PeerInfo, "name" | "address"> {
    const { id: self, cluster } = this.#replica().options;
    const { name = "", address } = cluster.members.find(({ id }) => id === self)!;
    return { name, address };
  }

  get #info(): PeerInfo {
    const { diskId, clusterId, replica } = this.#identity;
    const { token, shards } = this.#settings;
    const { leader, origin } = this.#replica();
    const running = { replica, leader, origin };
    return { ...this.#own, diskId, clusterId, token, shards, ...this.#survey.findings, running };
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
      ...info.running!,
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
    const areRivalsForgotten = await this.#rivals!.wasRemoved();
    if (this.#isClosed) return;
    this.#isSearching = false;
    this.#judgeRound(asked, areRivalsForgotten);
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

  /** An entry ends when its name has answered, and no process with that name runs in another cluster. */
  #judgeRound(asked: readonly Asked[], areRivalsForgotten: boolean): void {
    const own = this.#info;
    const others = peersIn(asked).filter(({ token, diskId }) => token === own.token && diskId !== own.diskId);
    const isHarmless = (name: string): boolean => {
      const namesakes = others.filter((card) => card.name === name);
      return namesakes.length > 0 && !namesakes.some((card) => this.#runsElsewhere(card));
    };
    const found = others.filter((card) => this.#isRival(card));
    this.#rivals!.update(found, ({ name }) => areRivalsForgotten || isHarmless(name));
    this.#doubt = doubtAfterRestore(asked, own, this.#settings.size);
    this.#hasEndedRound = true;
    this.#events.onFindings();
  }

  #isRival(card: PeerInfo | undefined): card is PeerInfo {
    return card !== undefined && this.#runsElsewhere(card) && sharesList(this.#info, card);
  }

  #runsElsewhere(card: PeerInfo): boolean {
    const own = this.#info;
    if (card.running === undefined || card.token !== own.token || card.diskId === own.diskId) return false;
    // A cluster that has never had a second member needs no origin to know that this is not one of its members.
    return areRivals(own, card) || (card.running.origin === undefined && this.#replica().isStillAlone);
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
    if (this.#isRival(info) && this.#rivals!.all.every(({ name }) => name !== info.name)) {
      this.#rivals!.update([info]);
      this.#events.onFindings();
    }
    const hasOwnId = replica === own.replica && sender.diskId !== own.diskId;
    if (
      sender.clusterId !== own.clusterId ||
      hasOwnId ||
      (info !== undefined && areRivals(this.#info, info))
    ) {
      this.#trusted.delete(run);
      this.#slowDown(run);
      return;
    }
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

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#survey.stop();
    await Promise.all([this.#network.close(), this.#rivals?.idle()]);
  }
}
