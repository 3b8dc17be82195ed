// A lasting connection in the replica's thread, for `database.sqlite3` in the program's. It takes one call at a time.
import { assert } from "../../base/assert.js";
import type { Query } from "../../sql/hrana/backend.js";
import { sqlErrorOf } from "../../sql/queries/replica-errors.js";
import { NO_RESULT, type Outcome, unpacked } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { ConnectionCall, ConnectionState } from "../border/calls.js";
import { decodeOutcome } from "../border/sent-pipeline.js";
import { headOf } from "../engine/sql-text.js";
import { endsTransaction, isDeferredBegin, kindOf } from "../engine/statement-kind.js";
import { NEW_CONNECTION, type StreamValues } from "../engine/stream-values.js";
import { looksLikeRead, type QuickReads } from "./quick-reads.js";
import type { RemoteReplica } from "./remote-replica.js";

export class RemoteConnection {
  readonly #replica: RemoteReplica;
  readonly #quickReads: QuickReads;
  readonly #id: number;
  #isForwarding = false;
  /** The running statement was interrupted, perhaps before the replica's thread has got it. */
  #isInterrupted = false;
  #isClosed = false;
  state: ConnectionState;

  constructor(replica: RemoteReplica, quickReads: QuickReads, pragmas: StreamValues["pragmas"]) {
    this.#replica = replica;
    this.#quickReads = quickReads;
    this.#id = replica.remote.newId();
    this.state = { isAutocommit: true, canReadElsewhere: true, values: { ...NEW_CONNECTION, pragmas } };
    replica.port.tell("connect", this.#id, this.state.values);
  }

  now(): number {
    return this.#replica.clock.now();
  }

  /** The last two say where the call stands among those of its connection. */
  async execute(query: Query, calledAt = this.now(), isReadBehind = (): boolean => false): Promise<Outcome> {
    const { canReadElsewhere, values } = this.state;
    this.#isInterrupted = false;
    const { outcome, attempt } =
      canReadElsewhere && looksLikeRead(query.sql) ? await this.#quickReads.read(query, values) : {};
    if (outcome !== undefined) return outcome;
    const queued = { ms: this.now() - calledAt, isReadBehind: isReadBehind() };
    const forwarded = this.#forward({ kind: "execute", query, queued, attempt });
    if (this.#isInterrupted) this.interrupt();
    return forwarded;
  }

  /** Stops at the first error. */
  script(sql: string): Promise<Outcome> {
    return this.#forward({ kind: "script", sql });
  }

  /** Only compiles the statement. */
  check(sql: string): Promise<Outcome> {
    return this.#forward({ kind: "describe", sql });
  }

  noteReadBehind(): void {
    if (this.#isForwarding) this.#replica.port.tell("noteReadBehind", this.#id);
  }

  setPatience(ms: number): void {
    if (!this.#isClosed) this.#replica.port.tell("setPatience", this.#id, ms);
  }

  interrupt(): void {
    this.#isInterrupted = true;
    if (this.#isForwarding) this.#replica.port.tell("interrupt", this.#id);
  }

  /** Only between calls. Rolls back an open transaction. */
  close(): void {
    if (!this.#isClosed) this.#replica.port.tell("disconnect", this.#id);
    this.#isClosed = true;
    this.state = { ...this.state, isAutocommit: true };
  }

  async #forward(call: ConnectionCall): Promise<Outcome> {
    const replica = this.#replica;
    assert(!this.#isForwarding && !this.#isClosed, "an open connection takes one call at a time");
    if (!replica.takesCalls) return this.#withoutReplica(call, replica.closedError());
    this.#isForwarding = true;
    try {
      const answer = await replica.port.ask("use", this.#id, call);
      this.state = answer.state;
      const outcome = decodeOutcome(answer.outcome);
      return outcome instanceof SqlError ? outcome : unpacked(outcome);
    } catch (error) {
      if (replica.port.isOpen) throw error;
      return this.#withoutReplica(call, replica.unansweredError());
    } finally {
      this.#isForwarding = false;
    }
  }

  /** The rule of `lasting-connection.ts` still holds, on which ORMs count. */
  #withoutReplica(call: ConnectionCall, error: Error): Outcome {
    if (call.kind !== "execute") return sqlErrorOf(error);
    const kind = kindOf(call.query.sql);
    if (endsTransaction(kind)) this.state = { ...this.state, isAutocommit: true };
    if (isDeferredBegin(call.query.sql)) this.state = { ...this.state, isAutocommit: false };
    if (["rollback", "rollbackTo", "savepoint"].includes(kind) || isDeferredBegin(call.query.sql))
      return NO_RESULT;
    return sqlErrorOf(headOf(call.query.sql, 1) === "SELECT" ? this.#replica.closedError() : error);
  }
}
