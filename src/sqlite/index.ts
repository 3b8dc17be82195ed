// `synod/sqlite`: a replicated SQLite database, for any ORM or with named commands.

export type { DatabaseListener, ListenOptions } from "../sql/api/listen-options.js";
export type { DatabaseFetch } from "../sql/hrana/fetch-type.js";
export { createDatabase, type DatabaseOptions } from "./create-database/create-database.js";
export type { ReplicatedDatabase } from "./create-database/replicated-database.js";
export type {
  RunResult,
  SqlDatabase,
  SqlParameters,
  SqlRow,
  SqlStatement,
  SqlValue,
} from "./named-commands/sql-database.js";
export {
  type SqliteMachine,
  type SqliteMachineOptions,
  sqliteMachine,
} from "./named-commands/sqlite-machine.js";
export { type ExtractOptions, extractDatabase } from "./shared/extract-database.js";
export type { SqliteDriver } from "./shared/native/driver.js";
