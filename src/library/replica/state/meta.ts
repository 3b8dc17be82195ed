// What is saved together with the machine's state: the session table, the last digest, so that a replica reports the
// same digest after a restart (C1), who votes on the slots after the state, if that has ever changed (V1), the
// roster, and the history (G12).

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { EMPTY_DIGEST, mixNumber } from "../../../base/digest.js";
import { rosterIn, type SavedRoster } from "../../../paxos/cluster/roster.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { Memberships, type Period } from "../../../paxos/terms/membership.js";
import { readPeriod, writePeriod } from "../../../paxos/terms/membership-change.js";
import { History } from "./history.js";

/**
 * Each of these is written only if it is needed: the digest was computed in steps; the voters have changed; there is a
 * roster; there is a history.
 */
const OF_STEPS = 1;
const PERIODS = 2;
const ROSTER = 3;
const HISTORY = 4;
const NOTHING = -1;

/** The digest of the state after `slot`. */
export interface NotedDigest {
  readonly slot: Slot;
  readonly digest: number;
  /** It comes from `digestInSteps`, which may return other numbers than `digest`, so the two are not compared. */
  readonly isOfSteps?: boolean;
}

/** The newest voters and those before them, which may still vote on a few slots. */
export interface Periods {
  readonly first: Period;
  readonly next: Period;
}

export interface StateMeta {
  readonly sessions: Sessions;
  /** Null if there has been none yet. */
  readonly noted: NotedDigest | null;
  /** Missing if the voters are still those of the genesis. */
  readonly periods?: Periods | undefined;
  /** Missing if none has been saved yet. */
  readonly roster?: SavedRoster | undefined;
  /** Missing below protocol version 8. */
  readonly history?: History | undefined;
}

export function encodeMeta({ sessions, noted, periods, roster, history }: StateMeta): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.bytes(sessions.encode());
  writer.varint(noted?.slot ?? 0);
  writer.varint(noted?.digest ?? 0);
  if (noted?.isOfSteps === true) writer.varint(OF_STEPS);
  if (periods !== undefined) {
    writer.varint(PERIODS);
    writePeriod(writer, periods.first);
    writePeriod(writer, periods.next);
  }
  if (roster !== undefined) {
    writer.varint(ROSTER);
    writer.varint(roster.slot);
    writer.bytes(roster.bytes);
  }
  if (history !== undefined) {
    writer.varint(HISTORY);
    writer.bytes(history.encode());
  }
  return writer.take();
}

/** Returns null if the bytes are not valid. */
export function decodeMeta(bytes: Uint8Array): StateMeta | null {
  const reader = new ByteReader(bytes);
  const sessions = Sessions.decode(reader.bytes());
  const slot = reader.varint();
  const digest = reader.varint();
  const next = () => (reader.atEnd ? NOTHING : reader.varint());
  let tag = next();
  const isOfSteps = tag === OF_STEPS;
  if (isOfSteps) tag = next();
  const periods = tag === PERIODS ? readPeriods(reader) : undefined;
  if (tag === PERIODS) tag = next();
  const roster = tag === ROSTER ? readRoster(reader) : undefined;
  if (tag === ROSTER) tag = next();
  const history = tag === HISTORY ? History.decode(reader.bytes()) : undefined;
  if (tag === HISTORY) tag = next();
  if (tag !== NOTHING || reader.failed) return null;
  if (sessions === null || periods === null || roster === null || history === null) return null;
  const noted = slot === 0 ? null : { slot, digest, ...(isOfSteps && { isOfSteps }) };
  return {
    sessions,
    noted,
    ...(periods && { periods }),
    ...(roster && { roster }),
    ...(history && { history }),
  };
}

function readRoster(reader: ByteReader): SavedRoster | null {
  const slot = reader.varint();
  const bytes = reader.bytes().slice();
  const roster = reader.failed ? null : rosterIn(bytes);
  return roster === null ? null : { slot, bytes, roster };
}

function readPeriods(reader: ByteReader): Periods | null {
  const first = readPeriod(reader);
  const next = first === null ? null : readPeriod(reader);
  return first === null || next === null || next.from <= first.from ? null : { first, next };
}

/** What to save of `memberships`. */
export function periodsOf({ first, firstFrom, next }: Memberships): Periods | undefined {
  return next === null ? undefined : { first: { from: firstFrom, membership: first }, next };
}

/** The memberships after the state that `periods` were saved with; `initial` are those of the genesis. */
export function membershipsWith(periods: Periods | undefined, initial: Memberships): Memberships {
  if (periods === undefined) return initial;
  const { first, next } = periods;
  return new Memberships(first.membership, initial.alpha, first.from, next);
}

/** Combines the digests of the session table and of the machine's state into 53 bits. */
export function digestOf(sessions: Sessions, state: number): number {
  const table = sessions.digest();
  const low = mixNumber(mixNumber(EMPTY_DIGEST, table), state);
  return (mixNumber(mixNumber(low, state), table) % 2 ** 21) * 2 ** 32 + low;
}
