// The log of one Paxos group of objects, as its member writes to it.
import type { CancelSignal } from "../../../base/cancel.js";
import { SINCE } from "../../../base/protocol-versions.js";
import { sleep } from "../../../base/wait.js";
import type { Replica } from "../../../library/replica/replica.js";
import { type LogCommand, logCommandOf } from "../../machine/log-format.js";
import type { LogQuery } from "../../machine/object-machine.js";
import type { Objects } from "../../machine/objects.js";
import { MARK, type Operation } from "../../machine/operations.js";

export type ObjectReplica = Replica<LogCommand, unknown, LogQuery, unknown>;

/** What the log gets for a command of the program. */
export type LogForm =
  | "outcomes"
  /** A member runs Synod 0.4.0, or did until a moment ago. */
  | "calls"
  /** The members have not told each other their releases yet, as when the cluster has just been founded. */
  | "undecided";

export class GroupLog {
  readonly replica: ObjectReplica;
  readonly #objects: Objects;
  /** Each resolves when its hold ends. */
  readonly #holds = new Set<Promise<void>>();

  constructor(replica: ObjectReplica, objects: Objects) {
    this.replica = replica;
    this.#objects = objects;
  }

  /** Calls are never logged on a guess, because a program for this release need not be deterministic (O3). */
  get form(): LogForm {
    const version = this.replica.roster?.version ?? 0;
    if (version >= SINCE.outcomes || this.#objects.lastBatch !== null) return "outcomes";
    return version >= SINCE.objects ? "calls" : "undecided";
  }

  propose(operation: Operation, signal?: CancelSignal): Promise<unknown> {
    const command = logCommandOf(operation);
    if (this.#holds.size === 0) return this.replica.propose(command, { signal });
    // Holds that begin later do not count, so that no command waits for longer than one of them lasts.
    return Promise.all(this.#holds).then(() => this.replica.propose(command, { signal }));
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
    await this.replica.propose(logCommandOf(MARK));
  }
}
