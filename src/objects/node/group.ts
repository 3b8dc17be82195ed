// One Paxos group of objects, as its member sees it: the way from a call to the log, with the steps that may have to
// come first. A command waits until it is in the catalog, and an outdated object is migrated.

import { type CancelSignal, untilCanceled } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import { waitUntil } from "../../library/api/waiting.js";
import type { ReadOptions } from "../../library/replica/calls/call-options.js";
import { CommandRefused, OutcomeUnknown, Unavailable } from "../../library/replica/calls/errors.js";
import type { Replica } from "../../library/replica/replica.js";
import { isInForce } from "../machine/catalog.js";
import { describeId } from "../machine/ids.js";
import { type LogCommand, logCommandOf } from "../machine/log-format.js";
import { ObjectFailed } from "../machine/object-failed.js";
import type { LogQuery } from "../machine/object-machine.js";
import { type Objects, Outdated } from "../machine/objects.js";
import { type Call, MARK, type Migrated, type Operation } from "../machine/operations.js";

export type ObjectReplica = Replica<LogCommand, unknown, LogQuery, unknown>;

/** A mistake in a program can make a million objects fail. */
const REPORT_PAUSE_MS = 1000;

export function notInForce(type: string, command: string, cause: unknown): Unavailable {
  return new Unavailable(
    `the command ${command} of ${type} is not in force yet: for that, all nodes must be running, with the same objects`,
    { cause },
  );
}

export class Group {
  readonly replica: ObjectReplica;
  readonly objects: Objects;
  /** The migrations in flight, by object. */
  readonly #migrations = new Map<string, Promise<void>>();
  /** Each resolves when its hold ends. */
  readonly #holds = new Set<Promise<void>>();
  /** When a failure was last reported, by its code and type. */
  readonly #reportedAt = new Map<string, number>();

  constructor(replica: ObjectReplica, objects: Objects) {
    this.replica = replica;
    this.objects = objects;
  }

  get isWitness(): boolean {
    return this.replica.hasMachine && this.replica.control === undefined;
  }

  /** Waits up to `ms` for this program to come into force, so that it is if all nodes were restarted together. */
  untilOwnInForce(ms: number): Promise<void> {
    const { replica, objects } = this;
    return waitUntil(replica, () => objects.isOwnInForce || this.isWitness, { at: replica.clock.now() + ms });
  }

  call(type: string, call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    const operation: Operation = { kind: "call", call };
    if (this.isInForce(type, call.command)) return this.proposeMigrating(call.id, operation, signal);
    return this.#untilInForce(type, call.command, signal).then(() =>
      this.proposeMigrating(call.id, operation, signal),
    );
  }

  isInForce(type: string, command: string): boolean {
    return isInForce(this.objects.catalog, type, command);
  }

  async #untilInForce(type: string, command: string, signal: CancelSignal | undefined): Promise<void> {
    const { replica } = this;
    // A witness refuses with its own reason.
    const mayPropose = (): boolean => this.isInForce(type, command) || this.isWitness;
    await waitUntil(replica, mayPropose, {
      at: replica.clock.now() + replica.options.requestTimeoutMs,
      signal,
    });
    replica.checkOpen();
    if (mayPropose()) return;
    if (replica.leader === 0 || !replica.isReadable) throw replica.notReady(signal?.reason);
    throw notInForce(type, command, signal?.reason);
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

  /** Proposes an operation that needs object `id` in the current shape. */
  proposeMigrating(id: string, operation: Operation, signal?: CancelSignal): Promise<unknown> {
    return this.propose(operation, signal).catch(async (error: unknown) => {
      if (!(error instanceof CommandRefused && error.cause instanceof Outdated)) throw error;
      const migrated =
        this.#migrations.get(id) ?? this.#migrate(id).finally(() => this.#migrations.delete(id));
      this.#migrations.set(id, migrated);
      await (signal ? untilCanceled(migrated, signal) : migrated).catch((cause: unknown) => {
        if (!(cause instanceof OutcomeUnknown) && signal?.aborted !== true) throw cause;
        throw new Unavailable(
          `${describeId(id)} has not been migrated yet, so the command was not executed`,
          { cause },
        );
      });
      return this.proposeMigrating(id, operation, signal);
    });
  }

  async #migrate(id: string): Promise<void> {
    const migrated = await this.read<Migrated | null>({ migration: id }, { local: true });
    if (migrated !== null) await this.propose({ kind: "migrate", migrated });
  }

  async read<Answer>(query: LogQuery, options?: ReadOptions): Promise<Answer> {
    try {
      return (await this.replica.read(query, options)) as Answer;
    } catch (error) {
      if (error instanceof ObjectFailed) this.report(error);
      throw error;
    }
  }

  report(failure: ObjectFailed): void {
    const kind = `${failure.code} ${failure.type}`;
    const now = this.replica.clock.now();
    if (now - (this.#reportedAt.get(kind) ?? Number.NEGATIVE_INFINITY) < REPORT_PAUSE_MS) return;
    this.#reportedAt.set(kind, now);
    this.replica.report(failure.message, failure);
  }
}
