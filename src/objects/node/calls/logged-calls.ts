// Proposes the calls themselves, for as long as a member runs Synod 0.4.0. An outdated object is migrated first, by a
// command of its own.
import { type CancelSignal, untilCanceled } from "../../../base/cancel.js";
import { CommandRefused, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { describeId } from "../../machine/ids.js";
import { Superseded } from "../../machine/objects.js";
import type { LoggedOperation, Migrated } from "../../machine/operations.js";
import { Outdated } from "../../machine/run/run.js";
import type { GroupLog } from "./group-log.js";

/** The command had no effect, and may be given to the leader now. */
export class NoLongerLogged extends Unavailable {}

export class LoggedCalls {
  readonly #log: GroupLog;
  readonly #migrationOf: (id: string) => Promise<Migrated | null>;
  /** The migrations in flight, by object. */
  readonly #migrations = new Map<string, Promise<void>>();

  constructor(log: GroupLog, migrationOf: (id: string) => Promise<Migrated | null>) {
    this.#log = log;
    this.#migrationOf = migrationOf;
  }

  propose(operation: LoggedOperation, signal?: CancelSignal): Promise<unknown> {
    return this.#log.propose(operation, signal).catch((error: unknown) => {
      const isSuperseded = error instanceof CommandRefused && error.cause instanceof Superseded;
      throw isSuperseded ? new NoLongerLogged("the cluster was being upgraded") : error;
    });
  }

  /** Proposes an operation that needs object `id` in the current shape. */
  proposeMigrating(id: string, operation: LoggedOperation, signal?: CancelSignal): Promise<unknown> {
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
    const migrated = await this.#migrationOf(id);
    if (migrated !== null) await this.propose({ kind: "migrate", migrated });
  }
}
