// `synod/sqlite`: a replicated SQLite database, for any ORM or with named commands.

export { createDatabase, type DatabaseOptions } from "./database/create-database.js";
export type { DatabaseFetch } from "./database/hrana/fetch-type.js";
export type { DatabaseListener, ListenOptions } from "./database/listen-options.js";
export type { ReplicatedDatabase } from "./database/replicated-database.js";
export type { SqliteDriver } from "./driver.js";
export { type ExtractOptions, extractDatabase } from "./extract-database.js";
export type {
  RunResult,
  SqlDatabase,
  SqlParameters,
  SqlRow,
  SqlStatement,
  SqlValue,
} from "./sql-database.js";
export { type SqliteMachine, type SqliteMachineOptions, sqliteMachine } from "./sqlite-machine.js";
