// The log of one Paxos group of objects, as its member writes to it.
import { sleep } from "../../../base/wait.js";
import type { Replica } from "../../../library/for-products/replicas.js";
import { encodeOperation, MARK } from "../../machine/formats/log.js";
import type { Operation } from "../../machine/operations.js";
import type { LogCommand, LogQuery } from "../../object-machine.js";

export type ObjectReplica = Replica<LogCommand, unknown, LogQuery, unknown>;

export class GroupLog {
  readonly replica: ObjectReplica;
  /** A proposal waits for the holds that are here when it is made. Each leaves the set before it resolves. */
  readonly #holds = new Set<Promise<void>>();

  constructor(replica: ObjectReplica) {
    this.replica = replica;
  }

  propose(operation: Operation): Promise<unknown> {
    const command = encodeOperation(operation);
    if (this.#holds.size === 0) return this.replica.propose(command);
    // Holds that begin later do not count, so that no command waits for longer than one of them lasts.
    return Promise.all(this.#holds).then(() => this.replica.propose(command));
  }

  /** Holds back what this member proposes, for `ms` or until the returned function is called. */
  hold(ms: number): () => void {
    const release = new AbortController();
    const hold: Promise<void> = sleep(this.replica.clock, ms, release.signal).then(() => {
      this.#holds.delete(hold);
    });
    this.#holds.add(hold);
    return () => release.abort();
  }

  /** Resolves when a mark has gone through the log, and all before it is executed here. No hold delays it. */
  async mark(): Promise<void> {
    await this.replica.propose(MARK);
  }
}
