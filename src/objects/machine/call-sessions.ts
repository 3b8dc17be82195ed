// The outcomes of calls, until their callers have them. They are part of the state, so a call that is sent again
// to another member, even to one that has joined since, is not executed again.
import { mixNumber } from "../../base/digest.js";
import type { EncodedValue } from "./formats/value.js";

/** Far longer than any call is retried. */
const KEPT_MS = 600_000;
/** Every commit saves all outcomes. So the n-th of a session is kept only up to 1/n of this size. */
const KEPT_BYTES = 2 << 20;
const DROPPED = new Uint8Array(0);

/** Names a call that a node sends to a leader, so that it runs once however often it arrives. */
export interface Ticket {
  readonly node: number;
  /** Counts the starts of that node. */
  readonly incarnation: number;
  /** Counts that node's calls to this shard since its start. */
  readonly number: number;
  /** The node no longer waits for the calls up to this number. */
  readonly settled: number;
}

interface Session {
  readonly incarnation: number;
  settled: number;
  usedAt: number;
  readonly outcomes: Map<number, EncodedValue>;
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
  /**
   * Undefined until the first call with a ticket, so that the state of a single shard is that of Synod 0.4.0 until
   * then.
   */
  saved: SavedSessions | undefined;

  /** Calls `execute` at most once for a ticket, unless it throws. */
  once(
    { node, incarnation, number, settled }: Ticket,
    now: number,
    execute: () => EncodedValue,
  ): EncodedValue {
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

  /** For a call that has been executed on a copy of these sessions. */
  keep(ticket: Ticket, now: number, outcome: EncodedValue): void {
    try {
      this.once(ticket, now, () => outcome);
    } catch (error) {
      // Nobody waits for it any more.
      if (!(error instanceof Forgotten)) throw error;
    }
  }

  /** Null if it is not kept. */
  find({ node, incarnation, number }: Ticket): { readonly outcome: EncodedValue } | null {
    const session = this.saved?.byNode.get(node);
    if (session?.incarnation !== incarnation || !session.outcomes.has(number)) return null;
    const outcome = session.outcomes.get(number);
    return isDropped(outcome) ? null : { outcome };
  }

  copy(): CallSessions {
    const copy = new CallSessions();
    if (this.saved === undefined) return copy;
    const sessions = Array.from(
      this.saved.byNode,
      ([node, session]) => [node, { ...session, outcomes: new Map(session.outcomes) }] as const,
    );
    copy.saved = { ...this.saved, byNode: new Map(sessions) };
    return copy;
  }

  /** Not the outcomes: the message of an error can depend on the version of Node.js. */
  mixInto(digest: number): number {
    let mixed = digest;
    for (const { incarnation, settled, outcomes } of this.saved?.byNode.values() ?? [])
      mixed = [incarnation, settled, outcomes.size].reduce(mixNumber, mixed);
    return mixed;
  }
}

/** The sessions still know which calls have run, and keep their digest. */
export function dropOutcomes({ byNode }: SavedSessions): void {
  for (const { outcomes } of byNode.values())
    for (const number of outcomes.keys()) outcomes.set(number, DROPPED);
}

function isDropped(outcome: EncodedValue): boolean {
  return outcome instanceof Uint8Array && outcome.length === 0;
}

function kept(outcome: EncodedValue): EncodedValue {
  if (isDropped(outcome)) throw new Forgotten();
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
