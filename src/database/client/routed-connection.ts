// A connection of the client's `sqlite3`. It is a lasting connection on a replica, and outlives that replica.
// Rule: once its transaction is lost, no statement is sent until the program has ended that too. Meanwhile this
// follows `transaction-state.ts` in place of the replica.
import { every } from "../../base/wait.js";
import type { Query } from "../../sql/hrana/backend.js";
import { stateIn } from "../../sql/hrana/baton.js";
import { CONNECTION_PATH, SIGNAL_PATH } from "../../sql/hrana/extensions.js";
import { storedValueJson } from "../../sql/hrana/responses.js";
import { NO_RESULT, type Outcome } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import {
  type CallSignalName,
  PATIENCE_MS,
  type PortConnectionCall,
  type PortConnectionState,
} from "../border/port-connection.js";
import { statementsOf } from "../engine/sql-text.js";
import { foreignKeysSetBy, hasCommit, sqlTextOf } from "../engine/statement-kind.js";
import {
  decodeValues,
  encodeValues,
  NEW_CONNECTION,
  type StreamValues,
  withForeignKeys,
} from "../engine/stream-values.js";
import {
  ASYNCHRONOUS,
  AUTOCOMMIT,
  afterLoss,
  afterRunning,
  isOpen,
  type TransactionState,
  type Transition,
  withoutRunning,
} from "../engine/transaction-state.js";
import type { Sqlite3Connection } from "../program/sqlite3/calls.js";
import { plainQuery } from "../tasks/runner.js";
import { firstErrorIn, resultIn, tooOld } from "./answers.js";
import { type Route, type Router, streamLost } from "./router.js";
import type { Transport } from "./transport.js";

/** A signal may overtake its call, so it is repeated at this interval. A call that is quicker needs none. */
const SIGNAL_MS = 100;

type Request =
  | { readonly type: "execute"; readonly stmt: Query }
  | { readonly type: "sequence" | "describe"; readonly sql: string };

/** It takes one call at a time. */
export class RoutedConnection implements Sqlite3Connection {
  readonly #router: Router;
  readonly #transport: Transport;
  #carried: PortConnectionState;
  /** It is set while one replica keeps the connection. */
  #baton: string | null = null;
  /** The part of the transaction's state that no replica knows. */
  #loss: TransactionState["loss"] = null;
  #patienceMs: number | null = null;
  #signal: CallSignalName | null = null;

