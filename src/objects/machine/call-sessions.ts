// The outcomes of routed calls, until their callers have them. They are part of the state, so a call that is sent again
// to another member, even to one that has joined since, is not executed again.
import { mixNumber } from "../../base/digest.js";
import type { Ticket } from "./operations.js";
import type { Packed } from "./outcomes.js";

/** Far longer than any call is retried. */
const KEPT_MS = 600_000;
/** Every commit saves all outcomes. So the n-th of a session is kept only up to 1/n of this size. */
const KEPT_BYTES = 2 << 20;
const DROPPED = new Uint8Array(0);

interface Session {
  readonly incarnation: number;
  settled: number;
  usedAt: number;
  readonly outcomes: Map<number, Packed>;
}

export interface SavedSessions {
  sweptAt: number;
  readonly byNode: Map<number, Session>;
}

/** The call may have been executed before, but its outcome is no longer kept. This attempt had no effect. */
export class Forgotten extends Error {
  override readonly message = "the outcome of the call is no longer kept";
}

export class CallSessions {
  /** Undefined until the first routed call, so that nothing is stored for a single shard. */
  saved: SavedSessions | undefined;

  /** Calls `execute` at most once for a ticket, unless it throws. */
  once({ node, incarnation, number, settled }: Ticket, now: number, execute: () => Packed): Packed {
    this.saved ??= { sweptAt: now, byNode: new Map() };
    if (now - this.saved.sweptAt > KEPT_MS) sweep(this.saved, now);
    let session = this.saved.byNode.get(node);
    if (session === undefined || session.incarnation < incarnation) {
      session = { incarnation, settled, usedAt: now, outcomes: new Map() };
      this.saved.byNode.set(node, session);
    }
    if (incarnation < session.incarnation || number <= session.settled) throw new Forgotten();
    const { outcomes } = session;
    session.usedAt = now;
    while (session.settled < settled && outcomes.size > 0) outcomes.delete(++session.settled);
    session.settled = Math.max(session.settled, settled);
    if (outcomes.has(number)) return kept(outcomes.get(number));
    const outcome = execute();
    const isTooLarge = outcome instanceof Uint8Array && outcome.length * (outcomes.size + 1) > KEPT_BYTES;
    outcomes.set(number, isTooLarge ? DROPPED : outcome);
    return outcome;
  }

  /** Not the outcomes: the message of an error can depend on the version of Node.js. */
  mixInto(digest: number): number {
    let mixed = digest;
    for (const { incarnation, settled, outcomes } of this.saved?.byNode.values() ?? [])
      mixed = [incarnation, settled, outcomes.size].reduce(mixNumber, mixed);
    return mixed;
  }
}

function kept(outcome: Packed): Packed {
  if (outcome instanceof Uint8Array && outcome.length === 0) throw new Forgotten();
  return outcome;
}

/** A node that has left never settles its last calls. Its session stays, so that it still refuses them. */
function sweep(saved: SavedSessions, now: number): void {
  saved.sweptAt = now;
  for (const session of saved.byNode.values()) {
    if (now - session.usedAt <= KEPT_MS) continue;
    for (const number of session.outcomes.keys()) session.settled = Math.max(session.settled, number);
    session.outcomes.clear();
  }
}
