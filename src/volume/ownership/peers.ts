// The other supervisors, as one of them reaches them through its replica. Questions and answers are JSON. They travel
// between releases, so their meaning must stay, and a question of an unknown kind gets null.
import { allKnow, type SINCE } from "../../base/protocol-versions.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { ReplicatedDatabase } from "../../database/index.js";
import type { SupervisorCalls } from "../../database/program/supervisor-api.js";
import type { CommandReport } from "../../library/for-products/admin.js";
import { nullIfBusy } from "../../library/for-products/errors.js";

export interface Answers {
  /** What it knows of the owner (M7). */
  readonly watch: "isOwner" | "hasHeard" | "missesOwner";
  readonly report: CommandReport;
  /** Whether it would take the volume now, if that were released to it. */
  readonly canOwn: boolean;
  /** The time since a term last failed there, or null if none has. Only a member that can take over answers (M8). */
  readonly lastFailure: { readonly ageMs: number | null };
  /** The keys of the ports at which its command listens. */
  readonly commandPorts: readonly string[];
  /** It is to release the volume to `successor`. False if it is not the owner. */
  readonly leave: boolean;
  /** It is to stop or start the command (M22). False if it is not the owner. */
  readonly setStopped: boolean;
  /** It is about to be removed, or no longer, since that has failed. */
  readonly beRemoved: true;
  /** The asker's term has ended, so it is to look at the tenure now. */
  readonly termEnded: true;
}

export type Question =
  | { readonly kind: "watch" }
  | { readonly kind: "report" }
  | { readonly kind: "termEnded" }
  | { readonly kind: "lastFailure" }
  | { readonly kind: "commandPorts" }
  /** `isUnasked`: no operator has chosen it. */
  | { readonly kind: "canOwn"; readonly isUnasked?: boolean }
  | { readonly kind: "leave"; readonly successor: number }
  | { readonly kind: "setStopped"; readonly isStopped: boolean }
  | { readonly kind: "beRemoved"; readonly isOn: boolean };

const QUIET_LINK_MS = 5000;

export type PeerDatabase = Pick<ReplicatedDatabase, "status" | "members" | "catchUp"> & SupervisorCalls;

/** Make it when the replica is ready or has a link, because discovery gives it its id only then. */
export class Peers {
  readonly #database: PeerDatabase;
  readonly self: number;
  /** What the replica was told last, or null. */
  #canOwn: boolean | null = null;

  constructor(database: PeerDatabase) {
    this.#database = database;
    this.self = database.status().id;
  }

  get clusterId(): string {
    return this.#database.status().clusterId;
  }

  /** Tells the cluster whether it can count on this machine to own the volume. */
  reportFitness(canOwn: boolean): void {
    if (canOwn !== this.#canOwn) this.#database.setCanTakeOver(canOwn);
    this.#canOwn = canOwn;
  }

  members(): ReturnType<PeerDatabase["members"]> {
    return this.#database.members();
  }

  isConnected(member: number): boolean {
    return this.#database.status().connected.includes(member);
  }

  /** The time since a slow message to or from that member has last made progress. It is infinite if none has. */
  msSinceCarrying(member: number): Promise<number> {
    return this.#database.msSinceCarrying(member);
  }

  /** Whether the link to that member has lately been busy with a slow message. */
  async isLinkBusy(member: number): Promise<boolean> {
    return (await this.msSinceCarrying(member)) <= QUIET_LINK_MS;
  }

  /** Whether every member has a release with this feature, and can no longer go back (V7). */
  async allKnow(feature: keyof typeof SINCE): Promise<boolean> {
    return allKnow({ version: await this.#database.rosterVersion() }, feature);
  }

  /** Resolves with null if that member's supervisor does not answer. */
  async ask<Asked extends Question>(member: number, question: Asked): Promise<Answers[Asked["kind"]] | null> {
    const answer = await this.#database.askSupervisor(member, encodeUtf8(JSON.stringify(question)));
    return answer && JSON.parse(decodeUtf8(answer) ?? "null");
  }

  answerWith(answer: (question: Question) => Answers[keyof Answers] | null): void {
    this.#database.answerSupervisors((question) =>
      encodeUtf8(JSON.stringify(answer(JSON.parse(decodeUtf8(question) ?? "")))),
    );
  }

  /** Resolves with whether this replica now has all that was committed before the call. */
  async catchUp(): Promise<boolean> {
    return (await this.#database.catchUp().catch(nullIfBusy)) !== null;
  }

  /** Whether this replica could lead, but another one does. */
  get isFollower(): boolean {
    const { leader } = this.#database.status();
    return (
      leader !== 0 &&
      leader !== this.self &&
      this.members().some(({ id, isVoter }) => id === this.self && isVoter)
    );
  }

  /** It is 0 if none is known. */
  get leader(): number {
    return this.#database.status().leader;
  }

  /** Resolves with whether that member has taken the leadership. */
  async moveLeader(to: number): Promise<boolean> {
    return (await this.#database.agent.moveLeader(to).catch(nullIfBusy)) !== null;
  }
}
