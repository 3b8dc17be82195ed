// What a campaign of the client's search must have seen at least once.

export const SITUATIONS = [
  "a reply is lost with its connection",
  "a connection falls silent",
  "a member closes a connection in order",
  "the sessions expire",
  "a write arrives twice",
  "a write has an unknown outcome",
  "a write is reported as not executed",
  "a write is canceled",
  "a comparison fails",
  "a client logs in again",
  "authentication is turned on under load",
  "a watch ends at a compaction",
  "a lease is lost",
  "a lock is taken",
  "a lock is lost",
  "a client is closed during its calls",
] as const;

export type Situation = (typeof SITUATIONS)[number];
