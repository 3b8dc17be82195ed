// An operator who repairs a cluster by the manual: every member that is gone for good is replaced, in one of the ways
// that people use. Each request must succeed, and each change must end.

import type { MemberStatus } from "../../../src/library/replica/members/member-status.js";
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Dice } from "../../dice.js";
import { stopRemoved } from "../faults/member-changes.js";
import type { KvReplica } from "../world/host.js";
import type { HealedCore } from "./healed-core.js";

/** For an election, a request, or a change of the members. It is less than the timeout of a step at the leader. */
const PATIENCE_MS = 8000;
const WAYS = ["replace", "remove, add", "add, remove", "replace twice", "replace a new voter"] as const;

export class Operator {
  readonly #core: HealedCore;
  readonly #random: Dice;
  /** A member that is down, but will be back; 0: none. */
  away: ReplicaId;

  constructor(core: HealedCore, random: Dice) {
    this.#core = core;
    this.#random = random;
    this.away = 0;
    core.world.changesMembers = true;
  }

  /** As the leader knows them; none if there is no leader. */
  get members(): readonly MemberStatus[] {
    return this.#core.leader?.replica?.members() ?? [];
  }

  /** The machine of `id` is gone for good. */
  destroy(id: ReplicaId): void {
    const host = this.#core.world.host(id);
    host.kill();
    host.isLost = true;
    this.regroup();
  }

  /** The core consists of all members that are neither gone nor away. */
  regroup(): void {
    const core = this.#core;
    core.ids = core.world.ids.filter((id) => !this.#isGone(id) && id !== this.away);
    core.world.healNetwork(core.ids);
    core.forgetOthers();
  }

  #isGone(id: ReplicaId): boolean {
    return this.#core.world.hosts.get(id)?.isLost !== false;
  }

  /** Returns whether the cluster has no missing member in the end, and no change in progress. */
  async repair(): Promise<boolean> {
    const core = this.#core;
    while (await this.#until("a leader", (members) => members.length > 0)) {
      const { members } = this;
      const successorOf = (old: ReplicaId) =>
        members.find(({ replaces, goal }) => replaces === old && goal !== "gone");
      const missing = members.find(({ id, goal }) => this.#isGone(id) && goal !== "gone" && !successorOf(id));
      const learners = members.filter(
        ({ goal, replaces }) => goal === "learner" && members.some(({ id }) => id === replaces),
      );
      const held = learners.find(({ replaces }) => this.#isGone(replaces!)) ?? learners[0];
      if (missing !== undefined) await this.#mend(missing);
      else if (held !== undefined) await this.#promote(held);
      else return this.settle();
    }
    return !core.isOver;
  }

  /** Waits until every change has ended. */
  async settle(): Promise<boolean> {
    const isOpen = ({ id, goal, isVoter }: MemberStatus) =>
      this.#isGone(id) || goal === "gone" || (goal === "voter" && !isVoter);
    await this.#until("the end of all changes", (members) => members.length > 0 && !members.some(isOpen));
    stopRemoved(this.#core.world);
    this.regroup();
    return !this.#core.isOver;
  }

  async #promote({ id, replaces }: MemberStatus): Promise<void> {
    // Replacing a running member may be refused while a missing one is still being replaced.
    const isMissing = (member: MemberStatus): boolean => member.isVoter && this.#isGone(member.id);
    if (!this.#isGone(replaces!))
      await this.#until("no missing voter", (members) => members.length > 0 && !members.some(isMissing));
    await this.#core.levelAgain(`learner ${id}`, PATIENCE_MS);
    await this.ask(`promote ${id}`, (replica) => replica.promoteMember(id));
  }

  async #mend({ id, isVoter, isWitness, replaces }: MemberStatus): Promise<void> {
    const remove = () => this.ask(`remove ${id}`, (replica) => replica.removeMember(id));
    if (!isVoter) {
      // Replacing a running member repairs nothing, and may be refused while others are missing.
      await (replaces !== undefined && this.#isGone(replaces) ? this.add(id) : remove());
      return;
    }
    // Only a replacement makes a witness.
    const ways = WAYS.filter((way) => !isWitness || way.startsWith("replace"));
    const way = this.#random.choose("repair", ways);
    this.#core.world.reach(`repair: ${way}`);
    if (way === "remove, add") await remove();
    const added = await this.add(way.startsWith("replace") ? id : undefined, way !== "replace twice");
    if (way === "replace twice" || added === 0) return;
    const { ghost } = this.#core.world;
    await this.#until(`a vote for ${added}`, () =>
      ghost.memberships.newest.membership.voters.includes(added),
    );
    if (way === "add, remove") await remove();
    // The next round finds it missing. Its change may not be settled, or not even apply yet.
    if (way === "replace a new voter") this.destroy(added);
  }

  /** Returns the id of the new member, or 0. */
  async add(replaces: ReplicaId | undefined, starts = true): Promise<ReplicaId> {
    const { world } = this.#core;
    const address = `repaired:${this.#random.below(1_000_000)}`;
    const what = replaces === undefined ? "add" : `replace ${replaces}`;
    const added = await this.ask(what, (replica) => replica.addMember({ address, replaces }));
    if (added === undefined) return 0;
    world.provide(added.id);
    if (starts) world.join(added.id, added.isWitness === true);
    this.regroup();
    return added.id;
  }

  /** Sends a request to a voter that stays. Returns undefined if the run is over. */
  async ask<T>(what: string, request: (replica: KvReplica) => Promise<T>): Promise<T | undefined> {
    const core = this.#core;
    if (!(await this.#until("a leader", (members) => members.length > 0))) return undefined;
    const { members } = this;
    const staying = core.holders.filter(({ id, replica }) => {
      // If most states have rotted alike, a new member that executes the log correctly is fenced until it has theirs.
      if (replica?.status().isFenced === true) return false;
      const isReplaced = members.some(({ replaces }) => replaces === id);
      return !isReplaced && members.some((member) => member.id === id && member.goal !== "gone");
    });
    const host = staying[this.#random.below(staying.length)] ?? core.leader!;
    core.world.tell(0, `the operator asks ${host.id}: ${what}`);
    let result: T | undefined;
    let told: string | null = null;
    const answer = request(host.replica!).then((value) => {
      result = value;
    });
    core.world.outstanding += 1;
    core.follow(host, answer, (error) => {
      told = error;
    });
    await this.#until(`an answer to "${what}"`, () => told !== null);
    core.world.outstanding -= 1;
    if (told !== "") core.fail(`${what}: ${told}; ${core.levels}`);
    return core.isOver ? undefined : result;
  }

  #until(what: string, isDone: (members: readonly MemberStatus[]) => boolean): Promise<boolean> {
    const core = this.#core;
    const shown = () =>
      this.members.map(({ id, goal, isVoter }) => `${id} ${goal}${isVoter ? ", votes" : ""}`);
    const unmet = () => `the operator waits in vain for ${what}: ${shown().join("; ")}; ${core.levels}`;
    return core.demand(core.world.queue.now + PATIENCE_MS, () => isDone(this.members), unmet);
  }
}
