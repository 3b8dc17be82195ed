// The protocol as a separate library (`synod/paxos`), for teaching, simulators and other programs.

export { describeMessage, describeValue } from "./describe.js";
export { Paxos } from "./paxos.js";
export type { Vote } from "./roles/acceptor-rules.js";
export type { PaxosOptions, RecoveredState } from "./state.js";
export { MemoryLog } from "./teaching/memory-log.js";
export * from "./teaching/single-decree.js";
export {
  type Ballot,
  ballotAbove,
  ballotOf,
  describeBallot,
  LAST_SLOT,
  NO_BALLOT,
  type ReplicaId,
  replicaOf,
  roundOf,
  type Slot,
} from "./terms/ballot.js";
export type { Event } from "./terms/event.js";
export type { AilingVoter, Ailment, HealthReport, HealthSurvey, OwnHealth } from "./terms/health.js";
export type { LeaseTerms } from "./terms/lease-terms.js";
export type { LostSlots } from "./terms/lost-slots.js";
export { type Membership, Memberships, majorityOf } from "./terms/membership.js";
export type * from "./terms/message.js";
export { type Envelope, type LogRecord, type Notice, Outbox, type Synced } from "./terms/outbox.js";
export { type Command, commandsOf, encodeBatch, isNoop, NOOP, sameValue, type Value } from "./terms/value.js";
