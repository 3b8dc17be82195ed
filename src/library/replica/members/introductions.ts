// What members have said about themselves to this leader, until it is in the roster. At the first start of a cluster
// all of them introduce themselves at once, and one value for all is enough unless they serve clients.

import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import type { Member, Roster } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { completed } from "./member-status.js";
import { nameHolder, nameTakenText } from "./names.js";
import type { Introduction } from "./requests.js";

/** How long to wait for the others. */
const TOGETHER_MS = 200;

export class Introductions {
  readonly #settings: readonly ClusterMember[];
  readonly #shared: readonly ClusterMember[];
  readonly #pending = new Map<ReplicaId, Introduction>();
  /** When to save them. */
  dueAt = Number.POSITIVE_INFINITY;

  /** `areShared`: whether all members were given these settings, so that what they say is no news. */
  constructor(settings: readonly ClusterMember[], areShared: boolean) {
    this.#settings = settings;
    this.#shared = areShared ? settings : [];
  }

  /** Why the member cannot have the name that it gives; null if it can. The first one to ask for a name gets it. */
  refusal(roster: Roster, { id, name }: Introduction): string | null {
    const members = this.after(roster).members.map((member) => completed(member, this.#settings));
    const member = members.find((other) => other.id === id);
    const holder = member && nameHolder(members, name, member);
    return holder === undefined ? null : nameTakenText(holder);
  }

  /** Whether everybody knows this already, or can never be told. */
  hear(roster: Roster, introduction: Introduction, now: number): boolean {
    const member = roster.members.find(({ id }) => id === introduction.id);
    if (member === undefined) return false;
    if (!this.#isNews(member, introduction)) {
      // It may have said something else in an earlier run.
      if (member.diskId === introduction.diskId) this.#pending.delete(introduction.id);
      return true;
    }
    if (this.#pending.size === 0) this.dueAt = now + TOGETHER_MS;
    this.#pending.set(introduction.id, introduction);
    // A server is not ready until its URLs are saved.
    if (introduction.clientUrls?.length) this.dueAt = now;
    return false;
  }

  /** The roster with everything that is new; the same object if nothing is. */
  after(roster: Roster): Roster {
    const isNew = (member: Member) => {
      const introduction = this.#pending.get(member.id);
      return introduction !== undefined && this.#isNews(member, introduction);
    };
    if (!roster.members.some(isNew)) return roster;
    const members = roster.members.map((member) => {
      const known = completed(member, this.#settings);
      return isNew(member) ? { ...known, ...this.#pending.get(member.id) } : known;
    });
    return { ...roster, members };
  }

  forget(): void {
    this.#pending.clear();
    this.dueAt = Number.POSITIVE_INFINITY;
  }

  #isNews(member: Member, introduction: Introduction): boolean {
    const known = completed(member, this.#shared);
    // The id belongs to the first disk.
    if (known.diskId !== undefined && known.diskId !== introduction.diskId) return false;
    const told = Object.entries(introduction) as [keyof Introduction, unknown][];
    return told.some(([key, value]) => value !== undefined && String(known[key]) !== String(value));
  }
}
