// An operator who changes the members of a cluster with pages while it serves. A request that gets no answer is made
// again, and each change must end. With discovery, a new machine only has to be started.
import assert from "node:assert/strict";
import type { PageReplica } from "../../src/database/replica/pages/machine.js";
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { MemberError } from "../../src/library/replica/members/member-error.js";
import type { MemberStatus } from "../../src/library/replica/members/member-status.js";
import type { DatabaseCluster } from "./world/cluster.js";
import type { DatabaseMachine } from "./world/machine.js";

const TIMEOUT_MS = 60_000;
const POLL_MS = 100;

export class Operator {
  readonly #world: DatabaseCluster;

  constructor(world: DatabaseCluster) {
    this.#world = world;
  }

  /** The id of the member that a machine runs. Call this before another machine gets its name. */
  async memberOf({ name }: DatabaseMachine): Promise<number> {
    const isIt = (member: MemberStatus): boolean => member.name === name;
    const members = await this.#until(`${name} is no member`, (listed) => listed.filter(isIt).length === 1);
    return members.find(isIt)!.id;
  }

  /** Makes a machine with an empty disk a member, and starts it. `replaces` is the id of a member. */
  async add(machine: DatabaseMachine, replaces?: number): Promise<void> {
    const { name, address } = machine;
    if (!this.#world.site.settings.discovers) {
      const isIt = (member: MemberStatus): boolean => member.name === name && member.id !== replaces;
      const members = await this.#until(
        `${name} is not added`,
        (listed) => listed.some(isIt),
        (leader) => leader.addMember({ name, address, replaces }),
      );
      machine.isWitness = members.find(isIt)!.isWitness === true;
      machine.joins = true;
    }
    machine.start();
  }

  async untilVoter({ name }: DatabaseMachine, replaces?: number): Promise<void> {
    await this.#until(`${name} gets no vote`, (listed) =>
      listed.some((member) => member.name === name && member.id !== replaces && member.isVoter),
    );
  }

  async remove(id: number): Promise<void> {
    await this.#until(
      `the removal of replica ${id} does not begin`,
      (listed) => listed.every((member) => member.id !== id || member.goal === "gone"),
      (leader) => leader.removeMember(id),
    );
  }

  async untilGone(id: number): Promise<void> {
    await this.#until(`replica ${id} stays a member`, (listed) => listed.every((member) => member.id !== id));
  }

  /** Resolves with the members as the leader lists them. */
  async #until(
    otherwise: string,
    isDone: (members: readonly MemberStatus[]) => boolean,
    request?: (leader: PageReplica) => Promise<unknown>,
  ): Promise<readonly MemberStatus[]> {
    const world = this.#world;
    let refusal = "none";
    for (const end = world.time.now() + TIMEOUT_MS; world.time.now() < end; await world.sleep(POLL_MS)) {
      if (world.leader === 0) continue;
      const { replica, ended } = world.life(world.leader);
      if (isDone(replica.members())) return replica.members();
      await Promise.race([ended, request?.(replica)]).catch((error: Error) => {
        refusal = error.message;
        if (!isBusy(error) && !(error instanceof MemberError)) throw error;
      });
    }
    assert.fail(`changesMembers: ${otherwise}; the last refusal: ${refusal}`);
  }
}
