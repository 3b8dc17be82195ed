// What `createDatabase` returns. Types here name nothing of Node.js, whose types a program may lack.
import type { EmbeddedReplica, ReplicaEvents } from "../../library/for-products/replicas.js";
import type { DatabaseListener, ListenOptions } from "../../sql/api/listen-options.js";
import type { DatabaseFetch } from "../../sql/hrana/fetch-type.js";

type OfCommands = "propose" | "proposeAll" | "read" | "watch" | "applied" | "resetTime";

/** One replica of a database. It is started, observed, changed and closed like any other. */
export interface ReplicatedDatabase
  extends Omit<EmbeddedReplica<never, never, never, never>, OfCommands | "on" | "once" | "off"> {
  /** Give this to `createClient` of `@libsql/client`, with any `http:` URL. It uses no socket. */
  readonly fetch: DatabaseFetch;
  /**
   * `fetch` for Prisma's adapter, with which violated constraints get their codes, such as P2002. As on PostgreSQL,
   * such an error ends the transaction.
   */
  readonly prismaFetch: DatabaseFetch;
  /**
   * Calls `work` while no other replica writes, and no other call of this method runs on any replica. Use it for your
   * ORM's migrator. If this replica loses the write lock and another one writes, the later writes of `work` fail with
   * `SQLITE_BUSY`; if none of them had been committed, `work` is called again, up to three times in all.
   */
  exclusively<Result>(work: () => Result | PromiseLike<Result>): Promise<Result>;
  /**
   * Runs those migrations in Prisma's folder that have not run, each in one transaction, and resolves with their
   * names. Replicas take turns.
   */
  applyPrismaMigrations(folder: string | { readonly href: string }): Promise<string[]>;
  /** Serves the database on a port too. Rejects with a `TypeError` if an option is invalid. */
  listen(options: ListenOptions): Promise<DatabaseListener>;
  /** Calls `listener` for each event: `leader` when the leader changes, `fault` for problems that need attention. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
}
