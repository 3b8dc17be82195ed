// `synod/drizzle`: a state machine on SQLite whose commands and queries use Drizzle ORM.

export { type DrizzleMachineOptions, drizzleMachine } from "./drizzle-machine.js";
export type { DrizzleDatabase } from "./session.js";
