// What the library leaves to its program when it talks to an operator: what members are called, and how things are done
// to them. The library's own wording has ids, options and methods; the server's has names, flags and commands.
import type { ReplicaId } from "../../paxos/terms/ballot.js";

export type Advice =
  | "allowPlaintext"
  | "skipAddressCheck"
  | "setAddress"
  | "createCluster"
  | "joinCluster"
  | "startAlike"
  | "replaceOusted"
  | "restoreSurvivor"
  | "keepState"
  | "acceptReplay"
  | "resetTime";

const adviceFor = (noun: string): Wording["advice"] => ({
  allowPlaintext: "allowPlaintext",
  skipAddressCheck: "skipAddressCheck",
  setAddress: "give it an address",
  createCluster: "use the options id and members",
  joinCluster: "start it with the option join",
  startAlike:
    "the same backup or file in the option restore, or all without one, and with the same members, token and quorums " +
    `(if a ${noun} lacks restore, stop it, add the option, and start it again with the same dataDir)`,
  replaceOusted:
    "call addMember with replaces in that cluster, and start this one with join and another dataDir",
  restoreSurvivor: `save a snapshot of the ${noun} whose data is to count, and start a new cluster with it in the option restore`,
  keepState: `call keepState with the id of the ${noun} whose state is to count, and the others copy it`,
  acceptReplay: `call keepState with the id of the ${noun} whose state is to count`,
  resetTime: "call resetTime",
});

/** One that asks to join without a place in the roster. */
export interface Newcomer {
  readonly name: string | undefined;
  /** Missing if it keeps that of the member which it replaces. */
  readonly address?: string;
  /** The voters that could take the request. */
  readonly voters: readonly {
    readonly peerUrls?: readonly string[];
    readonly clientUrls?: readonly string[];
  }[];
}

export interface Wording {
  /** What a process is called: "replica", "member" or "node". */
  readonly noun: string;
  nameOf(id: ReplicaId): string;
  readonly advice: Readonly<Record<Advice, string>>;
  /** How to replace a member whose disk is lost; without `id`, this one. */
  replace(id?: ReplicaId): string;
  /** The call or command that gives `newcomer` a place. */
  admit(how: "add" | "replace", newcomer: Newcomer): string;
  /** How to take over the data directory of etcd at `path`, as a sentence after another one; may be empty. */
  leaveEtcd(path: string): string;
  /** "A refuses B", where B belongs to another cluster, so that its id means nothing here. */
  refusesStranger(self: ReplicaId, stranger: ReplicaId, isForStranger: boolean): string;
}

/** For programs that embed the library, and call each of their processes a `noun`. */
export const libraryWording = (noun: string): Wording => ({
  noun,
  nameOf: String,
  advice: adviceFor(noun),
  replace: (id) =>
    `call addMember with replaces${id === undefined ? "" : `: ${id}`} on a running ${noun}, ` +
    "and then start the new one with an empty dataDir, and with the options join and address in place of id, members and restore " +
    "(with discover, only start it again with an empty dataDir)",
  admit: (how) => (how === "add" ? "addMember" : "addMember with replaces"),
  leaveEtcd: () => "",
  refusesStranger: (self, stranger) => `${noun} ${self} refuses ${noun} ${stranger}`,
});

export const LIBRARY_WORDING: Wording = libraryWording("replica");
