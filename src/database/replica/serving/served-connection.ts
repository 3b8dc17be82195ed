// The replica's half of a connection of `database.sqlite3`.

import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { NO_RESULT, type Outcome } from "../../../sql/queries/results.js";
import type { ConnectionAnswer, ConnectionCall } from "../../border/calls.js";
import { chunksOf, encodeOutcome } from "../../border/sent-pipeline.js";
import type { LastingConnection } from "../sessions/lasting-connection.js";

export class ServedConnection {
  readonly connection: LastingConnection;
  /** Whether the program has queued a read behind the running call. */
  isReadBehind = false;
  #isInUse = false;
  #isClosed = false;

  constructor(connection: LastingConnection) {
    this.connection = connection;
  }

  async use(call: ConnectionCall): Promise<ConnectionAnswer> {
    const { session } = this.connection;
    session.quickAttempt = call.kind === "execute" ? call.attempt : undefined;
    this.#isInUse = true;
    let outcome: ConnectionAnswer["outcome"];
    try {
      outcome = encodeOutcome(await this.#run(call));
    } finally {
      this.#isInUse = false;
      if (this.#isClosed) session.close();
    }
    const { isAutocommit, canReadElsewhere, values } = session;
    return { outcome, state: { isAutocommit, canReadElsewhere, values }, movedBuffers: chunksOf(outcome) };
  }

  /** A running call ends first. */
  close(): void {
    this.#isClosed = true;
    if (!this.#isInUse) this.connection.session.close();
  }

  #run(call: ConnectionCall): Promise<Outcome> {
    const { connection } = this;
    switch (call.kind) {
      case "script":
        return connection.script(call.sql);
      case "describe":
        return connection.session.describe(call.sql).then(() => NO_RESULT, sqlErrorOf);
      case "execute":
        this.isReadBehind = call.queued.isReadBehind;
        return connection.executeQueued(
          { ...call.query, takesPacked: true },
          { calledAt: connection.now() - call.queued.ms, isReadBehind: () => this.isReadBehind },
        );
    }
  }
}
