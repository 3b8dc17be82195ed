// The sessions of clients, which make writes safe to repeat: the state keeps the answer of each write until its client
// has confirmed it, and a repeat gets this answer instead of a second effect (X4). `cluster/sessions.ts` does the same
// between replicas. Rule: what is kept is limited for each session and for all, by the same numbers on every replica.
import type { Journaled } from "../records/journal.js";

/** How far the numbers of a session's writes may be ahead of `settled`. */
export const SESSION_WINDOW = 16_384;
/** Ids are whole numbers from 1 to this one. */
export const MAX_SESSION_ID = 2 ** 52;
/** Beyond these limits, the sessions that have been unused for the longest time are closed. */
const MAX_SESSIONS = 20_000;
const MAX_BYTES = 32 << 20;
/** A session with answers of this length must confirm some of them before it can go on. */
const MAX_SESSION_BYTES = 4 << 20;
/** Longer answers are not kept. */
export const MAX_ANSWER_BYTES = 1 << 20;
/** Memory for each answer besides its bytes. */
const ANSWER_OVERHEAD = 64;
/** Length of a session without answers in the journal. */
const STORED_BYTES = 16;

/** Stands for an answer that was too long to keep. */
export const NOT_KEPT = new Uint8Array(0);

/** Identifies a write. */
export interface SessionWrite {
  readonly session: number;
  /** Counts the writes of the session, from 1. */
  readonly number: number;
  /** The client has the answers of all writes up to this one, and will not repeat them. */
  readonly settled: number;
}

export type SessionRefusal =
  /** There is no such session, or no longer. */
  | "sessionClosed"
  /** The session must confirm answers first. */
  | "sessionFull"
  /** The number is confirmed already, or too far ahead. */
  | "writeNumber"
  /** The write was executed, but its answer was too long to keep. */
  | "answerNotKept";

/** A session, and how it was when it was last used. */
export interface SessionUse {
  readonly id: number;
  /** Counts the uses of all sessions, from 1. */
  readonly lastUse: number;
}

/** A session as it is stored. */
export interface StoredSession extends SessionUse {
  /** The id of the user who opened it; 0: authentication was off. */
  readonly owner: number;
  readonly settled: number;
  /** Encoded, with the numbers of their writes. */
  readonly answers: readonly (readonly [number, Uint8Array])[];
}

/** A session that was opened or used, or the id of one that was closed. */
export type SessionChange = StoredSession | number;

interface Session {
  readonly id: number;
  readonly owner: number;
  lastUse: number;
  settled: number;
  readonly answers: Map<number, Uint8Array>;
  bytes: number;
}

export class ClientSessions implements Journaled<SessionChange> {
  /** In the order of their last use. */
  readonly #sessions = new Map<number, Session>();
  #bytes = 0;
  /** Number of uses so far. */
  uses: number;
  /** What the last commit contains: uses up to this one, and all but these closed sessions. */
  #committedUses: number;
  #closed: number[] = [];

  constructor(uses = 0) {
    this.uses = uses;
    this.#committedUses = uses;
  }

  /** Returns the id of the new session: `wanted`, or the next one that is free. */
  open(wanted: number, owner = 0): number {
    let id = wanted;
    while (this.#sessions.has(id)) id += 1;
    const session = { id, owner, lastUse: 0, settled: 0, answers: new Map<number, Uint8Array>(), bytes: 0 };
    this.#use(session);
    this.#limit();
    return id;
  }

  /**
   * Returns null if the write must be executed now, and then passed to `keep`. Otherwise returns its answer, or why it
   * has no effect. For other users than its owner, a session does not exist.
   */
  begin({ session: id, number, settled }: SessionWrite, user = 0): Uint8Array | SessionRefusal | null {
    const session = this.#sessions.get(id);
    if (session === undefined) return "sessionClosed";
    if (user !== 0 && user !== session.owner) return "sessionClosed";
    this.#use(session);
    if (settled > session.settled) this.#settle(session, settled);
    if (number <= session.settled || number > session.settled + SESSION_WINDOW) return "writeNumber";
    const answer = session.answers.get(number);
    if (answer !== undefined) return answer.length === 0 ? "answerNotKept" : answer;
    // The first write without an answer is always executed: the others cannot be confirmed before it.
    const isFull = session.bytes >= MAX_SESSION_BYTES && number > session.settled + 1;
    return isFull ? "sessionFull" : null;
  }

  /** Keeps the answer of a write that was executed after `begin`. */
  keep({ session: id, number }: SessionWrite, answer: Uint8Array): void {
    this.#keep(this.#sessions.get(id)!, number, answer);
    this.#limit();
  }

  /** Closes those that have not been used since. */
  closeUnused(sessions: readonly SessionUse[]): number {
    let closed = 0;
    for (const { id, lastUse } of sessions) {
      const session = this.#sessions.get(id);
      if (session?.lastUse !== lastUse) continue;
      this.#close(session);
      closed += 1;
    }
    return closed;
  }

  #use(session: Session): void {
    this.uses += 1;
    session.lastUse = this.uses;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
  }

