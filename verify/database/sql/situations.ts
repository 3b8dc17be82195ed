// What a campaign of the search `database` must come across, or it has not tried what it claims to.

import { ARCHIVE_SITUATIONS } from "../../archive/situations.js";
import { LASTING_FAULTS as OF_ANY_PRODUCT, RESTORE_SITUATIONS } from "../../world/situations.js";
import { SHAPE_SITUATIONS } from "../cluster-shape.js";
import { FAULT_SITUATIONS } from "../faults.js";
import { MACHINE_SITUATIONS } from "../machine-checks.js";

export const LASTING_FAULTS = [
  "a migration fails in a restart loop",
  "a migrator's machine stays silent",
  ...OF_ANY_PRODUCT,
] as const;

export const HANGS = [
  "a program hangs in exclusively",
  "a program hangs in a transaction",
  "a program hangs with work for lead",
  "a leader's program hangs, and holds nothing",
] as const;

export const SQL_SITUATIONS = [
  ...LASTING_FAULTS,
  ...HANGS,
  ...SHAPE_SITUATIONS,
  ...FAULT_SITUATIONS,
  ...MACHINE_SITUATIONS,
  ...ARCHIVE_SITUATIONS,
  ...RESTORE_SITUATIONS,
  "a program stalls for milliseconds",
  "a program stalls for seconds",
  "a replica's thread dies with calls in flight",
  "a replica is idle",
  "a snapshot without free pages is installed",
  "a port falls silent",
  "the answer of a port gets lost",
  "a full port or a proxy turns a request away",
  "a replica closes during a call of its port",
  "a read-only token is refused a write",
  "an operator kills work that is waiting",
  "an operator kills work that is running",
  "an operator kills work that is idle",
  "an operator kills a synchronous transaction",
  "a read runs in the program's thread",
  "a read runs in place",
  "a read runs in a worker",
  "a quick transaction commits in the program's thread",
  "a quick transaction runs on top of one in flight",
  "a quick transaction moves to a worker after its first statement",
  "a quick transaction moves to a worker after a later statement",
  "a quick transaction moves to a worker for its commit",
  "transactions share an entry",
  "a transaction runs on top of one in flight",
  "an entry overtakes its base, and is proposed again",
  "a read misses a recent commit",
  "a statement fails, and still commits",
  "a change of the schema is skipped",
  "a worker is killed",
  "a migrator has one connection",
  "a stream goes on after a fault",
  "a commit fails on a lasting connection",
  "a table is rebuilt without a transaction",
  "a synchronous commit travels in pieces",
  "a synchronous call finds no majority",
  "a synchronous transaction is forgotten",
  "a cursor stays open across callbacks",
  "a cursor in a transaction reads ahead",
  "callbacks of async share an entry",
  "a callback of async fails",
  "a callback of async has run in vain",
  "a client gets OWN_THREAD",
  "a client goes away during a call",
  "a client gets SQLITE_BUSY",
  "a client gets SQLITE_FULL",
  "a client gets SQLITE_ABORT",
  "a client gets SQLITE_INTERRUPT",
  "a client gets OUTCOME_UNKNOWN",
] as const;

export type Situation = (typeof SQL_SITUATIONS)[number];
