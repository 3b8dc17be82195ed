// An operator who changes the members of a cluster with pages while it serves. A request that gets no answer is made
// again, and each change must end.
import assert from "node:assert/strict";
import type { PageReplica } from "../../src/database/replica/pages/machine.js";
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { MemberError } from "../../src/library/replica/members/member-error.js";
import type { MemberStatus } from "../../src/library/replica/members/member-status.js";
import { addressOf, type PageCluster } from "../../test/support/page-cluster.js";

const TIMEOUT_MS = 60_000;
const POLL_MS = 100;

export class Operator {
  readonly #world: PageCluster;
  #lastId: number;

  constructor(world: PageCluster) {
    this.#world = world;
    this.#lastId = world.ids.length;
  }

  /** Adds a member, starts it with an empty disk, and resolves with its id. */
  async add(replaces?: number): Promise<number> {
    this.#lastId += 1;
    const id = this.#lastId;
    const members = await this.#until(
      `replica ${id} is not added`,
      (listed) => listed.some((member) => member.id === id),
      (leader) => leader.addMember({ address: addressOf(id), replaces }),
    );
    this.#world.join(id, members.find((member) => member.id === id)!.isWitness === true);
    return id;
  }

  async untilVoter(id: number): Promise<void> {
    await this.#until(`replica ${id} gets no vote`, (listed) =>
      listed.some((member) => member.id === id && member.isVoter),
    );
  }

  async remove(id: number): Promise<void> {
    await this.#until(
      `the removal of replica ${id} does not begin`,
      (listed) => listed.every((member) => member.id !== id || member.goal === "gone"),
      (leader) => leader.removeMember(id),
    );
  }

  /** Then its machine is switched off. */
  async untilGone(id: number): Promise<void> {
    await this.#until(`replica ${id} stays a member`, (listed) => listed.every((member) => member.id !== id));
    this.#world.retire(id);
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
