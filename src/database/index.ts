// `synod/database`: SQLite as it is, replicated by its pages, for any ORM.

export type { DatabaseListener, ListenOptions } from "../sql/api/listen-options.js";
export type { DatabaseFetch } from "../sql/hrana/fetch-type.js";
export type { ConnectedDatabase, ConnectOptions } from "./client/api.js";
export { connectDatabase } from "./connect-database.js";
export { extractDatabase } from "./extract-database.js";
export { openDatabase } from "./open-database.js";
export type { DatabaseOptions, ExclusiveConnection, ReplicatedDatabase } from "./program/api.js";
export type {
  BetterSqlite3Module,
  SyncAggregate,
  SyncColumn,
  SyncDatabase,
  SyncFunctionOptions,
  SyncOptions,
  SyncRunResult,
  SyncStatement,
  SyncTransaction,
} from "./program/better-sqlite3/api.js";
export type {
  Sqlite3Callback,
  Sqlite3Database,
  Sqlite3Error,
  Sqlite3Method,
  Sqlite3Module,
  Sqlite3Queries,
  Sqlite3Statement,
} from "./program/sqlite3/api.js";
export { kyselyDialect } from "./program/sqlite3/kysely.js";
export { typeormSource } from "./program/sqlite3/typeorm.js";
export type { DatabaseWatchOptions } from "./program/watch-options.js";
