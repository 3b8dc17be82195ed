// Bounds (26): everything that grows in a replica has a limit. The protocol's own limits are in megabytes, which a few
// clients never reach. The limits here fit what such a run needs, with some room, so that a leak shows.

import { DEFAULT_ALPHA } from "../../../src/paxos/cluster/genesis.js";
import type { PaxosState } from "../../../src/paxos/state.js";
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { InvariantBroken } from "./ghost.js";

/** Each client waits for one command or read, and those that it gave up on may still be in flight. */
const OF_CLIENTS = 40;
/** Slots of a few windows: anything older is known to be chosen and settled, or was never proposed. */
const OF_SLOTS = 10 * DEFAULT_ALPHA;
/** The log after a damaged slot: everything since the last snapshot of a volatile machine. */
const OF_LOG = 2000;
/** Turns that are not synced yet. */
const OF_TURNS = 1000;
/** Tasks in virtual time: messages in flight, timers of running processes, faults that are due to end. */
const OF_TASKS = 5000;

type Bound = readonly [what: string, most: number, size: (state: PaxosState) => number];

const OF_COMMANDS: readonly Bound[] = [
  ["commands that are not known chosen", OF_CLIENTS, ({ forwarding }) => forwarding.pending.size],
  ["commands to be handed over", OF_CLIENTS, ({ forwarding }) => forwarding.unsent.length],
  ["commands that wait at the leader", OF_CLIENTS, ({ proposer }) => proposer.waiting.length],
];

const BOUNDS: readonly Bound[] = [
  ...OF_COMMANDS,
  ["slots in flight", DEFAULT_ALPHA, ({ proposer }) => proposer.inFlight.size],
  ["commands to be told chosen", OF_SLOTS, ({ forwarding }) => forwarding.toNotify.length],
  ["votes", OF_SLOTS, ({ acceptor }) => acceptor.votes.size],
  ["chosen values after a gap", OF_LOG, ({ learner }) => learner.above.size],
  ["reads without an answer", OF_CLIENTS, ({ reads }) => reads.open.size],
  // A replica repeats its question for each read, every time under another id.
  ["questions for reads", 256 + OF_CLIENTS, ({ reads }) => reads.attempts.length],
  ["reads that wait at the leader", 256, ({ reads }) => reads.waiting.length],
  ["rounds that confirm reads", 256, ({ reads }) => reads.rounds.length],
  ["turns that are not synced", OF_TURNS, ({ durability }) => durability.unsynced.length],
];

/** `rushedCommands`: as in `WorldOptions`. */
export function bounds(id: ReplicaId, state: PaxosState, rushedCommands = 0): void {
  for (const bound of BOUNDS) {
    const [what, most, size] = bound;
    const extra = OF_COMMANDS.includes(bound) ? rushedCommands : 0;
    if (size(state) > most + extra) throw new InvariantBroken(`bounds: ${id} has ${size(state)} ${what}`);
  }
}

/** No timers or messages pile up. */
export function tasksBounded(tasks: number): void {
  if (tasks > OF_TASKS) throw new InvariantBroken(`bounds: ${tasks} tasks wait in virtual time`);
}
