// The tables in which the two older SQL forms note the slot of their last commit. The database drops them from a file
// that it imports or extracts.

/**
 * Tools see the database of `createDatabase`, and `drizzle-kit push` would drop a table that it does not know. All of
 * them leave alone what begins with `sqlite_`, and SQLite refuses to drop or alter it.
 */
export const HELD_TABLES = { sqliteMachine: "_synod", createDatabase: "sqlite_synod" } as const;
