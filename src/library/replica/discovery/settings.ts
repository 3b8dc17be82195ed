// What discovery is given: the settings that all members share, and its ports to the world.

import type { QuorumRule } from "../../../paxos/terms/quorum-sizes.js";
import type { Words } from "../../faults/sentence.js";
import type { Answer, Inquiry } from "../../wire/newcomer.js";
import type { Clock } from "../ports.js";
import type { Ask } from "../startup/paced-asking.js";

export interface DiscoverySettings {
  readonly token: string;
  /** How many members form a new cluster. */
  readonly size: number;
  /** As in `PlacementOptions`. */
  readonly shards?: number | undefined;
  /** For a new cluster, like the name of its witness. */
  readonly quorum: QuorumRule;
  readonly witness: string | undefined;
  /** After this time, a member that stays away is removed if the cluster keeps its size. Infinity: never. */
  readonly replaceAfterMs: number;
  /** Undefined: the one in the data directory, or else `hostName`. */
  readonly name: string | undefined;
  readonly hostName: string;
  /** For messages. Empty if the program has storage of its own. */
  readonly dataDir: string;
  readonly peerUrls: readonly string[] | undefined;
}

export interface PortHandlers {
  onInquiry(inquiry: Inquiry): Answer;
  /** A member of a cluster, which has this address, has tried to connect. */
  onCaller(address: string): void;
}

export interface DiscoveryPorts {
  readonly clock: Clock;
  /** At which the others reach this member. */
  ownAddress(): Promise<string>;
  /** The addresses for which the settings stand now. A name without addresses stands for itself. Never rejects. */
  lookUp(): Promise<readonly string[]>;
  /** Never rejects. */
  readonly ask: Ask;
  /** Opens the peer port for a member that has no place yet. Resolves with the function that closes it. */
  listen(handlers: PortHandlers): Promise<() => Promise<void>>;
  /** Tells the operator why this member waits, or of a problem. */
  report(text: Words): void;
}