  constructor(router: Router, transport: Transport, pragmas: StreamValues["pragmas"]) {
    this.#router = router;
    this.#transport = transport;
    const values = encodeValues({ ...NEW_CONNECTION, pragmas });
    this.#carried = {
      values,
      rebuild: null,
      levels: null,
      expectsRollback: false,
      hasTemporaryObjects: false,
    };
  }

  get state(): Sqlite3Connection["state"] {
    return { isAutocommit: this.#carried.levels === null, values: decodeValues(this.#carried.values)! };
  }

  now(): number {
    return this.#transport.clock.now();
  }

  async execute(query: Query, calledAt = this.now(), isReadBehind = (): boolean => false): Promise<Outcome> {
    const local = this.#answerLocally(query.sql);
    if (local !== null) return local;
    this.#signal = isReadBehind() ? "read-behind" : null;
    const { outcome, isMissed } = await this.#send({ type: "execute", stmt: query }, calledAt);
    return isMissed ? this.#afterMiss(query.sql, outcome) : outcome;
  }

  /** Stops at the first error. */
  async script(sql: string): Promise<Outcome> {
    const [first, second] = statementsOf(sql);
    if (first === undefined) return NO_RESULT;
    if (second === undefined) return this.execute(plainQuery(first));
    const local = this.#answerLocally(first);
    if (local instanceof SqlError) return local;
    if (local !== null) return this.script(sql.slice(sql.indexOf(first) + first.length));
    this.#signal = null;
    const { outcome, isMissed } = await this.#send({ type: "sequence", sql }, this.now());
    // The program may count on a transaction that the script was to leave open.
    if (isMissed && this.#loss === null && !hasCommit(sql)) this.#afterMiss(first, outcome);
    return outcome;
  }

  /** Only compiles the statement. Its caller ignores faults, so it must not be the one to hear of a loss. */
  async check(sql: string): Promise<Outcome> {
    if (this.#loss !== null) return NO_RESULT;
    this.#signal = null;
    return (await this.#send({ type: "describe", sql }, this.now())).outcome;
  }

  noteReadBehind(): void {
    this.#signal ??= "read-behind";
  }

  setPatience(ms: number): void {
    this.#patienceMs = Math.round(Math.max(0, Math.min(ms, Number.MAX_SAFE_INTEGER)));
  }

  interrupt(): void {
    this.#signal = "interrupt";
  }

  /** Only between calls. Rolls back an open transaction. */
  close(): void {
    this.#router.closeStream(this.#baton);
    this.#baton = null;
    this.#enter(AUTOCOMMIT);
  }

  /** Null if the statement needs a replica. Pools set foreign keys without listening for an error. */
  #answerLocally(sql: string): Outcome | null {
    if (this.#baton !== null) return null;
    const transition = withoutRunning(this.#transaction, sqlTextOf(sql), ASYNCHRONOUS);
    if (transition !== null) return this.#follow(transition);
    const hasForeignKeys = foreignKeysSetBy(sql);
    if (hasForeignKeys === null) return null;
    this.#carried = {
      ...this.#carried,
      values: encodeValues(withForeignKeys(this.state.values, hasForeignKeys)),
    };
    return NO_RESULT;
  }

  #afterMiss(sql: string, error: SqlError): Outcome {
    const local = this.#loss === null ? this.#answerLocally(sql) : null;
    const outcome = { error, transaction: "lost" } as const;
    return local ?? this.#follow(afterRunning(this.#transaction, sqlTextOf(sql), outcome, ASYNCHRONOUS));
  }

  get #transaction(): TransactionState {
    const { levels, expectsRollback } = this.#carried;
    return { levels: levels ?? [], loss: this.#loss, expectsRollback };
  }

  #follow({ state, error }: Transition): Outcome {
    this.#enter(state);
    return error ?? NO_RESULT;
  }

  #enter(state: TransactionState): void {
    const { values, isAutocommit } = this.state;
    const { defer_foreign_keys: _ended, ...pragmas } = values.pragmas;
    this.#loss = state.loss;
    this.#carried = {
      ...this.#carried,
      values: encodeValues(isAutocommit ? values : { ...values, pragmas }),
      levels: isOpen(state) ? state.levels : null,
      expectsRollback: state.expectsRollback,
    };
  }

  /** After a miss, no replica keeps anything of the connection. */
  async #send(
    request: Request,
    calledAt: number,
  ): Promise<{ outcome: Outcome; isMissed: false } | { outcome: SqlError; isMissed: true }> {
    const baton = this.#baton;
    if (baton === null && this.#carried.hasTemporaryObjects)
      return { outcome: this.#reportLostTemporaries(request), isMissed: true };
    const answer = await this.#post(request, calledAt);
    if (!(answer instanceof SqlError)) {
      this.#carried = answer.connection!;
      this.#baton = answer.baton !== null && stateIn(answer.baton) === null ? answer.baton : null;
      return { outcome: firstErrorIn(answer) ?? resultIn(answer), isMissed: false };
    }
    this.#baton = null;
    if (this.#carried.levels !== null) {
      // A single statement that has committed ends the transaction here too, so it is not in doubt afterwards.
      const isCertain = answer.code === "OUTCOME_UNKNOWN" && request.type === "execute";
      const error = isCertain ? streamLost("its replica has not answered") : answer;
      this.#enter(afterLoss(this.#transaction, error));
    } else if (baton !== null && answer.code === "SQLITE_BUSY") return this.#send(request, calledAt);
    return { outcome: answer.code === "NOT_FOUND" ? tooOld("sqlite3") : answer, isMissed: true };
  }

  /** A query hears of it once. Otherwise it might reach a table that a temporary one was hiding. */
  #reportLostTemporaries(request: Request): SqlError {
    const isHeard =
      request.type === "execute" ? foreignKeysSetBy(request.stmt.sql) === null : request.type === "sequence";
    if (isHeard) this.#carried = { ...this.#carried, hasTemporaryObjects: false };
    return new SqlError(
      "SQLITE_ABORT",
      "this connection has lost its temporary tables after a long idle time or a replica failure: create them again",
    );
  }

  async #post(request: Request, calledAt: number): ReturnType<Router["send"]> {
    const baton = this.#baton;
    const call: PortConnectionCall = {
      id: this.#transport.randomHex(8),
      state: this.#carried,
      stopsAtFirstRow: request.type === "execute" && request.stmt.stopsAtFirstRow === true,
      queuedMs: Math.round(this.now() - calledAt),
      patienceMs: this.#patienceMs,
    };
    let route: Route | undefined;
    let isSignalling = false;
    const sendSignal = async (): Promise<void> => {
      if (route === undefined || this.#signal === null || isSignalling) return;
      isSignalling = true;
      const silentSince = this.now() - (this.#patienceMs ?? PATIENCE_MS);
      const givesWay =
        this.#signal === "read-behind" && this.#router.hasSilentTransaction(route.endpoint, silentSince);
      const signal: CallSignalName = givesWay ? "give-way" : this.#signal;
      await route.endpoint.tell({
        path: `${SIGNAL_PATH}/${call.id}/${signal}`,
        token: route.token,
        body: "",
      });
      isSignalling = false;
    };
    const stopSignals = every(this.#transport.clock, SIGNAL_MS, () => void sendSignal());
    return this.#router
      .send({
        path: CONNECTION_PATH,
        body: `{"baton":${JSON.stringify(baton)},"connection":${JSON.stringify(call)},"requests":[${requestJson(request)}]}`,
        pipeline: { baton, requests: [request] },
        onSending(taken) {
          route = taken;
        },
      })
      .finally(stopSignals);
  }
}

function requestJson(request: Request): string {
  if (request.type !== "execute") return JSON.stringify(request);
  const { sql, positional, named, wantsRows } = request.stmt;
  const names = Array.from(
    named,
    ([name, value]) => `{"name":${JSON.stringify(name)},"value":${storedValueJson(value)}}`,
  );
  const values = `"args":[${positional.map(storedValueJson)}],"named_args":[${names}]`;
  return `{"type":"execute","stmt":{"sql":${JSON.stringify(sql)},${values},"want_rows":${wantsRows}}}`;
}
