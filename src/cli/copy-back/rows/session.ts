// A connection whose temporary tables must outlast long work on the other database.
// Rule: nothing runs on a new stream, where a statement that was meant for the transaction would commit by itself.
import type { Rows, ShellError } from "../../sql/shell/answers.js";
import type { Connection, Statement } from "../../sql/shell/connection.js";

const PING_MS = 10_000;
/** A signal ends the process, and the replica then rolls back. A shared one would collect every request's listener. */
const never = (): AbortSignal => new AbortController().signal;
const MARKER = "temp._synod_session";
/** Fails on any other stream, and so keeps the rest of its request from running. */
const PROBE: Statement = { sql: `SELECT 1 FROM ${MARKER}` };

export class Session {
  readonly #connection: Connection;
  #isBusy = false;
  #ping: Promise<ShellError | null> = Promise.resolve(null);

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Afterwards, it rolls back an open transaction and drops the temporary tables. */
  static async during<T>(connection: Connection, work: (session: Session) => Promise<T>): Promise<T> {
    await connection.rows({ sql: `CREATE TABLE ${MARKER} (unused)` }, never());
    const session = new Session(connection);
    const timer = setInterval(() => session.#keepAlive(), PING_MS);
    try {
      return await work(session);
    } finally {
      clearInterval(timer);
      await session.#ping;
      await connection.close();
    }
  }

  /** Throws a `ShellError`, like the other methods. */
  async run(statements: readonly (string | Statement)[]): Promise<readonly Rows[]> {
    if (statements.length === 0) return [];
    const all = statements.map((one) => (typeof one === "string" ? { sql: one } : one));
    return (await this.#send([PROBE, ...all])).slice(1);
  }

  async rows<Row = Rows["rows"][number]>(sql: string): Promise<Row[]> {
    return (await this.run([sql]))[0]!.rows as Row[];
  }

  async begin(): Promise<void> {
    await this.#send([{ sql: "BEGIN IMMEDIATE" }]);
  }

  /** If a foreign key refuses it, the transaction stays open. */
  async commit(): Promise<void> {
    await this.#send([{ sql: "COMMIT" }]);
  }

  async #send(statements: readonly Statement[]): Promise<readonly Rows[]> {
    this.#isBusy = true;
    const pingError = await this.#ping;
    if (pingError !== null) throw pingError;
    const { results, error } = await this.#connection.run(statements, never());
    this.#isBusy = false;
    if (error !== null) throw error;
    return results;
  }

  #keepAlive(): void {
    if (this.#isBusy) return;
    this.#ping = this.#ping.then(async (error) => error ?? (await this.#connection.run([], never())).error);
  }
}
