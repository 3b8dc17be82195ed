// One Paxos group of objects, as its member sees it: the parts that take commands to its log, and its reads.

import { PREVIOUS_VERSION, RELEASES } from "../../base/protocol-versions.js";
import { isBusy, Unavailable } from "../../library/for-products/errors.js";
import { type ReadOptions, WitnessMachine, waitUntil } from "../../library/for-products/replicas.js";
import { type Entries, isInForce, withoutType } from "../machine/catalog.js";
import { describeId } from "../machine/ids.js";
import { ObjectFailed } from "../machine/object-failed.js";
import type { Objects } from "../machine/objects.js";
import { isInUse, typeInUse } from "../machine/run/purging.js";
import { ProgramBehind } from "../machine/shapes.js";
import type { ForgetType, RemoteTask } from "../machine/tasks.js";
import { UsedTooLate } from "../machine/used-too-late.js";
import type { LogQuery } from "../object-machine.js";
import { Forwarder } from "./calls/forwarder.js";
import { GroupLog, type ObjectReplica } from "./calls/group-log.js";
import { answerForwardedQueries, forwardQuery } from "./deploys/forwarded-queries.js";
import type { Pace } from "./leader/pace.js";
import { Runner } from "./leader/runner.js";

/** A mistake in a program can make a million objects fail. */
const REPORT_PAUSE_MS = 1000;

export function notInForce(type: string, command: string, cause: unknown): Unavailable {
  return new Unavailable(
    `the command ${command} of ${type} is not in force yet: for that, all nodes must be running, with the same objects`,
    { cause },
  );
}

/** The error while a group takes no commands (V8). `why` is what its replica explains, if anything. */
export function releasesUnknown(why = ""): Unavailable {
  return new Unavailable(
    `not all nodes are known to run Synod ${RELEASES.get(PREVIOUS_VERSION)} or later${why || ": the alarms in status() name those that are missing"}`,
  );
}

export class Group {
  readonly replica: ObjectReplica;
  readonly objects: Objects;
  readonly log: GroupLog;
  readonly runner: Runner;
  readonly forwarder: Forwarder;
  /** This node has reported this many refused messages. Each may have left a dead letter. */
  refusedMessages = 0;
  /** Why this program's migrations must not come into force here; null if they may. Only a shard replaces it. */
  conflictWithShards = (): string | null => null;
  /** Each kind of failure was last reported at this time. */
  readonly #reportedAt = new Map<string, number>();

  constructor(replica: ObjectReplica, objects: Objects, pace: Pace | null = null) {
    this.replica = replica;
    this.objects = objects;
    this.log = new GroupLog(replica);
    objects.onMissedWrite = (id) => {
      if (this.#isTimeToReport("missed write"))
        replica.report(
          `${describeId(id)} differs here from the leader's copy, so its last change is missing here`,
        );
    };
    objects.onLateUse = (id, what) => {
      if (!this.#isTimeToReport(`late use: ${what}`)) return;
      const error = new UsedTooLate(id, what);
      replica.report(error.message, error);
    };
    answerForwardedQueries(replica, objects);
    this.runner = new Runner(this.log, objects, (failure) => this.report(failure), pace);
    this.forwarder = new Forwarder(replica, this.runner, objects.place.shards === 1);
  }

  get isWitness(): boolean {
    return this.replica.hasMachine && this.replica.machine instanceof WitnessMachine;
  }

  get witnessRefusal(): Unavailable {
    return new WitnessMachine().refusal;
  }

  /** Waits up to `ms` for this program to come into force, so that it is if all nodes were restarted together. */
  untilOwnInForce(ms: number): Promise<void> {
    const { replica, objects } = this;
    return waitUntil(replica, () => objects.isOwnInForce || this.isWitness, { at: replica.clock.now() + ms });
  }

  isInForce(type: string, command: string): boolean {
    return isInForce(this.objects.catalog, type, command);
  }

  /** One attempt. Rejects with `OutcomeUnknown`, or else it has had no effect. */
  async attempt(task: RemoteTask | ForgetType): Promise<unknown> {
    if (this.isWitness) throw this.witnessRefusal;
    if (!this.replica.takesCommands) throw releasesUnknown(this.replica.explain());
    if (task.kind === "forgetType") return this.#forgetType(task.type);
    return new Promise((resolve, reject) => this.forwarder.attempt(task, { resolve, reject }));
  }

  async #forgetType(type: string): Promise<void> {
    const { replica, objects } = this;
    await replica.catchUp();
    while (objects.catalog.entries.has(type)) {
      if (isInUse(objects, type)) throw typeInUse(type);
      await this.amend(withoutType(objects.catalog.entries, type));
    }
  }

  /** Replaces the entries of the present catalog. Resolves with false if that has changed meanwhile. */
  async amend(entries: Entries): Promise<boolean> {
    const amendment = { revision: this.objects.catalogRevision, entries };
    return (await this.log.propose({ kind: "amend", amendment })) === true;
  }

  async read<Answer>(query: LogQuery, options?: ReadOptions): Promise<Answer> {
    try {
      return (await this.replica.read(query, options)) as Answer;
    } catch (error) {
      if (error instanceof ProgramBehind && "answer" in query && this.objects.knowsSafeDeploys)
        return (await forwardQuery(this.replica, query.answer, options?.signal)) as Answer;
      if (error instanceof ObjectFailed) this.report(error);
      throw error;
    }
  }

  /** What `read` finds in the state here, for a status. Null while that cannot be read. */
  look<Found>(read: (objects: Objects) => Found): Found | null {
    const { replica, objects } = this;
    if (!replica.isReadable || objects.openStore === null) return null;
    try {
      return replica.withState(() => read(objects));
    } catch (error) {
      // The replica has found its state damaged, and has reported that.
      if (isBusy(error)) return null;
      throw error;
    }
  }

  report(failure: ObjectFailed): void {
    if (failure.code === "MESSAGE_REFUSED") this.refusedMessages += 1;
    // Nothing retries a refused message, so it is not reported again.
    if (failure.code === "MESSAGE_REFUSED" || this.#isTimeToReport(`${failure.code} ${failure.type}`))
      this.replica.report(failure.message, failure);
  }

  #isTimeToReport(kind: string): boolean {
    const now = this.replica.clock.now();
    if (now - (this.#reportedAt.get(kind) ?? Number.NEGATIVE_INFINITY) < REPORT_PAUSE_MS) return false;
    this.#reportedAt.set(kind, now);
    return true;
  }
}
