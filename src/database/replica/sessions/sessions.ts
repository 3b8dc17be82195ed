// Puts together all that runs SQL on one replica. It takes time and chance only from the replica and the threads'
// platform, so simulators run it as it is.

import { MOST_ANSWER_BYTES } from "../../../sql/api/listen-options.js";
import type { Backend } from "../../../sql/hrana/backend.js";
import { refused } from "../../../sql/queries/sql-error.js";
import { LockKeeper } from "../../../sql/writers/lock-keeper.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import type { QuickAttempt } from "../../border/calls.js";
import { decodeValues, NEW_CONNECTION, NEW_STREAM, type StreamValues } from "../../engine/stream-values.js";
import type { Pages } from "../pages/pages.js";
import type { ThreadPlatform } from "../workers/port.js";
import { Context, type SessionTimeouts } from "./context.js";
import { startIntegrityChecks } from "./integrity-checks.js";
import { LastingConnection } from "./lasting-connection.js";
import { type OriginPolicy, POLICIES } from "./origins.js";
import { OwnStream } from "./own-stream.js";
import { Session } from "./session.js";
import { SharedConnection } from "./shared-connection.js";
import { Writers } from "./writers.js";

/** Calls and transactions of this process that are open at a time. */
export const MOST_OWN_STREAMS = 65_536;

export class Sessions {
  readonly context: Context;
  readonly writers: Writers;

  /** Once for a replica. The threads end when it stops. */
  constructor(replica: SomeReplica, pages: Pages, platform: ThreadPlatform, timeouts: SessionTimeouts) {
    this.context = new Context(replica, pages, platform, timeouts);
    this.writers = new Writers(this.context);
    new LockKeeper(replica);
    const stopChecks = startIntegrityChecks(this.context);
    const stopObserving = replica.waiters.observe(() => {
      if (replica.isOpen) return;
      stopObserving();
      stopChecks();
      void this.context.threads.close();
    });
  }

  backend(policy: OriginPolicy, quickAttempt?: QuickAttempt): Backend {
    const { context, writers } = this;
    return {
      replica: context.replica,
      memory: context.memoryShares.of(policy.owner),
      idleTransactionMs: context.timeouts.idleTransactionMs,
      open(state) {
        const values = state === undefined ? NEW_STREAM : decodeValues(state);
        if (values === null) return undefined;
        const session = new Session(context, writers, policy, values);
        session.quickAttempt = quickAttempt;
        return new OwnStream(session);
      },
    };
  }

  connect(values: StreamValues, policy: OriginPolicy = POLICIES.lasting): LastingConnection {
    return new LastingConnection(this.context, new Session(this.context, this.writers, policy, values));
  }

  /** Close it afterwards. */
  migratorSession(): Session {
    return new Session(this.context, this.writers, POLICIES.migrator, NEW_CONNECTION);
  }

  exclusively<T>(work: (connection: SharedConnection) => T | PromiseLike<T>): Promise<T> {
    return this.writers.exclusively(() => this.#withConnection(work));
  }

  async #withConnection<T>(work: (connection: SharedConnection) => T | PromiseLike<T>): Promise<T> {
    const limits = { maxAnswerBytes: MOST_ANSWER_BYTES, maxStreams: MOST_OWN_STREAMS };
    const shared = new SharedConnection(this.migratorSession(), this.backend(POLICIES.migrator), limits);
    this.context.exclusiveWork = Symbol();
    let result: T;
    let wasOpen: boolean;
    try {
      result = await work(shared);
    } catch (error) {
      shared.abandon();
      throw error;
    } finally {
      this.context.exclusiveWork = null;
      wasOpen = await shared.close();
    }
    if (!wasOpen) return result;
    // After a close, the callback has had no way to end it.
    this.context.replica.checkOpen();
    throw refused(
      "the exclusively() callback left a transaction open, so it was rolled back: end it with COMMIT",
    );
  }
}
