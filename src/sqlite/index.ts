// `synod/sqlite`: a state machine whose state is an SQLite database on disk.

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
