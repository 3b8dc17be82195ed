// Operators know a member as `member list` shows it: by name, or by etcd's id until it has one.
import type { FaultCode } from "../../library/for-products/errors.js";
import { memberIdOf } from "../etcd/calls/member-id.js";
import type { Names } from "../wording.js";

interface Listed {
  readonly id: number;
  readonly name?: string;
}

export interface NamedCluster {
  readonly options: { readonly id: number; readonly cluster: { readonly members: readonly Listed[] } };
  members(): readonly Listed[];
  readonly clusterId: string;
}

/** What the replica adds to a line of its log. */
export interface ReplicaFields {
  readonly replica?: number;
  readonly leader?: number;
  readonly peer?: number;
  readonly members?: readonly number[];
  readonly code?: FaultCode;
}

export class MemberNames implements Names {
  readonly own: string;
  readonly #cluster: () => NamedCluster;
  /** Also those of members that are gone. */
  readonly #names = new Map<number, string>();

  constructor(own: string, cluster: () => NamedCluster) {
    this.own = own;
    this.#cluster = cluster;
  }

  /** The same fields without the replica's ids, which mean nothing to an operator. */
  fields({ replica: _, members: __, leader, peer, ...rest }: ReplicaFields): object {
    return {
      ...(leader ? { leader: this.nameOf(leader), leaderId: this.idOf(leader) } : {}),
      ...(peer ? { peer: this.nameOf(peer), peerId: this.idOf(peer) } : {}),
      ...rest,
    };
  }

  /** As `member list` prints it. */
  idOf(id: number): string {
    return memberIdOf(this.#cluster().clusterId, id).toString(16);
  }

  /** By the time someone runs the command, a replacement may have the name of another member. */
  handleOf(id: number): string {
    return id === this.#cluster().options.id ? this.own : this.idOf(id);
  }

  nameOf(id: number): string {
    const cluster = this.#cluster();
    const names = this.#names;
    const members = cluster.members();
    // The settings know members that a roster which is behind does not have yet.
    for (const one of cluster.options.cluster.members)
      if (one.name && !names.has(one.id)) names.set(one.id, one.name);
    for (const one of members) if (one.name) names.set(one.id, one.name);
    if (id === cluster.options.id) return this.own;
    const name = names.get(id);
    if (name === undefined) return this.idOf(id);
    // A replacement usually takes over the name.
    const isShared = name === this.own || members.some((one) => one.id !== id && one.name === name);
    return isShared ? `${name} [${this.idOf(id)}]` : name;
  }
}
