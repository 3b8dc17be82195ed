// The network of a member that uses discovery. It answers inquiries with a card, and connects to members where they
// were found if that is not where the roster has them: when all addresses change at once, nobody could tell the leader.
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { Identity, Network, NetworkHandlers } from "../ports.js";
import { AutoMembership, type KeptReplica } from "./auto-membership.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";

type Addresses = ReadonlyMap<ReplicaId, string>;

export class DiscoveringNetwork implements Network {
  readonly #network: Network;
  readonly #makeUpkeep: (identity: Identity) => AutoMembership;
  #upkeep: AutoMembership | null = null;
  #listed: Addresses = new Map();
  #found: Addresses = new Map();

  constructor(
    network: Network,
    replica: () => KeptReplica,
    settings: DiscoverySettings,
    ports: DiscoveryPorts,
  ) {
    this.#network = network;
    this.#makeUpkeep = (identity) => {
      return new AutoMembership({
        replica: replica(),
        identity,
        settings,
        ports,
        onFound: (found) => this.#find(found),
      });
    };
  }

  async start(identity: Identity, handlers: NetworkHandlers): Promise<void> {
    const upkeep = this.#makeUpkeep(identity);
    this.#upkeep = upkeep;
    await this.#network.start(identity, {
      wording: handlers.wording,
      caller: (to) => handlers.caller?.(to),
      onHello: (hello) => handlers.onHello?.(hello),
      refusal: (peer) => handlers.refusal(peer),
      admits: (replica) => handlers.admits(replica),
      onLinkUp: (peer) => handlers.onLinkUp(peer),
      onLinkDown: (peer) => handlers.onLinkDown(peer),
      onCarrying: (peer) => handlers.onCarrying(peer),
      onMessage: (from, message) => handlers.onMessage(from, message),
      onFault: (fault) => handlers.onFault(fault),
      onInquiry: (inquiry) => upkeep.answer(inquiry, handlers.onInquiry(inquiry)),
    });
    upkeep.begin();
  }

  send(to: readonly ReplicaId[], message: PeerMessage): void {
    this.#network.send(to, message);
  }

  /** What the roster has learned of a member is newer than where it was found. */
  setPeers(peers: Addresses): void {
    this.#found = new Map([...this.#found].filter(([id]) => peers.get(id) === this.#listed.get(id)));
    this.#listed = peers;
    this.#connect();
  }

  #find(found: Addresses): void {
    if (String([...found]) === String([...this.#found])) return;
    this.#found = found;
    this.#connect();
  }

  #connect(): void {
    const taken = [...this.#found.values()];
    const listed = [...this.#listed].filter(([, address]) => !taken.includes(address));
    this.#network.setPeers(new Map([...listed, ...this.#found]));
  }

  close(): Promise<void> {
    this.#upkeep?.stop();
    return this.#network.close();
  }
}