  #settle(session: Session, settled: number): void {
    if (settled - session.settled > session.answers.size) {
      for (const number of session.answers.keys()) if (number <= settled) this.#drop(session, number);
    } else {
      for (let number = session.settled + 1; number <= settled; number += 1) this.#drop(session, number);
    }
    session.settled = settled;
  }

  #drop(session: Session, number: number): void {
    const answer = session.answers.get(number);
    if (answer === undefined) return;
    session.answers.delete(number);
    session.bytes -= answer.length + ANSWER_OVERHEAD;
    this.#bytes -= answer.length + ANSWER_OVERHEAD;
  }

  #keep(session: Session, number: number, answer: Uint8Array): void {
    const kept = answer.length > MAX_ANSWER_BYTES ? NOT_KEPT : answer;
    session.answers.set(number, kept);
    session.bytes += kept.length + ANSWER_OVERHEAD;
    this.#bytes += kept.length + ANSWER_OVERHEAD;
  }

  #limit(): void {
    while (this.#sessions.size > MAX_SESSIONS || this.#bytes > MAX_BYTES) {
      this.#close(this.#sessions.values().next().value!);
    }
  }

  #close(session: Session): void {
    this.#sessions.delete(session.id);
    this.#bytes -= session.bytes;
    this.#closed.push(session.id);
  }

  /** In the order of their last use. */
  *inUse(): Iterable<SessionUse> {
    for (const { id, lastUse } of this.#sessions.values()) yield { id, lastUse };
  }

  // ---- For the journal and for snapshots

  get journalBytes(): number {
    return this.#bytes + this.#sessions.size * STORED_BYTES;
  }

  get uncommitted(): number {
    return this.uses - this.#committedUses + this.#closed.length;
  }

  *all(): Iterable<StoredSession> {
    for (const session of this.#sessions.values()) yield stored(session);
  }

  takeUncommitted(): SessionChange[] {
    const changes: SessionChange[] = this.#closed;
    for (const session of this.#sessions.values()) {
      if (session.lastUse > this.#committedUses) changes.push(stored(session));
    }
    this.#closed = [];
    this.#committedUses = this.uses;
    return changes;
  }

  notCommitted(changes: readonly SessionChange[]): void {
    for (const change of changes) if (typeof change === "number") this.#closed.push(change);
    // The next commit contains all sessions.
    this.#committedUses = 0;
  }

  restore(change: SessionChange): void {
    const id = typeof change === "number" ? change : change.id;
    const before = this.#sessions.get(id);
    this.#sessions.delete(id);
    this.#bytes -= before?.bytes ?? 0;
    if (typeof change === "number") return;
    const { owner, lastUse, settled, answers } = change;
    const session = { id, owner, lastUse, settled, answers: new Map<number, Uint8Array>(), bytes: 0 };
    this.#sessions.set(id, session);
    for (const [number, answer] of answers) this.#keep(session, number, answer);
  }
}

function stored({ id, owner, lastUse, settled, answers }: Session): StoredSession {
  return { id, owner, lastUse, settled, answers: [...answers] };
}
