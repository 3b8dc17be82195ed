// The operator who changes the members through the API. It looks at the list again and again, and does what is missing,
// because under faults any call may fail or have its effect unnoticed.

import { memberIdOf } from "../../src/server/etcd/calls/member-id.js";
import type { Machine } from "../world/machine.js";
import type { Site } from "../world/site.js";
import { CLUSTER, type Client, ifRefused } from "./clients/client.js";

const LOOK_MS = 300;

export class Operator {
  readonly #site: Site;
  readonly #root: Client;
  /** Machines that must not start until they have a place, with the replica that each replaces; 0: none. */
  readonly waiting = new Map<Machine, number>();
  /** The names of members whose machines are gone for good. */
  readonly gone = new Set<string>();
  /** The machine that is being removed, with the id that it had when that was decided. */
  leaving: { readonly machine: Machine; readonly ID: bigint } | null = null;

  constructor(site: Site, root: Client) {
    this.#site = site;
    this.#root = root;
    this.#run().catch(site.log.fail);
  }

  /** For listed clusters. */
  admit(machine: Machine, replaces = 0): void {
    machine.joins = true;
    this.waiting.set(machine, replaces);
  }

  remove(machine: Machine): void {
    this.leaving = { machine, ID: this.#idOf(machine.process!.identity!.replica) };
  }

  #idOf(replica: number): bigint {
    return memberIdOf(this.#site.clusterId!, replica);
  }

  async #run(): Promise<void> {
    const site = this.#site;
    for (;;) {
      await site.log.sleep(LOOK_MS);
      const hasLearner =
        !site.settings.discovers && site.machines.some(({ member }) => member?.replica.isLearner);
      if (this.waiting.size + this.gone.size > 0 || this.leaving !== null || hasLearner)
        await this.#look().catch(ifRefused);
    }
  }

  async #look(): Promise<void> {
    const site = this.#site;
    const root = this.#root;
    const { members } = await root.call(CLUSTER.memberList, { linearizable: true });
    for (const name of this.gone) {
      const ID = members.find((member) => member.name === name)?.ID;
      if (ID === undefined) this.gone.delete(name);
      else await root.call(CLUSTER.memberRemove, { ID });
    }
    if (this.leaving !== null) {
      const { machine, ID } = this.leaving;
      if (members.some((member) => member.ID === ID))
        await root.call(CLUSTER.memberRemove, { ID }).catch(ifRefused);
      else this.retire(machine);
    }
    for (const [machine, former] of this.waiting) {
      const url = `http://${machine.address}`;
      const replaces = this.#idOf(former);
      if (members.some(({ ID, peerURLs }) => ID !== replaces && peerURLs.includes(url))) {
        if (former !== 0) site.log.reach("an operator replaces a member");
        this.waiting.delete(machine);
        machine.start();
      } else {
        const isLearner = former === 0 && site.dice.chance(0.6);
        await root
          .call(CLUSTER.memberAdd, { peerURLs: [url], name: machine.name, replaces, isLearner })
          .catch(ifRefused);
      }
    }
    for (const { ID } of site.settings.discovers
      ? []
      : members.filter(({ isLearner, name }) => isLearner && name !== "")) {
      await root.call(CLUSTER.memberPromote, { ID });
      site.log.reach("an operator promotes a learner");
    }
  }

  /** The machine is no member any more, and is switched off. */
  retire(machine: Machine): void {
    const site = this.#site;
    if (this.leaving?.machine !== machine) return;
    this.leaving = null;
    machine.stop(false);
    site.disconnect(machine);
    site.log.reach("an operator removes a member");
  }
}
