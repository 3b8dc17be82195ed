// A lasting connection as a stream of Hrana: see `border/port-connection.ts`.
import type { Query, StreamSession } from "../../../sql/hrana/backend.js";
import { BadRequest, integerIn, listIn, objectIn, textIn } from "../../../sql/hrana/requests.js";
import type { Description } from "../../../sql/hrana/responses.js";
import type { Outcome } from "../../../sql/queries/results.js";
import type {
  CallSignalName,
  PortConnectionCall,
  PortConnectionState,
  RebuildState,
} from "../../border/port-connection.js";
import { kindOf } from "../../engine/statement-kind.js";
import { decodeValues, encodeValues } from "../../engine/stream-values.js";
import { GIVEN_UP, isOpen } from "../../engine/transaction-state.js";
import type { LastingConnection } from "./lasting-connection.js";
import { LONG_SILENCE_MS } from "./own-stream.js";

/** Few connections can have temporary tables, and a script that runs every minute may exit without closing its own. */
const TEMPORARY_SILENCE_MS = 300_000;

export class ConnectionStream implements StreamSession {
  readonly #connection: LastingConnection;
  readonly #calls: Map<string, ConnectionStream>;
  /** The latest call. It is null until the first, which brings the state. */
  #call: Pick<PortConnectionCall, "id" | "stopsAtFirstRow" | "queuedMs"> | null = null;
  #readSignal: Exclude<CallSignalName, "interrupt"> | null = null;
  onBegin: () => void = () => {};

  /** It is in `calls` while it runs one. */
  constructor(connection: LastingConnection, calls: Map<string, ConnectionStream>) {
    this.#connection = connection;
    this.#calls = calls;
  }

  get isAutocommit(): boolean {
    return this.#connection.session.isAutocommit;
  }

  get hasLock(): boolean {
    return this.#connection.session.hasTurn;
  }

  /** The state is too large for a baton. */
  get idleState(): string | null {
    return this.#connection.session.isUnbound ? "connection" : null;
  }

  get extraSilenceMs(): number {
    const { isInReadOnlyTransaction, hasTemporaryObjects } = this.#connection.session;
    if (hasTemporaryObjects) return TEMPORARY_SILENCE_MS;
    return isInReadOnlyTransaction ? LONG_SILENCE_MS : 0;
  }

  beginPipeline(given: unknown): void {
    // The request that closes it is plain Hrana.
    if (given === undefined && this.#call !== null) return;
    const { id, state, stopsAtFirstRow, queuedMs, patienceMs } = objectIn(given, "connection");
    if (this.#call === null) this.#resume(state);
    if (patienceMs !== null) this.#connection.setPatience(integerIn(patienceMs, "patienceMs"));
    this.#call = {
      id: textIn(id, "id"),
      stopsAtFirstRow: stopsAtFirstRow === true,
      queuedMs: integerIn(queuedMs, "queuedMs"),
    };
    this.#readSignal = null;
    this.#calls.set(this.#call.id, this);
  }

  endPipeline(): PortConnectionState {
    const { session, state } = this.#connection;
    this.#calls.delete(this.#call!.id);
    return {
      values: encodeValues(session.values),
      rebuild: session.rebuild!.save(),
      levels: isOpen(state) ? state.levels : null,
      expectsRollback: state.expectsRollback,
      hasTemporaryObjects: session.hasTemporaryObjects,
    };
  }

  signal(name: string): void {
    if (name === ("interrupt" satisfies CallSignalName)) this.#connection.interrupt();
    if (name === "read-behind" || name === "give-way") this.#readSignal = name;
  }

  unfinished(): null {
    return null;
  }

  kindOf(sql: string): string {
    return kindOf(sql);
  }

  execute(query: Query, mostBytes: number): Promise<Outcome> {
    const connection = this.#connection;
    const { stopsAtFirstRow, queuedMs } = this.#call!;
    connection.maxAnswerBytes = mostBytes;
    return connection.executeQueued(
      { ...query, stopsAtFirstRow, hasOptionalArguments: true },
      {
        calledAt: connection.now() - queuedMs,
        isReadBehind: () => this.#readSignal !== null,
        isSilentElsewhere: () => this.#readSignal === "give-way",
      },
    );
  }

  script(sql: string): Iterable<Promise<Outcome>> {
    return [this.#connection.script(sql)];
  }

  whole(): null {
    return null;
  }

  describe(sql: string): Promise<Description> {
    return this.#connection.session.describe(sql);
  }

  abandon(): void {
    this.#connection.abandon();
  }

  close(): void {
    if (this.#call !== null) this.#calls.delete(this.#call.id);
    this.#connection.session.close();
  }

  /** The state grants nothing that the client's own SQL could not. */
  #resume(state: unknown): void {
    const { session } = this.#connection;
    const { values, rebuild, levels, expectsRollback } = objectIn(state, "state");
    const decoded = decodeValues(textIn(values, "values"));
    if (decoded === null) throw new BadRequest("values must come from an earlier response");
    if (levels !== null) throw new BadRequest("continuing a transaction requires its baton");
    session.values = decoded;
    if (expectsRollback === true) this.#connection.state = GIVEN_UP;
    if (rebuild !== null) session.rebuild!.restore(readRebuild(rebuild));
  }
}

function readRebuild(given: unknown): RebuildState {
  const { created, originals, spares, state } = objectIn(given, "rebuild");
  const names = (list: unknown): string[] => listIn(list, "tables").map((name) => textIn(name, "a table"));
  return {
    created: names(created),
    spares: names(spares),
    originals: listIn(originals, "originals").map((original) => {
      const { name, to, isOvertaken } = objectIn(original, "an original");
      return { name: textIn(name, "a table"), to: textIn(to, "a table"), isOvertaken: isOvertaken !== false };
    }),
    state: state === null ? null : textIn(state, "state"),
  };
}
