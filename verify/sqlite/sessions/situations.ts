// What a campaign of sessions must come across, or it has not tried what it claims to.
export const SESSION_SITUATIONS = [
  "transactions share an entry",
  "an entry is skipped",
  "a writer fails after a lost lock",
  "a transaction survives its leader",
  "a transaction is abandoned",
  "a long transaction runs beside others",
  "a read-only transaction loses its state",
  "a deferred key is violated at a commit",
  "the outcome of a commit is unknown",
  "the schema changes beside open transactions",
  "a table is rebuilt without foreign keys",
  "a migrator finds that another one has had its turn",
  "a write is refused for an older SQLite",
  "a replica with sessions installs a snapshot",
  "a call counts on the one before it",
  "a stream outlives its replica",
  "clients give up in the queue",
  "a migration blocks its replica",
  "a replica lacks room for a migration",
  "a violated key is dropped",
  "a damaged replica proposes an entry",
] as const;

export type Situation = (typeof SESSION_SITUATIONS)[number];
